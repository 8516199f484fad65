package device

import "time"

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

// A Timed is a Device that computes beside the processor.
type Timed interface {
	// Busy is for how long it has had work since it was opened.
	Busy() time.Duration
}
