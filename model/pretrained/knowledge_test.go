package pretrained

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// noise are random grey images of two classes.
func noise(t *testing.T, n, side int) dataset.Dataset {
	t.Helper()
	pixels, labels := make([]uint8, n*side*side), make([]uint16, n)
	s := draws.New(draws.SeedKey(1, "pool")).Stream(0, 0, draws.Noise)
	for i := range pixels {
		pixels[i] = uint8(s.Uint64())
	}
	for i := range labels {
		labels[i] = uint16(i % 2)
	}
	m, err := dataset.NewMemory(1, side, side, []string{"even", "odd"}, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// knowing is the demo's base in a folder, with an encoder and public images.
func knowing(t *testing.T) (folder string, plain, b *Base) {
	t.Helper()
	plain, err := Load("builtin:demo")
	if err != nil {
		t.Fatal(err)
	}
	saved := *plain
	images := noise(t, 64, 28)
	if saved.Encoder, err = encoder.Shipped(); err != nil {
		t.Fatal(err)
	}
	if saved.Public, err = NewPublicImages(images, []int{5, 2, 60}, "drawn", "CC0"); err != nil {
		t.Fatal(err)
	}
	folder = t.TempDir()
	if err := saved.Save(folder); err != nil {
		t.Fatal(err)
	}
	if b, err = Load(folder); err != nil {
		t.Fatal(err)
	}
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
	p, images := b.Public, noise(t, 64, 28)
	if p == nil || p.Len() != 3 || p.Source != "drawn" || p.Licence != "CC0" || p.Classes()[1] != "odd" {
		t.Fatalf("images %+v", p)
	}
	for i, id := range []int{5, 2, 60} {
		if string(p.Image(i)) != string(images.Image(id)) || p.Label(i) != id%2 {
			t.Errorf("image %d is not that with the number %d", i, id)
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
	folder, _, b := knowing(t)
	images := filepath.Join(folder, ImagesFile)
	for want, change := range map[string]func(tensors []safetensors.Tensor, metadata map[string]string){
		"need their licence in one line": func(_ []safetensors.Tensor, m map[string]string) { m[keyLicence] = " " },
		"need their source in one line":  func(_ []safetensors.Tensor, m map[string]string) { m[keySource] = "a\nb" },
		`format of public images is ""`:  func(_ []safetensors.Tensor, m map[string]string) { delete(m, keyImages) },
		"which is no class":              func(s []safetensors.Tensor, _ map[string]string) { s[0].Data[1] = 0.5 },
		"outside 0 to 1":                 func(s []safetensors.Tensor, _ map[string]string) { s[0].Data[1] = 2 },
		"its images are of 1x14x56":      func(s []safetensors.Tensor, _ map[string]string) { s[1].Dims = []int{3, 1, 14, 56} },
	} {
		content, err := b.Public.Encode()
		if err != nil {
			t.Fatal(err)
		}
		tensors, metadata, err := safetensors.DecodeSome(content, func(string) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		change(tensors, metadata)
		if err := safetensors.Write(images, tensors, metadata); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), images) {
			t.Errorf("error %v, not %q", err, want)
		}
	}
	if _, err := NewPublicImages(noise(t, 4, 28), []int{1}, "x", ""); err == nil {
		t.Error("images without a licence are taken")
	}
}
