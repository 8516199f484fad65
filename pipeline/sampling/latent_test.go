package sampling

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// latentPipelines are what tools/golden_autoencoder.py has made: one with each kind of autoencoder.
var latentPipelines = []string{filepath.Join("testdata", "vq"), filepath.Join("testdata", "kl"), filepath.Join("testdata", "tiny")}

// TestLatentPipelinesDrawAsInDiffusers: from the same noise, whichever of its folders is named, and
// after an export.
func TestLatentPipelinesDrawAsInDiffusers(t *testing.T) {
	for _, theirs := range latentPipelines {
		want := readTensors(t, filepath.Join(theirs, "golden.safetensors"))
		if inner := slices.DeleteFunc(slices.Clone(want["images"]), func(v float32) bool { return v < 1 || v > 254 }); 2*len(inner) < len(want["images"]) {
			t.Fatalf("%s: most pixels are black or white, whatever is computed", theirs)
		}
		exported, _ := export(t, ExportDiffusers, SharedFiles{Base: theirs})
		for _, base := range []string{theirs, filepath.Join(theirs, "unet"), exported} {
			folder, _ := export(t, ExportCheck, SharedFiles{Base: base})
			got := readTensors(t, filepath.Join(folder, CheckFile))
			if !slices.Equal(got["noise"], want["noise"]) || len(got["images"]) != len(want["images"]) {
				t.Fatalf("%s draws from other noise, or %d pixels", base, len(got["images"]))
			}
			for i, v := range want["images"] {
				if !(math.Abs(float64(got["images"][i]-v)) <= 0.55) { // bytes are rounded
					t.Fatalf("%s: pixel %d is %v, in diffusers %v", base, i, got["images"][i], v)
				}
			}
		}
		var scheduler map[string]any
		readJSON(t, filepath.Join(exported, pretrained.SchedulerFile), &scheduler)
		if scheduler["clip_sample"] != false || !disk.Exists(exported, pipelineFile) {
			t.Errorf("the export of %s would not draw latents rightly: %v", theirs, scheduler)
		}
	}
}

// TestABaseKnowsItsAutoencoder: one that was exchanged or left behind would give other images.
func TestABaseKnowsItsAutoencoder(t *testing.T) {
	folder, _ := export(t, ExportDiffusers, SharedFiles{Base: latentPipelines[1]})
	own := filepath.Join(folder, pretrained.AutoencoderFolder)
	must(t, os.RemoveAll(own))
	if _, err := pretrained.Load(folder); err == nil || !strings.Contains(err.Error(), "copy the base's whole folder") {
		t.Errorf("without it: %v", err)
	}
	must(t, os.CopyFS(own, os.DirFS(filepath.Join(latentPipelines[2], "vae"))))
	if _, err := pretrained.Load(folder); err == nil || !strings.Contains(err.Error(), "is not the autoencoder on whose latents") {
		t.Errorf("with another: %v", err)
	}
	mixed := t.TempDir()
	must(t, os.CopyFS(filepath.Join(mixed, "unet"), os.DirFS(filepath.Join(latentPipelines[0], "unet"))))
	must(t, os.CopyFS(filepath.Join(mixed, "vae"), os.DirFS(own)))
	if _, err := pretrained.Load(filepath.Join(mixed, "unet")); err == nil || !strings.Contains(err.Error(), "they do not belong together") {
		t.Errorf("a pipeline with another's: %v", err)
	}
}
