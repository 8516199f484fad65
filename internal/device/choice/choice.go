// Package choice opens the device that a person chose with --device.
package choice

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// Choice is what --device says. The zero value is "auto".
type Choice struct {
	name      string // "", cpu, cpu-i16, a device type, or cuda
	gpus      string // their numbers, with commas; "": all
	remaining string // after a restart, the UUIDs of the GPUs that take their place
	restarts  int
	sharing   bool   // see Sharing
	batch     int    // examples of a micro-batch
	precision string // of products; "": the fastest that passes the self-check
}

// The values of a GPU that a choice does not name.
const (
	DefaultBatch     = 256
	defaultPrecision = "bf16"
	// fallbackPrecision needs no matrix units.
	fallbackPrecision = "f32-simt"
	// maxBatch is more than any GPU has room for.
	maxBatch = 4096
)

// Parse reads "auto", "cpu", "cpu-i16", a processor's kind such as "cpu-f32-4", "cuda", "cuda:1"
// or "cuda:0,1,batch=512,precision=f32". The text "" is "auto". Its errors are one clause that follows the text.
func Parse(text string) (Choice, error) {
	first, rest, options := strings.Cut(text, ",")
	name, ordinal, numbered := strings.Cut(first, ":")
	switch {
	case name == "" || name == "auto" || name == "cpu" || name == integers || processorKind.MatchString(name):
		if numbered || options || name == "" && text != "" {
			return Choice{}, fmt.Errorf("only cuda takes a number and options, for example cuda:0,batch=256,precision=bf16")
		}
		if name == "auto" {
			return Choice{}, nil
		}
		return Choice{name: name}, nil
	case name != "cuda":
		return Choice{}, fmt.Errorf("choose auto, cpu, cpu-i16, a device type such as cpu-f32-4, cuda for all GPUs, or some of them as in cuda:0,1")
	}
	c := Choice{name: "cuda", batch: DefaultBatch}
	var words, numbers []string
	if options {
		words = strings.Split(rest, ",")
	}
	if numbered {
		numbers = []string{ordinal}
		for len(words) > 0 && words[0] != "" && !unicode.IsLetter(rune(words[0][0])) {
			numbers, words = append(numbers, words[0]), words[1:]
		}
	}
	for i, number := range numbers {
		if n, err := strconv.Atoi(number); err != nil || strconv.Itoa(n) != number || n < 0 {
			return Choice{}, fmt.Errorf("%q is no GPU's number; they count from 0, as in cuda:0", number)
		}
		if slices.Contains(numbers[:i], number) {
			return Choice{}, fmt.Errorf("GPU %s is given twice", number)
		}
	}
	c.gpus = strings.Join(numbers, ",")
	seen := map[string]bool{}
	for _, option := range words {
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
	text := fmt.Sprintf("%s,batch=%d", strings.TrimSuffix("cuda:"+c.gpus, ":"), c.batch)
	if c.precision != "" {
		text += ",precision=" + c.precision
	}
	return text
}

// Sharing is the choice of a process that has little to compute, such as a coordinator: unless a GPU was asked for, it
// takes none that it would keep from a worker.
func (c Choice) Sharing() Choice {
	c.sharing = c.name == ""
	return c
}

// Device is one that is open, and stays so until the process ends.
type Device struct {
	device.Device
	// Choice is what another process opens the same device by.
	Choice Choice
	// Why says, after a choice of auto in a binary that could use a GPU, why it is the
	// processor.
	Why string
	// Idle says, for each chosen GPU that is left out, why.
	Idle    []string
	name    string // of the processor's kernels or the GPUs
	cards   []card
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

// Open opens what was chosen. "auto" is the GPUs, if this binary can use one that
// computes rightly, and else the processor in float32.
func (c Choice) Open() (*Device, error) { return c.open(machineGPUs("")) }

// open is Open with the way to the GPUs.
func (c Choice) open(machine gpus) (*Device, error) {
	if c.name != "" && c.name != "cuda" {
		return c.processor(cpu.Kinds())
	}
	chosen := c
	if c.name == "" {
		chosen.name, chosen.batch = "cuda", DefaultBatch
	}
	d, err := chosen.openCards(machine)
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
