package dataset

import (
	"slices"
	"testing"
)

func TestOnlyBlankImagesAreNobodys(t *testing.T) {
	o, err := Source{Kind: KindFolder, Transform: Transform{Channels: Grey}, Folder: tree(t, map[string][]byte{
		"train/a/white.pgm": []byte("P2 2 1 255 255 255"), "train/a/pink.ppm": []byte("P3 2 1 255 250 9 99 250 9 99"), "train/a/faint.pgm": []byte("P2 2 1 255 255 254"),
	})}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	key := []byte("key")
	charged := tagsOf(t, key, o)
	shared, err := o.PathsLike(key, func(tag [16]byte) bool { return slices.Contains(charged, tag) })
	if err != nil || !slices.Equal(shared, []string{"train/a/faint.pgm"}) {
		t.Error(shared, err)
	}
}
