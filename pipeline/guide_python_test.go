package pipeline

import "testing"

func TestPyTorchSamplesAGuidedRun(t *testing.T) {
	python := pythonWithDiffusers(t)
	spec, opts, _ := guided(t, new(uint64(1)))
	drawInPyTorch(t, python, spec, opts)
}
