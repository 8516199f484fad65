package images

import (
	"fmt"
	"path/filepath"
)

// SequencesFolder has a folder of grey images for each sequence, where the channels of the images are sequences of a scan.
const SequencesFolder = "sequences"

// sequenceFolders write each channel of an image into a folder of its own.
type sequenceFolders []*Folder

// CreateSequences begins a folder with NAME/CLASS/000000.png for each name, which is that of a channel.
func CreateSequences(path string, l Layout, names []string) (Writer, error) {
	if len(names) > l.C {
		return nil, fmt.Errorf("images of %d channels cannot hold %d sequences", l.C, len(names))
	}
	var folders sequenceFolders
	encoder := NewEncoder()
	size := l.H * l.W
	for channel, name := range names {
		if !filepath.IsLocal(name) || filepath.Base(name) != name {
			folders.Abort()
			return nil, fmt.Errorf("the sequence %q cannot name a folder", name)
		}
		folder, err := CreateFolderOf(filepath.Join(path, name), l, ".png", func(_ int, image []uint8) ([]byte, error) {
			return encoder.Encode(Image{C: 1, H: l.H, W: l.W, Pix: image[channel*size:][:size]})
		})
		if err != nil {
			folders.Abort()
			return nil, err
		}
		folders = append(folders, folder)
	}
	return folders, nil
}

// WriteSequences stores a set as CreateSequences does. Without names it writes nothing.
func WriteSequences(path string, s Set, names []string) error {
	if len(names) == 0 {
		return nil
	}
	w, err := CreateSequences(path, LayoutOf(s), names)
	if err != nil {
		return err
	}
	return WriteAll(w, func(add func([]uint8) error) error {
		for i := range s.Len() {
			if err := add(s.Image(i)); err != nil {
				return err
			}
		}
		return nil
	})
}

// Add implements Writer.
func (s sequenceFolders) Add(image []uint8) error {
	for _, folder := range s {
		if err := folder.Add(image); err != nil {
			return err
		}
	}
	return nil
}

// Close implements Writer.
func (s sequenceFolders) Close() error {
	for _, folder := range s {
		if err := folder.Close(); err != nil {
			return err
		}
	}
	return nil
}

// Abort implements Writer.
func (s sequenceFolders) Abort() {
	for _, folder := range s {
		folder.Abort()
	}
}
