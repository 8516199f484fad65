package cuda

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// Inputs stay on the GPU from one Run to the next, with what ops did to them in place. A Run uploads
// only what was set since the last, and outputs are downloaded when the first is asked for.

// staleInputs says, for each input, index and noise, which lanes the host has set anew.
// Goroutines may mark different lanes at once.
type staleInputs [][]bool

func newStaleInputs(e *executable) (stale staleInputs) {
	for range e.incomingSlots() {
		stale = append(stale, slices.Repeat([]bool{true}, e.Lanes()))
	}
	return stale
}

// uploadInputs copies what is stale, adjacent lanes and inputs at once.
func (s *stream) uploadInputs() {
	var from, to int // bytes
	flush := func() {
		if to > from {
			s.check(s.driver().CopyIn(s.cuda, s.in.gpu+driver.Address(from), s.in.at+driver.Address(from), int64(to-from)))
		}
	}
	for _, v := range s.executable.incomingSlots() {
		for lane, stale := range s.stale[v.index] {
			if !stale {
				continue
			}
			at := v.offset + 4*lane*v.size
			if at != to {
				flush()
				from = at
			}
			to = at + 4*v.size
		}
		clear(s.stale[v.index])
	}
	flush()
}

// incomingSlots are in the order of their memory.
func (e *executable) incomingSlots() (slots []slot) {
	for _, in := range e.list.Inputs {
		slots = append(slots, e.inputs[in.Name])
	}
	for _, in := range e.list.Indexes {
		slots = append(slots, e.indexes[in.Name])
	}
	for _, in := range e.list.Inputs {
		slots = append(slots, e.noises[in.Name])
	}
	return slots
}

// keepChangedInputs copies the inputs that ops write back to where the next Run loads them from:
// the arena holds only the lanes of one pass.
func (s *stream) keepChangedInputs() {
	l := s.executable.list
	for _, in := range l.Inputs {
		if slices.ContainsFunc(l.Ops, func(op device.Op) bool { return slices.Contains(op.Writes(), in.Value) }) {
			grid, args := s.transferArgs(s.executable.inputs[in.Name], s.in.gpu)
			launch(s, "unload", grid, 0, args)
		}
	}
}

func (s *stream) downloadOutputs() error {
	s.downloading.Lock()
	defer s.downloading.Unlock()
	if !s.newOutputs {
		return nil
	}
	err := s.run(s.copyOutputs)
	s.newOutputs = err != nil
	return err
}

func (s *stream) copyOutputs() {
	s.check(s.driver().CopyOut(s.cuda, s.out.at, s.out.gpu, int64(s.executable.outgoing)))
}

// noiseWords is the size of kernels' Noise, which has the fields of [device.Noise].
const noiseWords = int(unsafe.Sizeof(device.Noise{}) / 4)

// SetNoise implements [device.Resident].
func (s *stream) SetNoise(name string, lane int, n device.Noise) error {
	defer runtime.KeepAlive(s)
	words, err := s.find("input", s.executable.noises, s.in, name, lane, noiseWords)
	if err != nil {
		return err
	}
	copy(asBytes(words), asBytes([]device.Noise{n}))
	s.stale[s.executable.noises[name].index][lane] = true
	return nil
}
