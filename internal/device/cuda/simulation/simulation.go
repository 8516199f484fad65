// Package simulation stands in for NVIDIA's driver in benchmarks of the host. Its GPUs compute nothing:
// they take a time that follows the lanes of each graph, and answer with fixed random numbers. Only a
// program that is built with the tag simulated contains it.
package simulation

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// Machine is some GPUs of one type.
type Machine struct {
	Cards  int
	Lane   time.Duration // that a graph takes for each of its lanes, used or not
	Memory int64         // bytes of each; 0 is an H200's
}

// Parse reads "8" or "8,200us": the number of cards, and the time of a lane. The text "" is one card that takes no time.
func Parse(text string) (m Machine, err error) {
	if text == "" {
		return Machine{Cards: 1}, nil
	}
	cards, lane, timed := strings.Cut(text, ",")
	if m.Cards, err = strconv.Atoi(cards); err == nil && timed {
		m.Lane, err = time.ParseDuration(lane)
	}
	if err != nil || m.Cards < 1 || m.Lane < 0 {
		return Machine{}, fmt.Errorf("%q is not a number of cards with an optional time for each lane, such as 8,200us", text)
	}
	return m, nil
}

// Driver returns a driver that lists all cards. It has the clock of one, so each card needs its own.
func (m Machine) Driver() *driver.Table {
	m.Memory = cmp.Or(m.Memory, 140<<30)
	c := &card{lane: m.Lane, free: m.Memory, sizes: []int64{0}}
	t := &driver.Table{
		Path: "simulation", GPUs: m.gpus,
		SetCurrent: func(driver.Context) error { return nil },
		MemoryInfo: func() (free, total int64, _ error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.free, m.Memory, nil
		},
		Allocate: c.allocate, Free: c.release,
		Function: func(_ driver.Module, name string) (f driver.Function, _ error) {
			if name == "load" {
				f.Handle = loadKernel
			}
			return f, nil
		},
		AllocateHost: c.allocateHost, FreeHost: c.freeHost, CopyOut: c.copyOut,
		NewStream: c.newStream, Synchronize: c.synchronize, Launch: c.launch,
		BeginCapture: c.beginCapture, EndCapture: c.endCapture, LaunchGraph: c.launchGraph,
	}
	for _, field := range reflect.ValueOf(t).Elem().Fields() {
		if field.Kind() == reflect.Func && field.IsNil() {
			field.Set(doingNothing(field.Type()))
		}
	}
	return t
}

// doingNothing returns a function of a type that only returns zeros.
func doingNothing(f reflect.Type) reflect.Value {
	var zeros []reflect.Value
	for result := range f.Outs() {
		zeros = append(zeros, reflect.Zero(result))
	}
	return reflect.MakeFunc(f, func([]reflect.Value) []reflect.Value { return zeros })
}

func (m Machine) gpus() (all []driver.GPU, _ error) {
	for i := range m.Cards {
		all = append(all, driver.GPU{
			Ordinal: i, Name: "simulated, computes nothing", UUID: "simulated-" + strconv.Itoa(i), Simulated: true,
			Memory: m.Memory, Major: 9, Multiprocessors: 132,
		})
	}
	return all, nil
}

// card runs one graph at a time, whatever its stream.
type card struct {
	lane time.Duration

	mu      sync.Mutex
	idle    time.Time // when all graphs so far are done
	hosts   [][]byte  // by the upper bits of their addresses
	free    int64     // bytes of its own memory
	sizes   []int64   // of its allocations, likewise
	streams []*stream
	graphs  []int // the lanes of each
}

type stream struct {
	done    time.Time // of its last graph
	lanes   int       // launched since its capture began
	loading bool      // its last kernel was loadKernel
}

// offsetBits of an address are the place within its allocation.
const offsetBits = 40

func (c *card) allocate(bytes int64) (driver.Address, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes > c.free {
		return 0, &driver.Error{Call: "cuMemAlloc", Code: driver.OutOfMemory, Name: "CUDA_ERROR_OUT_OF_MEMORY", Text: "out of memory"}
	}
	c.free, c.sizes = c.free-bytes, append(c.sizes, bytes)
	return driver.Address(len(c.sizes)-1) << offsetBits, nil
}

func (c *card) release(at driver.Address) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free += c.sizes[at>>offsetBits]
	return nil
}

func (c *card) allocateHost(bytes int) ([]byte, driver.Address, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts = append(c.hosts, make([]byte, bytes))
	last := len(c.hosts) - 1
	return c.hosts[last], driver.Address(last) << offsetBits, nil
}

func (c *card) freeHost(host []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, h := range c.hosts {
		if h != nil && &h[0] == &host[0] {
			c.hosts[i] = nil
		}
	}
	return nil
}

// answers are float32 numbers that pass for pixels, features and losses alike.
var answers = sync.OnceValue(func() (bytes []byte) {
	for i := range uint64(1 << 22) {
		uniform := float32(i*i*0x9e3779b97f4a7c15>>40) / (1 << 24)
		bytes = binary.LittleEndian.AppendUint32(bytes, math.Float32bits(0.05+0.85*uniform))
	}
	return bytes
})

func (c *card) copyOut(_ driver.Stream, to, _ driver.Address, bytes int64) error {
	c.mu.Lock()
	rest := c.hosts[to>>offsetBits][to%(1<<offsetBits):][:bytes]
	c.mu.Unlock()
	for len(rest) > 0 {
		rest = rest[copy(rest, answers()):]
	}
	return nil
}

func (c *card) newStream() (driver.Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams = append(c.streams, new(stream))
	return driver.Stream(len(c.streams) - 1), nil
}

func (c *card) synchronize(s driver.Stream) error {
	c.mu.Lock()
	done := c.streams[s].done
	c.mu.Unlock()
	time.Sleep(time.Until(done))
	return nil
}

// Every pass of a graph begins by loading its inputs, with a kernel whose arguments have the pass's lanes.
const (
	loadKernel  = 1
	lanesOffset = 32 // bytes, in kernels' Transfer
)

func (c *card) launch(s driver.Stream, l driver.Launch) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue, loads := c.streams[s], l.Function.Handle == loadKernel
	if loads && !queue.loading {
		queue.lanes += int(binary.LittleEndian.Uint32(l.Args[lanesOffset:]))
	}
	queue.loading = loads
	return nil
}

func (c *card) beginCapture(s driver.Stream) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[s].lanes = 0
	return nil
}

func (c *card) endCapture(s driver.Stream) (driver.Graph, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.graphs = append(c.graphs, c.streams[s].lanes)
	return driver.Graph(len(c.graphs) - 1), nil
}

func (c *card) launchGraph(g driver.Graph, s driver.Stream) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.After(c.idle) {
		c.idle = now
	}
	c.idle = c.idle.Add(time.Duration(c.graphs[g]) * c.lane)
	c.streams[s].done = c.idle
	return nil
}
