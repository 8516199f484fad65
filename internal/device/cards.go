package device

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// cards is several devices of one kind as one. It has the streams of all, so whatever divides its work among
// streams uses them all, and gets the bits of one.
type cards []Device

// Join makes one device of several of the same kind and lanes.
func Join(devices []Device) Device {
	if len(devices) == 1 {
		return devices[0]
	}
	return cards(devices)
}

// Cards returns the devices that d was joined from, or d alone.
func Cards(d Device) []Device {
	if c, ok := d.(cards); ok {
		return c
	}
	return []Device{d}
}

// Spread fits a device to work of so many examples: each of its streams gets as many micro-batches, all of one
// size. That size is a multiple of whole, for examples that must stay together. As with [Fit], the numbers must be public.
func Spread(d Device, examples, whole, threads int) Device {
	over := func(a, b int) int { return (a + b - 1) / b }
	units, most, streams := over(max(1, examples), whole), max(1, d.Lanes()/whole), d.Streams(max(1, threads))
	batches := over(units, most*streams) * streams
	return Fit(d, over(units, batches)*whole)
}

func (c cards) Kind() string { return c[0].Kind() }
func (c cards) Lanes() int   { return c[0].Lanes() }

// Streams does not divide the threads among the cards, since a stream mostly waits for its card.
func (c cards) Streams(threads int) int { return len(c) * c[0].Streams(threads) }

// Fit implements [Fitter].
func (c cards) Fit(examples int) Device {
	fitted := make(cards, len(c))
	for i, d := range c {
		fitted[i] = Fit(d, examples)
	}
	return fitted
}

// Free implements [Bounded] with the card that has most.
func (c cards) Free() (most int64) {
	for _, d := range c {
		if b, ok := d.(Bounded); ok {
			most = max(most, b.Free())
		}
	}
	return most
}

// Room implements [Bounded]. All cards have the same lanes, so one with much less room than another is not waited for.
func (c cards) Room(l *OpList) (lanes int, least int64) {
	rooms := slices.Repeat([]int{c.Lanes()}, len(c))
	for i, d := range c {
		if b, ok := d.(Bounded); ok {
			rooms[i], least = b.Room(l)
		}
	}
	most := slices.Max(rooms)
	return slices.Min(slices.DeleteFunc(rooms, func(n int) bool { return 4*n < most })), least
}

// Busy implements [Timed] with the mean of the cards.
func (c cards) Busy() (mean time.Duration) {
	for _, d := range c {
		if t, ok := d.(Timed); ok {
			mean += t.Busy() / time.Duration(len(c))
		}
	}
	return mean
}

// Compile does without the cards that have no room for the list, unless none has.
func (c cards) Compile(l *OpList) (Executable, error) {
	each, failures := make([]Executable, len(c)), make([]error, len(c))
	var compiling sync.WaitGroup
	for i, d := range c {
		compiling.Go(func() { each[i], failures[i] = d.Compile(l) })
	}
	compiling.Wait()
	var e onCards
	var fault error
	for i, err := range failures {
		if err == nil {
			e.each = append(e.each, each[i])
		} else if !errors.Is(err, ErrNoRoom) {
			fault = err
		}
	}
	if fault != nil || e.each == nil {
		e.Close()
		return nil, cmp.Or(fault, failures[0])
	}
	e.turns = slices.Clone(e.each)
	for _, exe := range e.each {
		e.turns = append(e.turns, slices.Repeat([]Executable{exe}, max(0, exe.Memory().MostStreams-1))...)
	}
	return &e, nil
}

// onCards is an op list with a copy of its weights on each card.
type onCards struct {
	each    []Executable
	turns   []Executable // each card once for every stream that it has room for
	streams atomic.Int64
}

func (e *onCards) all(do func(Executable) error) error {
	var g errgroup.Group
	for _, exe := range e.each {
		g.Go(func() error { return do(exe) })
	}
	return g.Wait()
}

func (e *onCards) SetParam(name string, values []float32) error {
	return e.all(func(exe Executable) error { return exe.SetParam(name, values) })
}

func (e *onCards) SetTrainable(flat []float32) error {
	return e.all(func(exe Executable) error { return exe.SetTrainable(flat) })
}

// NewStream takes the cards in turn, and passes over one that has become full.
func (e *onCards) NewStream() (s Stream, err error) {
	for range e.turns {
		if s, err = e.turns[int(e.streams.Add(1)-1)%len(e.turns)].NewStream(); !errors.Is(err, ErrNoRoom) {
			break
		}
	}
	return s, err
}

func (e *onCards) NewOptimizer(int) (Optimizer, error) {
	return nil, errors.New("an optimizer lies on one card: compile its list for one of device.Cards")
}

// Memory returns the memory that is needed on one card, and the streams of all.
func (e *onCards) Memory() Memory {
	m := e.each[0].Memory()
	if m.MostStreams > 0 {
		m.MostStreams = len(e.turns)
	}
	return m
}

// Close implements [Closer].
func (e *onCards) Close() {
	for _, exe := range e.each {
		Close(exe)
	}
}
