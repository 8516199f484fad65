package dataset

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"image"
	"image/color"
	"image/draw"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func tagsOf(t *testing.T, key []byte, d Dataset) [][16]byte {
	t.Helper()
	tags, err := Tags(key, d)
	if err != nil {
		t.Fatal(err)
	}
	return tags
}

// A tag depends on the key and on an image's shape and pixels, not on its label or its
// place.
func TestTags(t *testing.T) {
	key := []byte("a secret of this site")
	d := sample(t, 1, 6, 3, 3)
	tags := tagsOf(t, key, d)
	if !slices.IsSortedFunc(tags, func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) }) || len(tags) != 6 {
		t.Fatal("the tags are not six in ascending order")
	}
	one := hmac.New(sha256.New, key)
	one.Write([]byte("dploda fingerprint image\x00\x01\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00"))
	one.Write(d.Image(4))
	if !slices.Contains(tags, [16]byte(one.Sum(nil))) {
		t.Error("an image's tag is not the HMAC of its shape and pixels")
	}
	relabelled := edited(d, func(m *Memory) { m.labels[2] = (m.labels[2] + 1) % 3 })
	if !slices.Equal(tagsOf(t, key, relabelled), tags) || !slices.Equal(tagsOf(t, key, permuted(d, 5, 3, 1, 0, 2, 4)), tags) {
		t.Error("the tags depend on the labels or on the order")
	}
	coloured, err := Transform{Channels: RGB}.Apply(d)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(tagsOf(t, key, coloured), tags) {
		t.Error("grey images saved as RGB have other tags")
	}
	coloured.pixels[3*3*3-1] ^= 1 // one bit of blue
	if tagged := tagsOf(t, key, coloured); slices.Equal(tagged, tags) {
		t.Error("a coloured pixel changes no tag")
	}
	common := func(other []([16]byte)) (n int) {
		for _, tag := range other {
			if slices.Contains(tags, tag) {
				n++
			}
		}
		return n
	}
	for name, c := range map[string]struct {
		tags [][16]byte
		want int
	}{
		"one bit":     {tagsOf(t, key, edited(d, func(m *Memory) { m.pixels[7] ^= 1 })), 5},
		"other shape": {tagsOf(t, key, edited(d, func(m *Memory) { m.h, m.w = 9, 1 })), 0},
		"other key":   {tagsOf(t, []byte("another"), d), 0},
		"twice":       {tagsOf(t, key, permuted(d, 0, 0, 1)), 3},
	} {
		if got := common(c.tags); got != c.want {
			t.Errorf("%s: %d tags in common, want %d", name, got, c.want)
		}
	}
}

// TestTagsStay: what the first release tagged has its tag still. It did not see orientations in
// PNG files, nor behind fill bytes in JPEG files, and so tagged the pixels as they lie; and 8
// bits that were widened to 16 are the same picture.
func TestTagsStay(t *testing.T) {
	tag := func(file []byte) [16]byte {
		p, err := codec.Decode(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		mac := hmac.New(sha256.New, []byte("a secret of this site"))
		return tagOf(p, mac)
	}
	r := image.Rect(0, 0, 5, 3)
	asPNG, asJPEG := testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(r))), testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r)))
	lies, photo := tag(asPNG), tag(asJPEG)
	for o := range uint16(9) {
		exif := withEXIF([]byte{0xff, 0xd8}, binary.BigEndian, o)
		if got := tag(afterHeader(asPNG, chunk("eXIf", exif[12:]...))); got != lies {
			t.Errorf("PNG, orientation %d: another tag", o)
		}
		filled := slices.Concat(asJPEG[:2], []byte{0xff, 0xff}, withEXIF(asJPEG, binary.LittleEndian, o)[2:])
		if got := tag(filled); got != photo {
			t.Errorf("JPEG with fill bytes, orientation %d: another tag", o)
		}
		if got := tag(withEXIF(asJPEG, binary.LittleEndian, o)); (got != photo) != (o > 1 && o < 9) {
			t.Errorf("JPEG, orientation %d: the tag is not that of the upright picture", o)
		}
	}
	grey := testfiles.Drawn(image.NewGray(r))
	wide := image.NewGray16(r)
	draw.Draw(wide, r, grey, image.Point{}, draw.Src)
	if tag(testfiles.PNG(t, wide)) != tag(testfiles.PNG(t, grey)) {
		t.Error("8 bits saved as 16 have another tag")
	}
	wide.Pix[1] ^= 1
	if tag(testfiles.PNG(t, wide)) == tag(testfiles.PNG(t, grey)) {
		t.Error("the lowest of 16 bits changes no tag")
	}
}

// TestTagsOfTurnedFiles: a picture that its file turns has the same tags under every transform.
func TestTagsOfTurnedFiles(t *testing.T) {
	exif := withEXIF([]byte{0xff, 0xd8}, binary.BigEndian, 6)
	turned := afterHeader(testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 5, 3)))), chunk("eXIf", exif[12:]...))
	s, key := Source{Kind: KindFolder, Folder: tree(t, map[string][]byte{"a/1.png": turned}), Classes: ab}, []byte("a secret of this site")
	var tags [][][16]byte
	for _, how := range []Transform{{}, {Channels: RGB}, {Resize: [2]int{2, 2}}, {Upright: true}} {
		for _, known := range [][]byte{nil, key} {
			s.Transform, s.Kept.Key = how, known
			o, err := s.Open(Train)
			if err != nil {
				t.Fatal(err)
			}
			tags = append(tags, tagsOf(t, key, o))
		}
	}
	for i, tag := range tags {
		if !slices.Equal(tag, tags[0]) {
			t.Errorf("tag %d is %x, the first one %x", i, tag, tags[0])
		}
	}
}

// TestTagsOfPicturesThatWereTurned: a picture that was charged is known when another program has
// saved it upright, or as it lay, without a word on its orientation.
func TestTagsOfPicturesThatWereTurned(t *testing.T) {
	key := []byte("a secret of this site")
	open := func(file []byte) *Opened {
		t.Helper()
		o, err := Source{Kind: KindFolder, Folder: tree(t, map[string][]byte{"a/1": file}), Classes: ab}.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	likenessesOf := func(t *testing.T, key []byte, d Dataset) [][16]byte {
		t.Helper()
		tags, err := Likenesses(key, d)
		if err != nil || !slices.IsSortedFunc(tags, func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) }) {
			t.Fatalf("%d tags, %v", len(tags), err)
		}
		return tags
	}
	save := func(p codec.Image) []byte {
		m := image.NewRGBA(image.Rect(0, 0, p.W, p.H))
		for i := range p.H * p.W {
			m.SetRGBA(i%p.W, i/p.W, color.RGBA{p.Pix[i], p.Pix[p.H*p.W+i], p.Pix[2*p.H*p.W+i], 255})
		}
		return testfiles.PNG(t, m)
	}
	m := testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 24, 16)))
	for _, orientation := range []uint16{3, 6, 8} {
		exif := withEXIF([]byte{0xff, 0xd8}, binary.BigEndian, orientation)
		for kind, file := range map[string][]byte{
			"PNG":  afterHeader(testfiles.PNG(t, m), chunk("eXIf", exif[12:]...)),
			"JPEG": withEXIF(testfiles.JPEG(t, m), binary.BigEndian, orientation),
		} {
			charged := tagsOf(t, key, open(file)) // also by the first release
			lying, err := codec.Decode(bytes.NewReader(map[string][]byte{"PNG": testfiles.PNG(t, m), "JPEG": testfiles.JPEG(t, m)}[kind]))
			if err != nil {
				t.Fatal(err)
			}
			for how, again := range map[string]codec.Image{"as it lay": lying, "upright": lying.Upright(int(orientation))} {
				if now := likenessesOf(t, key, open(save(again))); !slices.Contains(now, charged[0]) {
					t.Errorf("%s of orientation %d, saved %s, passes for another picture", kind, orientation, how)
				}
			}
		}
	}
}

// TestLikenessesOfOtherDepths: programs that save 16 bits put the bytes of an image into the lower
// half, into the upper one or into both.
func TestLikenessesOfOtherDepths(t *testing.T) {
	key := []byte("a secret of this site")
	var sets []*Opened
	for _, factor := range []uint16{0, 1, 256, 257} { // 0: 8 bits
		var m draw.Image = image.NewGray16(image.Rect(0, 0, 5, 3))
		if factor == 0 {
			m = image.NewGray(m.Bounds())
		}
		for i := range 15 {
			if v := uint16(10 + 16*i); factor == 0 {
				m.Set(i%5, i/5, color.Gray{uint8(v)})
			} else {
				m.Set(i%5, i/5, color.Gray16{v * factor})
			}
		}
		o, err := Source{
			Kind: KindFolder, Folder: tree(t, map[string][]byte{"a/1.png": testfiles.PNG(t, m)}), Classes: ab, Transform: Transform{Window: Window{Own: WindowMinMax}},
		}.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		sets = append(sets, o)
	}
	for i, charged := range sets {
		for j, o := range sets {
			if tags, err := Likenesses(key, o); err != nil || !slices.Contains(tags, tagsOf(t, key, charged)[0]) {
				t.Errorf("image %d passes for another one than %d, %v", j, i, err)
			}
		}
	}
}

// TestTagsAreOfOriginals: for every kind, images have the tags that they have
// without a transform; data that changed since they were opened have none.
func TestTagsAreOfOriginals(t *testing.T) {
	strip := greyPNG(t, 6, 3, 7)
	for kind, files := range map[string]map[string][]byte{
		KindFolder: {"a/1.png": greyPNG(t, 2, 3, 1), "a/2.png": {'x'}, "b/1.png": greyPNG(t, 2, 3, 2)},
		KindIdx:    {"train-images-idx3-ubyte": twoImages, "train-labels-idx1-ubyte": twoLabels},
		KindNPZ:    {"x.npz": npzOf(t, map[string][]byte{"images": npyBytes(2, 2, 1, 3), "labels": int64s(1, 0)})},
		KindCIFAR:  {"train.bin": cifarBatch(true, 1, 0)},
		KindStrip:  {"x.png": strip, "x-labels-idx1-ubyte": twoLabels},
	} {
		dir := tree(t, files)
		s := Source{Kind: kind, Folder: dir, Classes: ab, LeaveOut: true}
		open := func(how Transform) *Opened {
			t.Helper()
			s.Transform = how
			o, err := s.Open(Train)
			if err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			return o
		}
		plain := open(Transform{})
		key := []byte("a secret of this site")
		want := tagsOf(t, key, plain)
		var last *Opened
		for _, how := range []Transform{{Channels: Grey}, {Channels: RGB}, {Resize: [2]int{5, 7}}, {Crop: [2]int{1, 1}}, {Pad: [2]int{40, 40}}} {
			last = open(how)
			if !slices.Equal(tagsOf(t, key, last), want) {
				t.Errorf("%s: with %+v the images have other tags", kind, how)
			}
		}
		for path := range files {
			if path == "a/2.png" || filepath.Ext(path) == "" && kind != KindIdx {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, path), greyPNG(t, 2, 3, 3), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Tags(key, last); err != errChanged {
			t.Errorf("%s: changed images: %v", kind, err)
		}
	}
}
