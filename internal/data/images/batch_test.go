package images

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

func TestBatchesGiveTheSameFilesWhoeverEncodesThem(t *testing.T) {
	const side, batches = 512, 3
	s := set{classes: []string{"a"}}
	for i := range 2*batches - 1 {
		s.images, s.labels = append(s.images, Image{C: 1, H: side, W: side, Pix: bytes.Repeat([]byte{byte(i), 9}, side*side/2)}), append(s.labels, 0)
	}
	single := filepath.Join(t.TempDir(), "single")
	f, err := CreateFolder(single, LayoutOf(s))
	if err != nil {
		t.Fatal(err)
	}
	if err := writeAll(f, s); err != nil {
		t.Fatal(err)
	}
	var calls atomic.Int32
	for name, encode := range map[string]func([]uint8) ([]byte, error){
		"local":   nil,
		"remote":  func(pixels []uint8) ([]byte, error) { calls.Add(1); return EncodeBatch(1, side, side, pixels) },
		"refused": func([]uint8) ([]byte, error) { return nil, errors.New("an earlier version") },
		"truncated": func(pixels []uint8) ([]byte, error) {
			batch, err := EncodeBatch(1, side, side, pixels)
			return batch[:len(batch)-1], err
		},
	} {
		path := filepath.Join(t.TempDir(), name)
		if err := WriteFolder(path, s, Remote{Encode: encode}); err != nil {
			t.Fatal(err)
		}
		for i := range s.Len() {
			want, missing := os.ReadFile(fmt.Sprintf("%s/a/%06d.png", single, i))
			got, err := os.ReadFile(fmt.Sprintf("%s/a/%06d.png", path, i))
			if err := errors.Join(missing, err); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: image %d differs (%v)", name, i, err)
			}
		}
	}
	if calls.Load() != batches {
		t.Errorf("%d of %d batches were encoded remotely", calls.Load(), batches)
	}
}
