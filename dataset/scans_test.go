package dataset

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
)

func scansIn(t *testing.T, files map[string][]byte) Source {
	return Source{
		Kind: KindFolder, Folder: tree(t, files), Layout: layout.Layout{Paths: "CLASS/*", Slices: codec.Slices{Count: 99}},
		Transform: Transform{Window: Window{Low: -1000, High: 1000}},
	}
}

func TestHeaderAndImageFiles(t *testing.T) {
	v := volumeNamed(t, "pair AnalyzeImage")
	packed := func(content []byte) []byte {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		w.Write(content)
		w.Close()
		return b.Bytes()
	}
	header, voxels := v.file[:348], v.file[540:]
	files := map[string][]byte{"a/1.hdr": header, "a/1.img": voxels, "a/2.hdr.gz": packed(header), "a/2.img.gz": packed(voxels)}
	o, err := scansIn(t, files).Open(Train)
	if err != nil || o.Len() != 10 || !bytes.Equal(o.Image(0), v.pixels[:12]) || !bytes.Equal(o.Image(9), v.pixels[48:]) {
		t.Fatal(err)
	}
	files["a/1.mat"] = nil
	if _, err := scansIn(t, files).Open(Train); err == nil || !strings.Contains(err.Error(), "a .mat file") {
		t.Error(err)
	}
}

func TestFurtherVolumesAreToldOf(t *testing.T) {
	s := scansIn(t, map[string][]byte{"a/1.nii.gz": volumeNamed(t, "nifti series").file})
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	found, err := SurveyAs(s.Folder, Known{Layout: s.Layout})
	if err != nil {
		t.Fatal(err)
	}
	for _, told := range [][]string{o.Remarks(EachImage(o.Len())), found.Problems().Texts()} {
		if !strings.Contains(fmt.Sprint(told), "only the first is read") {
			t.Error(told)
		}
	}
}

func TestOnlyCTPassesForHounsfieldUnits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	noise := func(sd float64) int { return int(sd * random.NormFloat64()) }
	for name, value := range map[string]func(i int) int{
		"CT of the abdomen": func(i int) int { return []int{-2048, -1000, 40, 60, -90, 700}[i%6] + noise(15) },
		"CT of the lungs":   func(i int) int { return []int{-1000, -850, -750, 30}[i%4] + noise(60) },
		"MRI":               func(i int) int { return i % 2 * (600 + noise(100)) },
		"phase":             func(i int) int { return i % 2 * (random.IntN(8192) - 4096) },
		"differences":       func(int) int { return noise(600) },
	} {
		p := codec.Image{C: 1, H: 64, W: 64, Levels: &codec.Levels{Signed: true, Slope: 1}}
		for i := range p.H * p.W {
			p.Pix = binary.BigEndian.AppendUint16(p.Pix, uint16(value(i)))
		}
		if isHounsfield(p) != strings.HasPrefix(name, "CT") {
			t.Error(name)
		}
	}
}
