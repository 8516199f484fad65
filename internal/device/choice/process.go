package choice

import "github.com/dploda/dploda/internal/device"

// Variable is the environment's name for what --device says.
const Variable = "DPLODA_DEVICE"

// process is the processor until Use.
var process = CPU()

// Use makes d what this process computes on. It is called once, before anything
// computes.
func Use(d *Device) { process = d }

// Process is what Use was given.
func Process() *Device { return process }

// Current is the device that this process computes on.
func Current() device.Device { return process.Device }

// For is what this process computes on where work belongs on a kind: see [Device.For].
func For(kind string) *Device { return process.For(kind) }

// Resume is For where a person may expect a GPU, and is told why it is idle.
func Resume(kind string, obs interface{ Note(string) }) device.Device {
	d := For(kind)
	if process.Beside() && !d.Beside() {
		obs.Note("this goes on on the processor, as " + d.Kind() + "; --device cuda takes it to the GPU")
	}
	return d.Device
}

// Description says what this process computes on.
func Description() string { return process.String() }
