package dataset

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
)

//go:embed testdata/pictures.tsv
var goldenPictures string

// goldenFiles calls f for each picture that tools/golden_pictures.py has written; how says what
// it needs.
func goldenFiles(t testing.TB, f func(name string, how Transform, off int, want codec.Image, file []byte)) {
	t.Helper()
	for line := range strings.Lines(goldenPictures) {
		column := strings.Split(strings.TrimSpace(line), "\t")
		if len(column) < 8 {
			continue // TestUnreadPictures, TestSamePictures
		}
		var want codec.Image
		var off int
		if _, err := fmt.Sscan(strings.Join(column[2:6], " "), &off, &want.C, &want.H, &want.W); err != nil {
			t.Fatalf("%s: %v", column[0], err)
		}
		var how Transform
		switch column[1] {
		case White, Black:
			how.Background = column[1]
		case WindowDICOM, WindowMinMax:
			how.Window.Own = column[1]
		case "":
		default:
			if _, err := fmt.Sscanf(column[1], "%d..%d", &how.Window.Low, &how.Window.High); err != nil {
				t.Fatalf("%s: %v", column[0], err)
			}
		}
		var file []byte
		var err error
		for i, into := range []*[]byte{&want.Pix, &file} {
			if *into, err = base64.StdEncoding.DecodeString(column[6+i]); err != nil {
				t.Fatalf("%s: %v", column[0], err)
			}
		}
		f(column[0], how, off, want, file)
	}
}

// TestPictures holds the pixels of all formats to what Pillow, tifffile and pydicom put into the
// files or, for lossy ones, take out of them.
func TestPictures(t *testing.T) {
	goldenFiles(t, func(name string, how Transform, off int, want codec.Image, file []byte) {
		stored, err := codec.Decode(bytes.NewReader(file))
		p := stored
		if err == nil {
			upright := how
			upright.Upright = true
			p, err = upright.apply(stored)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		if _, err := (Transform{}).apply(stored); (err != nil) != (how != Transform{}) {
			t.Errorf("%s without a transform: %v", name, err)
		}
		if p.C != want.C && (p.C != 1 || want.C != 3) || p.H != want.H || p.W != want.W {
			t.Errorf("%s: %d channels of %d x %d, want %d of %d x %d", name, p.C, p.W, p.H, want.C, want.W, want.H)
			return
		}
		for i, v := range p.Pix {
			if d := int(v) - int(want.Pix[i]); d < -off || d > off {
				t.Errorf("%s: pixel %d is %d, want %d", name, i, v, want.Pix[i])
				break
			}
		}
	})
}

// TestUnreadPictures: what is not read is named, with the remedy.
func TestUnreadPictures(t *testing.T) {
	for line := range strings.Lines(goldenPictures) {
		column := strings.Split(strings.TrimSpace(line), "\t")
		if len(column) != 3 {
			continue
		}
		file, err := base64.StdEncoding.DecodeString(column[1])
		if err != nil {
			t.Fatalf("%s: %v", column[0], err)
		}
		if _, err := codec.Decode(bytes.NewReader(file)); err == nil || err.Error() != column[2] {
			t.Errorf("%s: got %v, want %s", column[0], err, column[2])
		}
	}
}

// twins calls f for each pair of files that hold one picture.
func twins(t testing.TB, f func(name string, file, twin []byte)) {
	t.Helper()
	for line := range strings.Lines(goldenPictures) {
		if column := strings.Split(strings.TrimSpace(line), "\t"); column[0] == "same" {
			file, err1 := base64.StdEncoding.DecodeString(column[2])
			twin, err2 := base64.StdEncoding.DecodeString(column[3])
			if err1 != nil || err2 != nil {
				t.Fatal(column[1], err1, err2)
			}
			f(column[1], file, twin)
		}
	}
}

// TestSamePictures: restart markers, a video behind a photo, the fill order and a missing preamble
// change no pixel.
func TestSamePictures(t *testing.T) {
	twins(t, func(name string, file, twin []byte) {
		got, err1 := codec.Decode(bytes.NewReader(file))
		want, err2 := codec.Decode(bytes.NewReader(twin))
		if err1 != nil || err2 != nil || got.W != want.W || !bytes.Equal(got.Pix, want.Pix) {
			t.Errorf("%s: other pixels (%v, %v)", name, err1, err2)
		}
		wantID := map[bool]string{true: "P 17"}[strings.HasPrefix(name, "dicom")]
		if tags, err := codec.ReadTags(bytes.NewReader(file)); tags.Patient != wantID || err != nil {
			t.Errorf("%s: the patient is %q, %v", name, tags.Patient, err)
		}
	})
}

// TestDamagedPictures: a file with a wrong byte, or cut short, gives a whole image or an error.
func TestDamagedPictures(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	damage := func(name string, file []byte) {
		if !strings.Contains(strings.ToLower(name), "jpeg") && !strings.Contains(name, "dicom") {
			return // the decoders of libraries
		}
		for range 30 {
			damaged := slices.Clone(file)
			damaged[random.IntN(1+random.IntN(len(file)))] = byte(random.Uint32() >> random.IntN(33)) // headers more often
			if random.IntN(4) == 0 {
				damaged = damaged[:random.IntN(len(file))]
			}
			if p, err := codec.Decode(bytes.NewReader(damaged)); err == nil && len(p.Pix) != p.C*p.H*p.W*p.Depth() {
				t.Fatalf("%s: %d bytes of %d x %d x %d", name, len(p.Pix), p.C, p.H, p.W)
			}
		}
	}
	goldenFiles(t, func(name string, _ Transform, _ int, _ codec.Image, file []byte) { damage(name, file) })
	twins(t, func(name string, file, _ []byte) { damage(name, file) })
}
