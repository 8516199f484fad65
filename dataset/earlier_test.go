package dataset

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/testfiles"
)

// TestEarlier: of files that the second release refused or misread, Earlier gives the data set
// that its runs began with, with or without the cache, and the misread are known by their old tags.
func TestEarlier(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{}
	add := func(name string, file []byte) { files["a/"+strings.ReplaceAll(name, " ", "_")] = file }
	goldenFiles(t, func(name string, _ Transform, _ int, _ codec.Image, file []byte) { add(name, file) })
	twins(t, func(name string, file, _ []byte) { add(name, file) })
	key := []byte("a secret of this site")
	s := Source{
		Kind: KindFolder, Folder: testfiles.Tree(t, files), Classes: ab, LeaveOut: true, Kept: keptIn(t.TempDir(), key),
		Transform: Transform{Window: Window{Own: WindowMinMax}, Background: Black, Channels: RGB, Resize: [2]int{5, 7}},
	}
	settle()
	for range 2 {
		now, _ := opened(t, s)
		then := now.Earlier()
		if now.Len() != len(files) || then == nil || then.Earlier() != nil {
			t.Fatalf("%d of %d files are read; earlier: %v", now.Len(), len(files), then)
		}
		// Sequence of this folder as commit cb31c6a opens it.
		if got := Sequence(key, then, EachImage(then.Len())); hex.EncodeToString(got[:]) != "0302dab164dfbeac6311b4fdcd21dffe926ff75acba15963f4f73833bc64c8f5" {
			t.Errorf("%d images with the hash %x", then.Len(), got)
		}
		known, err := Likenesses(key, now)
		if err != nil {
			t.Fatal(err)
		}
		blank, err := eachStored(then, isBlank)
		if err != nil {
			t.Fatal(err)
		}
		for i, tag := range then.tags {
			if !blank[i] && !slices.Contains(known, tag) {
				t.Fatal("an image that was charged passes for a new one")
			}
		}
	}
}
