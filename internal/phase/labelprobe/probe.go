// Package labelprobe measures which attributes synthetic images carry. A linear probe learns them
// from those images, and histograms of its scores on real ones give an AUC within the classes.
package labelprobe

import (
	"fmt"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
)

// File is the probe in share/. It is made of the synthetic images alone.
const File = "probe.safetensors"

// format also fixes the random features.
const format = "dploda label probe 1"

// A target is one value of an attribute against its other values. An attribute with two values needs only one target.
type target struct{ attribute, value int }

func targetsOf(schema attributes.Schema) (targets []target) {
	for j, a := range schema {
		for v := range a.Values {
			if v > 0 || len(a.Values) != 2 {
				targets = append(targets, target{j, v})
			}
		}
	}
	return targets
}

// Spec says what a probe is for.
type Spec struct {
	Schema  attributes.Schema
	Classes int
	Shape   device.Shape
}

// For returns the Spec of a run's probe.
func For(r *phase.Run) Spec { return Spec{r.Attributes, len(r.Classes), r.Base.Codec().Image} }

// A Probe gives an image a score for each target. On synthetic images the scores have mean 0 in
// each class, and variance 1. Goroutines may share it.
type Probe struct {
	Spec
	extractor
	targets []target

	weights     []float32 // [target][dimensions]
	offsets     []float32 // [class][target]
	frequencies []float32 // [class][target], among the synthetic images; never 0 or 1
	norms       []float32 // [class]: the largest rowNorm of a synthetic image
}

func (s Spec) empty() *Probe {
	targets := targetsOf(s.Schema)
	n := len(targets)
	return &Probe{
		Spec: s, extractor: newExtractor(s.Shape), targets: targets, weights: make([]float32, n*dimensions),
		offsets: make([]float32, s.Classes*n), frequencies: make([]float32, s.Classes*n), norms: make([]float32, s.Classes),
	}
}

func (p *Probe) weightsOf(target int) []float32 { return p.weights[target*dimensions:][:dimensions] }

func (p *Probe) tensors() []safetensors.Tensor {
	n := len(p.targets)
	return []safetensors.Tensor{
		{Name: "weights", Dims: []int{n, dimensions}, Data: p.weights},
		{Name: "offsets", Dims: []int{p.Classes, n}, Data: p.offsets},
		{Name: "frequencies", Dims: []int{p.Classes, n}, Data: p.frequencies},
		{Name: "norms", Dims: []int{p.Classes}, Data: p.norms},
	}
}

// Open reads what Fit returned.
func (s Spec) Open(file []byte) (*Probe, error) {
	tensors, metadata, err := safetensors.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", File, err)
	}
	stored := map[string][]float32{}
	for _, t := range tensors {
		stored[t.Name] = t.Data
	}
	p := s.empty()
	for _, t := range p.tensors() {
		if metadata["format"] != format || len(stored[t.Name]) != len(t.Data) {
			return nil, fmt.Errorf("%s is no probe for this run's labels", File)
		}
		copy(t.Data, stored[t.Name])
	}
	return p, nil
}
