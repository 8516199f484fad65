package device

import (
	"errors"
	"time"
)

// A Closer is an Executable with memory that Go's collector does not count.
type Closer interface {
	// Close frees that of the executable and of its streams, none of which may be running. They
	// fail afterwards.
	Close()
}

// Close frees an executable's memory now, if its device cannot leave that to the collector. e may be nil.
func Close(e Executable) {
	if c, ok := e.(Closer); ok {
		c.Close()
	}
}

// A Fitter is a Device that can compute with fewer lanes.
type Fitter interface {
	// Fit returns the device with few more lanes than examples, and no more than it has. Its kind
	// and an example's bits stay; a summed gradient may be added in another order.
	Fit(examples int) Device
}

// Fit is the device for work that comes so many examples at a time. The number must be public: it
// shows in the time that a run takes.
func Fit(d Device, examples int) Device {
	if f, ok := d.(Fitter); ok {
		return f.Fit(examples)
	}
	return d
}

// ErrNoRoom says that a device's own memory is too little.
var ErrNoRoom = errors.New("too little memory")

// A Bounded is a Device with memory of its own.
type Bounded interface {
	// Free is how many bytes of it nobody holds.
	Free() int64
	// Room returns how many lanes suit the free memory, and the fewest bytes with which the list runs at all. The list
	// must not mix lanes.
	Room(l *OpList) (lanes int, least int64)
}

// Within fits a device to the memory that is free for a list.
func Within(d Device, l *OpList) Device {
	if b, ok := d.(Bounded); ok {
		lanes, _ := b.Room(l)
		return Fit(d, lanes)
	}
	return d
}

// A Timed is a Device that computes beside the processor.
type Timed interface {
	// Busy is for how long it has had work since it was opened.
	Busy() time.Duration
}
