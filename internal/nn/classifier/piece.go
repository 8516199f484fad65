package classifier

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"io"

	"github.com/dploda/dploda/internal/nn/augment"
)

// A Pool passes pieces of work to Workers, which may be on other machines.
type Pool interface {
	// Size is how many pieces it can work on at once.
	Size() int
	// Do returns the result of Worker.Do. It is called from several goroutines.
	Do(ctx context.Context, piece []byte) ([]byte, error)
}

// piece depends on no earlier piece, so any worker can take it.
type piece struct {
	Spec
	Shards    []shard // each is trained on separately, from start
	Preloaded string  // Config.Preloaded; if set, the shards come without pixels and targets
	Predict   bool    // the only shard is classified instead

	Seed           uint64
	Augment        augment.Affine
	AugmentSkip    float64
	LabelSmoothing float32
	Batch, Epoch   int
	// Replicated pieces are the replicas' parts of a round. Their states travel as bfloat16, and
	// return with the weights' change, which rounding would otherwise swallow.
	Replicated bool

	start     state
	preloaded Images // on the worker
}

// state is a network's weights, as little-endian bits, and its optimizer's state.
type state struct{ Weights, Adam []byte }

// shard is consecutive batches of one replica.
type shard struct {
	Rates   []float32 // of each step
	IDs     []int     // of each image; they key its augmentation
	Targets []float32
	pixels  []uint8 // unless the images are preloaded
}

// image is the i-th of a shard.
func (p *piece) image(d *shard, i int) []uint8 {
	if p.preloaded != nil {
		return p.preloaded.Image(d.IDs[i])
	}
	return d.pixels[i*p.Shape.Len():][:p.Shape.Len()]
}

// load fills in the shards' targets, and the pixels that must travel.
func (p *piece) load(images Images) error {
	for i := range p.Shards {
		d := &p.Shards[i]
		if p.preloaded == nil {
			d.pixels = make([]uint8, 0, len(d.IDs)*p.Shape.Len())
		}
		for _, id := range d.IDs {
			if id < 0 || id >= images.Len() {
				return errors.New("a piece of a classifier's training names an image that is not there")
			}
			if p.preloaded == nil {
				d.pixels = append(d.pixels, images.Image(id)...)
			}
			if !p.Predict {
				d.Targets = appendTarget(d.Targets, images, id, p.Classes)
			}
		}
	}
	return nil
}

// appendTarget appends what the network is to say of an image.
func appendTarget(targets []float32, images Images, id, classes int) []float32 {
	if s, ok := images.(soft); ok {
		if p := s.Probabilities(id); p != nil {
			return append(targets, p...)
		}
	}
	targets = append(targets, make([]float32, classes)...)
	if label := images.Label(id); label < classes {
		targets[len(targets)-classes+label] = 1
	}
	return targets
}

// smooth applies the label smoothing in place. At 0 it changes no bit.
func (p *piece) smooth(targets []float32) {
	for i, t := range targets {
		targets[i] = float32(t*(1-p.LabelSmoothing)) + p.LabelSmoothing/float32(p.Classes)
	}
}

type result struct {
	Predicted []int
	states    []state // after each shard
}

// do lets the pool carry the piece out.
func (p *piece) do(ctx context.Context, pool Pool, images Images) (r result, err error) {
	if p.Preloaded == "" {
		if err := p.load(images); err != nil {
			return r, err
		}
	}
	answer, err := pool.Do(ctx, marshal(p))
	if err != nil {
		return r, err
	}
	if !p.Predict {
		r.states = make([]state, len(p.Shards))
	}
	if unmarshal(answer, &r) != nil || p.Predict && len(r.Predicted) != len(p.Shards[0].IDs) {
		return r, errors.New("a worker's part of a classifier is damaged")
	}
	return r, nil
}

// A message is a gob and then its blobs, which gob would copy several times.
type message interface{ blobs() []*[]byte }

func (p *piece) blobs() []*[]byte {
	all := []*[]byte{&p.start.Weights, &p.start.Adam}
	for i := range p.Shards {
		all = append(all, &p.Shards[i].pixels)
	}
	return all
}

func (r *result) blobs() (all []*[]byte) {
	for i := range r.states {
		all = append(all, &r.states[i].Weights, &r.states[i].Adam)
	}
	return all
}

func marshal(m message) []byte {
	parts := [][]byte{encode(m)}
	for _, b := range m.blobs() {
		parts = append(parts, binary.AppendUvarint(nil, uint64(len(*b))), *b)
	}
	return bytes.Join(parts, nil)
}

// unmarshal leaves the blobs in body.
func unmarshal(body []byte, m message) error {
	rest := bytes.NewBuffer(body)
	if err := gob.NewDecoder(rest).Decode(m); err != nil {
		return err
	}
	for _, b := range m.blobs() {
		n, err := binary.ReadUvarint(rest)
		if err != nil || n > uint64(rest.Len()) {
			return io.ErrUnexpectedEOF
		}
		*b = rest.Next(int(n))
	}
	return nil
}

func encode(v any) []byte {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(v) // plain values into memory: cannot fail
	return b.Bytes()
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }
