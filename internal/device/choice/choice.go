// Package choice opens the device that a person chose with --device.
package choice

import (
	"cmp"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// Choice is what --device says. The zero value is "auto".
type Choice struct {
	name      string // "", cpu, cpu-bf16, cpu-i16, a device type, or cuda
	gpu       int
	batch     int    // examples of a micro-batch
	precision string // of products; "": the fastest that passes the self-check
}

// The values of a GPU that a choice does not name.
const (
	defaultBatch     = 256
	defaultPrecision = "bf16"
	// fallbackPrecision needs no matrix units.
	fallbackPrecision = "f32-simt"
	// maxBatch is more than any GPU has room for.
	maxBatch = 4096
)

// Parse reads "auto", "cpu", "cpu-bf16", "cpu-i16", a processor's kind such as "cpu-f32-4", "cuda", "cuda:1"
// or "cuda:1,batch=512,precision=f32". The text "" is "auto". Its errors are one clause that follows the text.
func Parse(text string) (Choice, error) {
	first, rest, options := strings.Cut(text, ",")
	name, ordinal, numbered := strings.Cut(first, ":")
	switch {
	case name == "" || name == "auto" || name == "cpu" || name == bfloat16 || name == integers || processorKind.MatchString(name):
		if numbered || options || name == "" && text != "" {
			return Choice{}, fmt.Errorf("only cuda takes a number and options, for example cuda:0,batch=256,precision=bf16")
		}
		if name == "auto" {
			return Choice{}, nil
		}
		return Choice{name: name}, nil
	case name != "cuda":
		return Choice{}, fmt.Errorf("choose auto, cpu, cpu-bf16, cpu-i16, a device type such as cpu-f32-4, cuda, or one of several GPUs as cuda:0, cuda:1 and so on")
	}
	c := Choice{name: "cuda", batch: defaultBatch}
	if numbered {
		var err error
		if c.gpu, err = strconv.Atoi(ordinal); err != nil || strconv.Itoa(c.gpu) != ordinal || c.gpu < 0 {
			return Choice{}, fmt.Errorf("%q is no GPU's number; they count from 0, as in cuda:0", ordinal)
		}
	}
	if !options {
		return c, nil
	}
	seen := map[string]bool{}
	for option := range strings.SplitSeq(rest, ",") {
		key, value, _ := strings.Cut(option, "=")
		if seen[key] {
			return Choice{}, fmt.Errorf("%s is given twice", key)
		}
		seen[key] = true
		switch key {
		case "batch":
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 || n > maxBatch {
				return Choice{}, fmt.Errorf("batch, the examples that the GPU computes at a time, must be 1 to %d, not %q", maxBatch, value)
			}
			c.batch = n
		case "precision":
			if value != "bf16" && value != "f32" && value != fallbackPrecision {
				return Choice{}, fmt.Errorf("precision must be bf16, f32 or f32-simt, not %q", value)
			}
			c.precision = value
		default:
			return Choice{}, fmt.Errorf("there is no option %q; known are batch=N and precision=bf16 or f32", key)
		}
	}
	return c, nil
}

// String is what Parse reads as the same choice.
func (c Choice) String() string {
	if c.name != "cuda" {
		return cmp.Or(c.name, "auto")
	}
	text := fmt.Sprintf("cuda:%d,batch=%d", c.gpu, c.batch)
	if c.precision != "" {
		text += ",precision=" + c.precision
	}
	return text
}

// Device is one that is open, and stays so until the process ends.
type Device struct {
	device.Device
	// Choice is what another process opens the same device by.
	Choice Choice
	// Why says, after a choice of auto in a binary that could use a GPU, why it is the
	// processor.
	Why     string
	name    string   // of the processor's kernels or the GPU
	uuid    string   // of the GPU
	allowed []string // kinds of the processor that the person's choice leaves, the fastest first
}

// CPU is this machine's processor, in float32.
func CPU() *Device {
	d, _ := Choice{name: "cpu"}.processor(cpu.Kinds()) // every machine has these
	return d
}

// Beside reports that the device computes while the processor does something else: a
// process's processor time says nothing of it then.
func (d *Device) Beside() bool { return d.Choice.name == "cuda" }

// String is for people.
func (d *Device) String() string {
	return fmt.Sprintf("device %s (%s), %d cores", d.Kind(), d.name, runtime.NumCPU())
}

// Open opens what was chosen. "auto" is the first GPU, if this binary can use one and
// it computes rightly, and else the processor in float32.
func (c Choice) Open() (*Device, error) { return c.open(opener(c, "")) }

// openedGPU is a GPU's device, and what the driver calls the GPU.
type openedGPU struct {
	device.Device
	name, uuid string
}

// open is Open with the way to a GPU.
func (c Choice) open(gpu func(Choice) (openedGPU, error)) (*Device, error) {
	if c.name != "" && c.name != "cuda" {
		return c.processor(cpu.Kinds())
	}
	chosen := c
	if c.name == "" {
		chosen = Choice{name: "cuda", batch: defaultBatch}
	}
	d, err := chosen.checked(gpu)
	if err == nil {
		d.allowed = c.allowed(cpu.Kinds())
		return d, nil
	}
	if c.name != "" {
		return nil, err
	}
	d, _ = c.processor(cpu.Kinds()) // every machine has float32
	if canUseGPU {
		d.Why = err.Error()
	}
	return d, nil
}

// checked opens a GPU that passes the self-check. Where no precision was named and the matrix
// units are missing or fail, it does without them.
func (c Choice) checked(gpu func(Choice) (openedGPU, error)) (*Device, error) {
	if c.precision != "" {
		found, err := gpu(c)
		if err != nil {
			return nil, err
		}
		d := &Device{Device: found.Device, Choice: c, name: fmt.Sprintf("GPU %d, %s", c.gpu, found.name), uuid: found.uuid}
		return d, d.Check()
	}
	c.precision = defaultPrecision
	d, fast := c.checked(gpu)
	if fast == nil {
		return d, nil
	}
	c.precision = fallbackPrecision
	d, err := c.checked(gpu)
	switch {
	case err == nil:
		d.name += "; not in " + defaultPrecision + ": " + fast.Error()
		return d, nil
	case err.Error() == fast.Error():
		return nil, err
	}
	return nil, fmt.Errorf("%w; in %s: %w", fast, fallbackPrecision, err)
}
