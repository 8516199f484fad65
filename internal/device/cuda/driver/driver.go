// Package driver is the part of NVIDIA's driver that the CUDA device calls, as a
// table of functions. [Open] fills it from libcuda in binaries built with the tag
// cuda; what is above it is built and vetted everywhere.
package driver

import "fmt"

// Address is a place in the GPU's memory, or in host memory that it can reach.
type Address uint64

// Handles of the driver's objects.
type (
	Context uintptr
	Module  uintptr
	Stream  uintptr
	Event   uintptr
	Graph   uintptr // ready to be launched
)

// Function is a kernel.
type Function struct {
	Handle    uintptr
	Arguments uint64 // bytes; 0 if the driver does not tell
}

// Error is what a function of the driver answered. Code is its CUresult.
type Error struct {
	Call string // the driver's name of the function
	Code int
	Name string // CUDA_ERROR_…
	Text string
}

func (e *Error) Error() string { return fmt.Sprintf("%s: %s (%s, %d)", e.Call, e.Text, e.Name, e.Code) }

// OutOfMemory is the Code of an allocation that has no room.
const OutOfMemory = 2

// GPU is what the driver tells of one.
type GPU struct {
	Ordinal         int
	Name            string
	UUID            string // of the MIG instance, if it is one
	Memory          int64  // bytes
	Major, Minor    int    // compute capability
	Multiprocessors int
	ClockKHz        int // of the multiprocessors, at most
	MemoryClockKHz  int
	MemoryBusBits   int
	Exclusive       bool  // its compute mode lets one process at a time use it
	Fault           error // why the driver cannot describe it; the other fields may then be empty
	Simulated       bool  // it computes nothing: see package simulation
}

// Launch is one start of a kernel.
type Launch struct {
	Function Function
	Grid     [3]int
	Threads  int // of a block
	Shared   int // bytes of dynamic shared memory
	Args     []byte
}

// Table is the driver. Every function that works on a context's objects is called
// on an operating system thread on which SetCurrent made that context the
// current one.
type Table struct {
	Path    string // of the library
	Version int    // of CUDA that it supports: 1000·major + 10·minor

	GPUs func() ([]GPU, error)
	// Retain opens the context that all users of a GPU in this process share. After an error
	// within a kernel there is none until the process ends.
	Retain     func(ordinal int) (Context, error)
	SetCurrent func(Context) error
	// MemoryInfo returns the bytes that are free and all bytes of the current GPU.
	MemoryInfo func() (free, total int64, err error)

	// LoadModule takes a cubin or PTX.
	LoadModule   func(image []byte) (Module, error)
	UnloadModule func(Module) error
	// Function finds a kernel and loads it.
	Function func(m Module, name string) (Function, error)
	// AllowShared raises the dynamic shared memory that a function may ask for.
	AllowShared func(f Function, bytes int) error

	Allocate func(bytes int64) (Address, error)
	Free     func(Address) error
	// AllocateHost returns host memory that is locked, so that copies run beside
	// kernels, and its address for copies.
	AllocateHost func(bytes int) ([]byte, Address, error)
	FreeHost     func([]byte) error

	NewStream     func() (Stream, error)
	DestroyStream func(Stream) error
	Synchronize   func(Stream) error // waits for all that was put into the stream
	// CopyIn, CopyOut, Clear and Launch put work into a stream. The host's memory
	// of a copy is from AllocateHost.
	CopyIn  func(s Stream, to, from Address, bytes int64) error
	CopyOut func(s Stream, to, from Address, bytes int64) error
	Clear   func(s Stream, at Address, bytes int64) error
	Launch  func(s Stream, l Launch) error

	// BeginCapture records what is put into the stream, EndCapture makes a graph
	// of it, LaunchGraph puts that into a stream.
	BeginCapture func(Stream) error
	EndCapture   func(Stream) (Graph, error)
	LaunchGraph  func(Graph, Stream) error
	DestroyGraph func(Graph) error

	NewEvent     func() (Event, error)
	DestroyEvent func(Event) error
	Record       func(Event, Stream) error
	// RecordInGraph is Record while the stream is captured: the event happens anew in
	// every launch of the graph.
	RecordInGraph func(Event, Stream) error
	// Elapsed is the time in seconds between two events that have happened.
	Elapsed func(from, to Event) (float64, error)
}
