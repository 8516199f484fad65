package tasks

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/pipeline/results"
)

// sampleTask draws images.
type sampleTask struct {
	noSteps
	factory interface {
		decodeSampling(*samplingFrom) (*sampler.Generator, error)
	}
	generator *sampler.Generator
	whole     device.Device     // with all its lanes, before compileFor fits them to a part
	compiled  *sampler.Compiled // nil until the first part
}

// samplingFrom is what a sampling's parameters say: which model it draws from.
type samplingFrom struct {
	Key     []byte            `json:"key"`               // draws.Key
	Public  bool              `json:"public"`            // the base under its own classes
	Weights []byte            `json:"weights,omitempty"` // of the adapter, as little-endian bits
	Recipe  results.Recipe    `json:"recipe"`
	Files   map[string][]byte `json:"files"`
	Options *SamplingOptions  `json:"options,omitempty"` // nil: the run's own images
	Trial   bool              `json:"trial,omitempty"`
}

// SamplingOptions are the options of a cluster's sampling job, as in sampler.Generator.
type SamplingOptions struct {
	Settings   config.Sample  `json:"settings"`
	Turn       []int          `json:"turn"`
	Where      attributes.Row `json:"where,omitempty"`
	WhereKinds map[int]bool   `json:"where_kinds,omitempty"`
}

// EncodeSampling returns the parameters from which workers make the same generator. files are those of its links,
// by their names in share/. options is nil for a run's own images.
func EncodeSampling(
	g *sampler.Generator, recipe results.Recipe, files map[string][]byte, options *SamplingOptions,
) ([]byte, error) {
	from := samplingFrom{
		Key: g.Key[:], Public: g.Adapter == nil, Recipe: recipe, Files: files, Options: options, Trial: g.Trial,
	}
	if g.Adapter != nil {
		from.Weights = floatbits.Append(nil, g.Adapter.Flat())
	}
	return json.Marshal(from)
}

// decodeSampling is the inverse of EncodeSampling.
func (f *Factory) decodeSampling(from *samplingFrom) (g *sampler.Generator, err error) {
	if len(from.Key) != len(draws.Key{}) || f.Generative == nil {
		return nil, errors.New("the sampling's parameters are not this run's")
	}
	g = f.BaseGenerator(f.Device, f.Classes, draws.Key(from.Key), f.Threads)
	if from.Public {
		return f.WithPublicClasses(g), nil
	}
	if g.Adapter, err = f.Generative.Start(); err != nil {
		return nil, err
	}
	weights := g.Adapter.Flat()
	return g, errors.Join(floatbits.Read(weights, from.Weights), g.Adapter.SetFlat(weights), from.attach(g))
}

// attach gives a worker's generator its links.
func (s *samplingFrom) attach(g *sampler.Generator) error {
	FollowTrial(g, &s.Recipe)
	err := g.Attach(method.Formats(), &s.Recipe, s.Files)
	if s.Trial {
		g.BeginTrial()
	}
	return err
}

// SetParameters implements worker.Task.
func (t *sampleTask) SetParameters(state []byte) error {
	t.Drop()
	var from samplingFrom
	if err := json.Unmarshal(state, &from); err != nil {
		return fmt.Errorf("the sampling's parameters are damaged: %w", err)
	}
	g, err := t.factory.decodeSampling(&from)
	if err != nil {
		return err
	}
	t.generator, t.whole = g, g.Device
	return nil
}

// compileFor compiles the generator with enough lanes for a part of this many images. Parts vary in size, so it
// compiles anew only if that at least doubles the lanes.
func (t *sampleTask) compileFor(images int) (err error) {
	g := t.generator
	fitted := parts.Fit(t.whole, g, images)
	if t.compiled != nil && fitted.Lanes() < 2*g.Device.Lanes() {
		return nil
	}
	if t.compiled != nil {
		t.compiled.Close()
	}
	g.Device = fitted
	if t.compiled, err = g.Compile(); err != nil {
		t.compiled = nil
	}
	return err
}

// Drop implements worker.Dropper.
func (t *sampleTask) Drop() {
	t.generator = nil
	if t.compiled != nil {
		t.compiled.Close()
		t.compiled = nil
		device.ReturnGarbage()
	}
}

// Span encodes the images [from, to) as a part of a piece.
func Span(from, to int) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(from)), uint64(to))
}

// PNGPiece begins a piece for images.EncodeBatch.
var PNGPiece = Span(0, 0)

// Do implements worker.Doer. It returns the pixels of the images in one or more spans, followed by their soft labels.
// It returns nothing if the network predicts NaN.
func (t *sampleTask) Do(ctx context.Context, body []byte) ([]byte, error) {
	if pixels, ok := bytes.CutPrefix(body, PNGPiece); ok && len(pixels) > 0 {
		shape := t.generator.Base.Codec().Image
		return images.EncodeBatch(shape.C, shape.H, shape.W, pixels)
	}
	if len(body) == 0 || len(body)%16 != 0 {
		return nil, fmt.Errorf("a part of a sampling is described in %d bytes", len(body))
	}
	var indices []int
	most := wire.MaxPiece / (t.generator.Base.Codec().Size() + 4*t.generator.LabelSize())
	for s := range slices.Chunk(body, 16) {
		from, to := binary.LittleEndian.Uint64(s), binary.LittleEndian.Uint64(s[8:])
		if from >= to || to-from > uint64(most-len(indices)) {
			return nil, fmt.Errorf("a part of a sampling from image %d to %d", from, to)
		}
		indices = slices.AppendSeq(indices, sampler.Range(int(from), int(to)))
	}
	if err := t.compileFor(len(indices)); err != nil {
		return nil, err
	}
	pixels, labels, err := parts.Draw(ctx, t.compiled, indices)
	if errors.Is(err, diffusion.ErrNotNumbers) {
		return nil, nil // another worker would fare no better
	}
	return floatbits.Append(pixels, labels), err
}

// FollowTrial replaces a generator's settings, if they ask for sample.tune, by the recipe's, which hold what the trials
// chose.
func FollowTrial(g *sampler.Generator, recipe *results.Recipe) {
	if g.Settings.Tune {
		g.Settings = recipe.Sample
	}
}
