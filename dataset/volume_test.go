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
	"github.com/dploda/dploda/internal/data/layout"
)

//go:embed testdata/volumes.tsv
var volumesTSV string

// goldenVolume is a line of tools/golden_volumes.py.
type goldenVolume struct {
	name, plane  string
	window       Window
	off, width   int
	pixels, file []byte
	refused      bool
}

func (v goldenVolume) input() codec.Input {
	if strings.HasPrefix(v.name, "pair") {
		return pairIn(v.file)
	}
	return codec.Input{File: bytes.NewReader(v.file)}
}

func pairIn(file []byte) codec.Input {
	n := min(540, len(file))
	return codec.Input{Header: file[:n:n], File: bytes.NewReader(file[n:])}
}

func goldenVolumes(t testing.TB) (all []goldenVolume) {
	windows := map[string]Window{"fixed": {Low: -1000, High: 1000}, "dicom": {Own: WindowDICOM}, "percentiles": {1000, 8000, WindowPercentiles}}
	for line := range strings.Lines(volumesTSV) {
		column := strings.Split(line, "\t")
		v := goldenVolume{name: column[0], plane: column[1], window: windows[column[2]], refused: column[2] == "refused"}
		var errs [3]error
		_, errs[0] = fmt.Sscan(column[3]+" "+column[4], &v.off, &v.width)
		v.pixels, errs[1] = base64.StdEncoding.DecodeString(column[5])
		if v.file, errs[2] = base64.StdEncoding.DecodeString(column[6]); errs != [3]error{} {
			t.Fatal(v.name, errs)
		}
		all = append(all, v)
	}
	return all
}

func volumeNamed(t testing.TB, name string) goldenVolume {
	all := goldenVolumes(t)
	return all[slices.IndexFunc(all, func(v goldenVolume) bool { return v.name == name })]
}

func TestVolumesAsOtherLibrariesReadThem(t *testing.T) {
	for _, v := range goldenVolumes(t) {
		images, err := codec.UseSlices(v.input(), codec.Slices{Count: 99, Plane: v.plane}, v.window.apply)
		if v.refused {
			if err == nil || !strings.Contains(err.Error(), string(v.pixels)) {
				t.Errorf("%s: %v", v.name, err)
			}
			continue
		}
		var got []byte
		for _, p := range images {
			got = append(got, p.Pix...)
		}
		if err != nil || images[0].W != v.width || !slices.EqualFunc(got, v.pixels, func(a, b byte) bool { return int(max(a, b)-min(a, b)) <= v.off }) {
			t.Errorf("%s, %s: %v\ngot  %v\nwant %v", v.name, v.plane, err, got, v.pixels)
		}
		if _, err := codec.Use(v.input(), v.window.apply); strings.Contains(fmt.Sprint(err), "--slices") != (len(images) > 1) {
			t.Errorf("%s without declared slices: %v", v.name, err)
		}
	}
}

func TestAVolumeIsOneUnit(t *testing.T) {
	t.Parallel()
	v, key := volumeNamed(t, "nifti i4"), []byte("key") // 5 slices of 3 x 4
	s := Source{
		Kind: KindFolder, Classes: ab, Transform: Transform{Window: v.window},
		Folder: tree(t, map[string][]byte{"a/p1_t1.nii.gz": v.file, "a/p2_x.png": greyPNG(t, 3, 4, 1), "b/p1_t2.nii.gz": v.file}),
		Kept:   keptIn(t.TempDir(), key),
	}
	settle()
	for declared, want := range map[codec.Slices][]int{{Count: 2}: {1, 3}, {Count: 1}: {2}, {Count: 9, Middle: 60}: {1, 2, 3}} {
		s.Layout = layout.Layout{Paths: "CLASS/*", Slices: declared}
		for range 2 { // the second time from the cache
			o, err := s.Open(Train)
			if err != nil || o.Len() != 2*len(want)+1 {
				t.Fatalf("%+v: %v", declared, err)
			}
			for i, slice := range want {
				if !bytes.Equal(o.Image(i), v.pixels[12*slice:][:12]) {
					t.Errorf("%+v: image %d is not slice %d", declared, i, slice)
				}
			}
			for g, last := range map[Grouping]int{{}: 2, {Pattern: "UNIT_*"}: 0} {
				u, err := g.Of(o)
				if err != nil || !slices.Equal(u.ofImages(), slices.Concat(make([]int, len(want)), []int{1}, slices.Repeat([]int{last}, len(want)))) {
					t.Errorf("%+v, %+v: %+v, %v", declared, g, u, err)
				}
			}
			cached, _ := Tags(key, o)
			o.tags = nil
			if reread, err := Tags(key, o); err != nil || !slices.Equal(reread, cached) {
				t.Errorf("%+v: the tags differ: %v", declared, err)
			}
		}
	}
	s.Layout.Slices = codec.Slices{}
	if o, err := s.Open(Train); err != nil || o.Len() != 1 {
		t.Errorf("without slices, .nii.gz files beside images are skipped as before: %v", err)
	}
}

func TestAVolumeIsKnownByOtherSlices(t *testing.T) {
	key, names := []byte("key"), []string{"nifti i4", "nifti u2", "dicom rle", "tiff lzw"}
	open := func(name string, count int) *Opened { // counts 1 and 2 have no slice in common
		v := volumeNamed(t, name)
		s := Source{Kind: KindFolder, Folder: tree(t, map[string][]byte{"a/1": v.file}), Layout: layout.Layout{Slices: codec.Slices{Count: count}}}
		if name != "tiff lzw" { // which needs no transform
			s.Transform.Window = v.window
		}
		o, err := s.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	for _, charged := range names {
		tag := tagsOf(t, key, open(charged, 1))[0]
		for _, name := range names {
			if like, err := Likenesses(key, open(name, 2)); err != nil || slices.Contains(like, tag) != (name == charged) {
				t.Errorf("%s against %s: %v", name, charged, err)
			}
		}
	}
}

func TestPercentilesOfAFewSpots(t *testing.T) {
	p := codec.Image{C: 1, H: 1, W: 1000, Levels: codec.PlainLevels, Pix: make([]byte, 2000)}
	p.Pix[1], p.Pix[3] = 100, 20
	if got, err := (Window{100, 9900, WindowPercentiles}).apply(p); err != nil || !bytes.Equal(got.Pix[:3], []byte{255, 51, 0}) {
		t.Error(got.Pix[:3], err)
	}
}

func wholeOrRefused(t *testing.T, file []byte) {
	check := func(p codec.Image) (codec.Image, error) {
		if len(p.Pix) == 0 || len(p.Pix) != p.C*p.H*p.W*p.Depth() {
			t.Fatalf("%d bytes of %d x %d x %d", len(p.Pix), p.C, p.H, p.W)
		}
		return Window{100, 9900, WindowPercentiles}.apply(p)
	}
	for _, in := range []codec.Input{{File: bytes.NewReader(file)}, pairIn(file)} {
		_, _ = codec.UseSlices(in, codec.Slices{Count: 3, Plane: "coronal"}, check)
	}
	_, _ = codec.Use(codec.Input{File: bytes.NewReader(file)}, check)
	_, _ = codec.ReadTags(bytes.NewReader(file))
}

func TestDamagedVolumes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, v := range goldenVolumes(t) {
		for range 30 {
			damaged := slices.Clone(v.file)
			damaged[random.IntN(len(damaged))] = byte(random.Uint32())
			wholeOrRefused(t, damaged)
			wholeOrRefused(t, v.file[:random.IntN(len(v.file))])
		}
	}
}

func FuzzVolume(f *testing.F) {
	for _, v := range goldenVolumes(f) {
		f.Add(v.file)
	}
	f.Add(sliceFile{"P", "1.2", "1.2.3", 1, 2}.bytes())
	f.Fuzz(wholeOrRefused)
}
