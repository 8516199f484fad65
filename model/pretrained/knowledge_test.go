package pretrained

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// publicImages are the tensors and metadata of three grey images of two classes.
func publicImages() ([]safetensors.Tensor, map[string]string) {
	pixels := make([]uint8, 3*28*28)
	for i := range pixels {
		pixels[i] = uint8(i / (28 * 28))
	}
	return []safetensors.Tensor{{Name: labels, Dims: []int{3}, Data: []float32{0, 1, 0}}, {Name: images, Dims: []int{3, 1, 28, 28}, Bytes: pixels}},
		map[string]string{keyImages: imagesFormat, keySource: "drawn", keyLicence: "CC0", keyClasses: `["even","odd"]`}
}

// knowing is the demo's base with an encoder and public images, saved again in a folder.
func knowing(t *testing.T) (folder string, plain, b *Base) {
	t.Helper()
	plain, err := Load("builtin:demo")
	must(t, err)
	edges, err := os.ReadFile("../../internal/nn/encoder/edges.safetensors")
	must(t, err)
	first, folder := t.TempDir(), t.TempDir()
	tensors, metadata := publicImages()
	must(t, plain.Save(first))
	must(t, os.WriteFile(filepath.Join(first, EncoderFile), edges, 0o600))
	must(t, safetensors.Write(filepath.Join(first, ImagesFile), tensors, metadata))
	b, err = Load(first)
	must(t, err)
	must(t, b.Save(folder))
	b, err = Load(folder)
	must(t, err)
	return folder, plain, b
}

// TestABaseBringsItsKnowledge, and remains the network to which adapters belong.
func TestABaseBringsItsKnowledge(t *testing.T) {
	folder, plain, b := knowing(t)
	if b.Hash != plain.Hash || b.Knowledge == "" || plain.Knowledge != "" {
		t.Errorf("the network's hash is %s, not %s; the knowledge's %q and %q", b.Hash, plain.Hash, b.Knowledge, plain.Knowledge)
	}
	if saved, err := encoder.Shipped(); err != nil || b.Encoder == nil || b.Encoder.Hash != saved.Hash {
		t.Errorf("the encoder is not the one that was saved: %v", err)
	}
	p := b.Public
	if p == nil || p.Len() != 3 || p.Source != "drawn" || p.Licence != "CC0" || p.Classes()[1] != "odd" {
		t.Fatalf("images %+v", p)
	}
	for i := range 3 {
		if int(p.Image(i)[0]) != i || p.Label(i) != i%2 {
			t.Errorf("image %d is another", i)
		}
	}
	files, err := filesOf(folder)
	if err != nil || files[EncoderFile] != filepath.Join(folder, EncoderFile) || files[ImagesFile] != filepath.Join(folder, ImagesFile) {
		t.Errorf("files %v, %v", files, err)
	}
	before := b.Knowledge
	if err := os.Remove(filepath.Join(folder, ImagesFile)); err != nil {
		t.Fatal(err)
	}
	if b, err = Load(folder); err != nil || b.Public != nil || b.Knowledge == before {
		t.Errorf("without images: %v, %v", b.Public, err)
	}
}

func TestKnowledgeRefused(t *testing.T) {
	folder, _, _ := knowing(t)
	images := filepath.Join(folder, ImagesFile)
	for want, change := range map[string]func(tensors []safetensors.Tensor, metadata map[string]string){
		"need their licence in one line": func(_ []safetensors.Tensor, m map[string]string) { m[keyLicence] = " " },
		"need their source in one line":  func(_ []safetensors.Tensor, m map[string]string) { m[keySource] = "a\nb" },
		`format of public images is ""`:  func(_ []safetensors.Tensor, m map[string]string) { delete(m, keyImages) },
		"which is no class":              func(s []safetensors.Tensor, _ map[string]string) { s[0].Data[1] = 0.5 },
		"outside 0 to 1":                 func(s []safetensors.Tensor, _ map[string]string) { s[0].Data[1] = 2 },
		"its images are of 1x14x56":      func(s []safetensors.Tensor, _ map[string]string) { s[1].Dims = []int{3, 1, 14, 56} },
	} {
		tensors, metadata := publicImages()
		change(tensors, metadata)
		if err := safetensors.Write(images, tensors, metadata); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), images) {
			t.Errorf("error %v, not %q", err, want)
		}
	}
}
