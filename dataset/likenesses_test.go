package dataset

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestLikenessesStay pins the likenesses of files with rare features. They include the tags by which stored
// domains know these files: without those, a charged image would get a second budget.
func TestLikenessesStay(t *testing.T) {
	t.Parallel()
	images, volumes := map[string][]byte{}, map[string][]byte{}
	add := func(name string, file []byte) { images["a/"+strings.ReplaceAll(name, " ", "_")] = file }
	goldenFiles(t, func(name string, _ Transform, _ int, _ codec.Image, file []byte) { add(name, file) })
	twins(t, func(name string, file, _ []byte) { add(name, file) })
	sources := []Source{{
		Kind: KindFolder, Folder: testfiles.Tree(t, images), Classes: ab,
		Transform: Transform{Window: Window{Own: WindowMinMax}, Background: Black, Channels: RGB, Resize: [2]int{5, 7}},
	}}
	for _, name := range []string{"nifti without codes", "nifti rgb vector", "tiff imagej calibrated", "tiff truncated"} {
		volumes["a/1"] = volumeNamed(t, name).file
		sources = append(sources, scansIn(t, volumes))
	}
	digest := sha256.New()
	for _, s := range sources {
		o, _ := opened(t, s)
		tags, err := Likenesses([]byte("a secret of this site"), o)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(digest, tags)
	}
	if got := fmt.Sprintf("%.12x", digest.Sum(nil)); got != "a92096d3d524fcad4b920a19" {
		t.Errorf("the likenesses have the hash %s", got)
	}
}
