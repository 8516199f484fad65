package pretrained

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/system/disk"
)

// What a base's folder may hold beside the network: public knowledge for the runs.
const (
	EncoderFile = "encoder.safetensors"
	ImagesFile  = "public.safetensors"
)

// loadKnowledge reads the two files, where they are there.
func (b *Base) loadKnowledge(folder string) error {
	var all []byte
	b.knowledgeFiles = map[string][]byte{}
	for _, f := range []struct {
		name  string
		most  int64
		parse func(content []byte) error
	}{
		{EncoderFile, encoder.MaxSize, func(content []byte) (err error) { b.Encoder, err = encoder.Parse(content); return err }},
		{ImagesFile, maxPublicImages, func(content []byte) (err error) { b.Public, err = ParsePublicImages(content); return err }},
	} {
		path := filepath.Join(folder, f.name)
		content, err := disk.ReadAtMost(path, f.most)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := f.parse(content); err != nil {
			return fmt.Errorf("%s: %w; bring it back, or remove it", path, err)
		}
		b.knowledgeFiles[f.name] = content
		all = fmt.Appendf(all, "%s %x\n", f.name, sha256.Sum256(content))
	}
	if all != nil {
		sum := sha256.Sum256(all)
		b.Knowledge = hex.EncodeToString(sum[:])
	}
	return b.checkKnowledge(folder)
}

func (b *Base) checkKnowledge(folder string) error {
	i := b.Traits.Image
	if b.Encoder != nil {
		if err := b.Encoder.Fits(device.Shape{C: i[0], H: i[1], W: i[2]}); err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(folder, EncoderFile), err)
		}
	}
	if b.Public == nil {
		return nil
	}
	if c, h, w := b.Public.Shape(); i != [3]int{c, h, w} {
		return fmt.Errorf("%s: its images are of %dx%dx%d, and those of the base of %dx%dx%d", filepath.Join(folder, ImagesFile), c, h, w, i[0], i[1], i[2])
	}
	return nil
}

// PublicFeatures are the vectors of the public images by an encoder.
func (b *Base) PublicFeatures(e *encoder.Encoder) ([][]float32, error) {
	if p := b.Public; p != nil && p.Encoder == e.Hash && len(p.Features[0]) == e.Dimensions() {
		return p.Features, nil
	}
	return nil, fmt.Errorf("base %s brings no public images with its encoder's features: give its run's base with --base", b.Source)
}

func (b *Base) saveKnowledge(folder string) error {
	for name, content := range b.knowledgeFiles {
		if err := disk.Write(filepath.Join(folder, name), content); err != nil {
			return err
		}
	}
	return nil
}
