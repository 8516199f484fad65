package runner

import (
	"fmt"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
)

// drawSteered compares each class's mean image and the deviation around it with the run's own. No class
// fills its last cohort. Rare images lie far out and would decide the variance, so each class's farthest 4 % are trimmed.
// With fixed seeds there is no false alarm. Too wide a spread, and exchanged classes, must fail.
const drawSteered = `
import sys, numpy, torch
from diffusers import DiffusionPipeline
pipe = DiffusionPipeline.from_pretrained(sys.argv[1], trust_remote_code=True)
assert pipe.config.num_inference_steps == 2, "the steps are not the run's"
ours = numpy.load(sys.argv[2])["arr_0"].reshape(-1, 3, 12, 12, 1) / 255
with torch.inference_mode():
    theirs = pipe(batch_size=n, generator=[torch.Generator().manual_seed(i) for i in range(n)], output_type="np").images.reshape(-1, 3, 12, 12, 1)
def trimmed(x):
    distance = ((x - numpy.median(x, 0)) ** 2).mean((2, 3, 4), keepdims=True)
    return numpy.take_along_axis(x, distance.argsort(0)[:round(0.96 * len(x))], 0)
def compare(images):
    a, b = trimmed(ours), trimmed(images)
    means, deviations = abs(b.mean(0) - a.mean(0)).mean() / a.std(0).mean(), b.std(0).mean() / a.std(0).mean()
    return means < 0.25 and abs(deviations - 1) < 0.1, means, deviations
assert compare(theirs)[0], compare(theirs)
for wrong in theirs + 0.2 * (theirs - theirs.mean(0)), numpy.roll(theirs, 1, 1):
    assert not compare(wrong)[0], compare(wrong)
`

func TestPyTorchSamplesWithTargets(t *testing.T) {
	encoder := vittest.Write(t, 1)
	t.Setenv("DPLODA_ENCODER", encoder)
	drawGuidedInPyTorch(t, 270, func(s *config.RunSpec) { // the means of 90 are too noisy here
		s.Sample.Images = 960 // and so are those of the run's usual 150
		s.Mixture.Share = 0.45
		s.Guide = &config.Guide{Format: config.Format, Share: 0.35, Steps: 24, Encoder: encoder, EncoderSteps: 3}
	})
}

func TestPyTorchSteersAgainAfterRefinement(t *testing.T) {
	drawGuidedInPyTorch(t, 270, func(s *config.RunSpec) {
		s.Sample.RefineNoise, s.Sample.SteerAgain = 1, true
		s.Thumbnail = nil // or the enlargement's steering would stand in for it
	})
}

func drawGuidedInPyTorch(t *testing.T, images int, change func(*config.RunSpec)) {
	python := pythonWithDiffusers(t)
	spec, opts := guided(t, 1, 12)
	spec.Image, spec.Thumbnail, spec.Data.Transform.Resize = []int{1, 12, 12}, []int{8, 8}, []int{12, 12}
	spec.Sample.Sampler, spec.Sample.Steps, spec.Evaluate.Classifiers = "ddim", 2, nil
	change(spec)
	opts.TestSeed = new(uint64(1)) // so that the comparison of moments raises no false alarm
	_, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	drawInPyTorch(t, python, fmt.Sprintln("n =", images)+drawSteered, spec, opts)
}
