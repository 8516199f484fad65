package classify

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase/linearmodel"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// untrained returns a share whose classifier knows nothing.
func untrained(t *testing.T) string {
	e, share := vit.Random(1), t.TempDir()
	file, err := linearmodel.New(linearmodel.Settings{
		Labels: []linearmodel.Label{{Name: "class", Values: []string{"dark", "=light"}}}, Image: [3]int{1, 8, 8},
		Encoder: linearmodel.Encoder{Hash: e.Hash, Layers: []int{1}, Width: e.Width, Size: [2]int{14, 14}},
	}).Encode()
	must(t, errors.Join(err, os.WriteFile(filepath.Join(share, linearmodel.File), file, 0o600)))
	return share
}

// folder has colour images of another size than the classifier's, and a text in each other file.
func folder(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		if level, isImage := map[string]uint8{"black": 0, "white": 255}[content]; isImage {
			must(t, images.WritePNG(path, images.Image{C: 3, H: 5, W: 11, Pix: bytes.Repeat([]uint8{level}, 3*5*11)}))
		} else {
			must(t, os.WriteFile(path, []byte(content), 0o600))
		}
	}
	return dir
}

func classify(t *testing.T, run string, o Options) string {
	f, err := Open(run)
	if err != nil {
		return err.Error()
	}
	r, err := f.Run(t.Context(), o)
	if err != nil {
		return err.Error()
	}
	return r.Text()
}

func TestAnAdaptedClassifierIsSavedAndApplied(t *testing.T) {
	share, encoder := untrained(t), vittest.Write(t, 1)
	pictures := folder(t, map[string]string{"b/1.png": "white", "a.png": "black", "notes.txt": "", ".hidden/2.png": "damaged"})
	for _, labelled := range []map[string]string{
		{"dark/1.png": "black", "=light/deep/2.png": "white"},
		{"1.png": "black", "2.png": "white", "3.png": "white", "labels.csv": "\ufeffimage,class,class_probability\n1.png,dark,1\n2.png,'=light,1\n3.png,,"},
	} {
		saved := filepath.Join(t.TempDir(), "mine.safetensors")
		table := classify(t, share, Options{Encoder: encoder, Adapt: folder(t, labelled), Save: saved, Images: pictures})
		var dark, light float64
		if _, err := fmt.Sscanf(table, "image,class,class_probability\na.png,dark,%f\nb/1.png,'=light,%f\n", &dark, &light); err != nil || min(dark, light) <= 0.5 {
			t.Errorf("%v:\n%s", err, table)
		}
		if again := classify(t, saved, Options{Encoder: encoder, Images: pictures}); again != table {
			t.Errorf("the saved classifier answers\n%s", again)
		}
	}
}

func TestRefusalsNameTheirCause(t *testing.T) {
	share, encoder := untrained(t), vittest.Write(t, 1)
	for want, o := range map[string]Options{
		"with --encoder":          {},
		"another encoder":         {Encoder: vittest.Write(t, 2)},
		"has no image":            {Encoder: encoder, Images: t.TempDir()},
		"broken.png":              {Encoder: encoder, Images: folder(t, map[string]string{"a.png": "black", "broken.png": "text"})},
		"is there already":        {Encoder: encoder, Save: filepath.Join(share, linearmodel.File)},
		"a.png has no label":      {Encoder: encoder, Adapt: folder(t, map[string]string{"a.png": "black"})},
		`has the label "grey"`:    {Encoder: encoder, Adapt: folder(t, map[string]string{"grey/a.png": "black"})},
		`has the column "colour"`: {Encoder: encoder, Adapt: folder(t, map[string]string{"a.png": "black", "labels.csv": "image,colour\na.png,dark"})},
		`names "b.png"`:           {Encoder: encoder, Adapt: folder(t, map[string]string{"a.png": "black", "labels.csv": "image,class\nb.png,dark"})},
		"at least two classes":    {Encoder: encoder, Adapt: folder(t, map[string]string{"dark/a.png": "black"})},
	} {
		if said := classify(t, share, o); !strings.Contains(said, want) {
			t.Errorf("want %q in: %s", want, said)
		}
	}
	if said := classify(t, t.TempDir(), Options{}); !strings.Contains(said, "no direct classifier") {
		t.Error(said)
	}
}
