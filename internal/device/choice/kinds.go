package choice

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A processor computes in several arithmetics, each a kind of device. A choice allows some of
// them: new work on one machine takes the first in float32, if there is one, because that gives
// the same bits everywhere; work that was begun, and a cluster's job, take their own.

// integers chooses the kinds that multiply frozen weights in int16.
const integers = "cpu-i16"

// processorKind matches those of all machines and versions. Stored files may name one in bfloat16, which is no longer offered.
var processorKind = regexp.MustCompile(`^cpu-(f32|i16|bf16(-[0-9a-z]+)*)-[1-9][0-9]*$`)

// earlierGPUKind matches those of earlier versions. The names of the first have none.
var earlierGPUKind = regexp.MustCompile(`^(cuda-sm\w+-(?:bf16|f32|f32-simt))(?:-v2)?-([0-9]+)$`)

// GPU reports whether a kind of device is a GPU's, and not a processor's.
func GPU(kind string) bool { return strings.HasPrefix(kind, "cuda-") }

// Float32 reports whether a kind is that of a processor which computes in float32 throughout.
func Float32(kind string) bool { return strings.HasPrefix(kind, "cpu-f32-") }

// Successor returns the device type that computes in the place of a stored or configured one: the
// same, or the present version of its arithmetic. Float32 takes the place of bfloat16 on processors.
func Successor(kind string) string {
	if slices.Contains([]string{"cpu-f32-1", "cpu-f32-2", "cpu-f32-3"}, kind) || strings.HasPrefix(kind, "cpu-bf16-") {
		return cpu.New().Kind()
	}
	return earlierGPUKind.ReplaceAllString(kind, "$1-v3-$2")
}

// Named returns what an adapter says of the device type that trained it: a processor's, or nothing.
func Named(kind string) string {
	if !processorKind.MatchString(kind) {
		return ""
	}
	return kind
}

// Drawing returns the device type on which d draws the images of an adapter that names one, or none.
// Float32 is no reason to leave a GPU.
func (d *Device) Drawing(named string) string {
	if isInt16(named) {
		return Successor(named)
	}
	return d.Kind()
}

func isInt16(kind string) bool { return strings.HasPrefix(kind, integers+"-") }

// Lanes is the micro-batch of a kind of device, which this machine need not have. Processors
// of any arithmetic are taken to have this one's.
func Lanes(kind string) (int, error) {
	processor := cpu.New()
	if processorKind.MatchString(kind) {
		return processor.Lanes(), nil
	}
	if n, err := strconv.Atoi(kind[strings.LastIndex(kind, "-")+1:]); err == nil && GPU(kind) && n >= 1 && n <= maxBatch {
		return n, nil
	}
	return 0, fmt.Errorf("%q is no device type that this version of dploda knows; it knows those of processors, such as %s, and of GPUs, such as cuda-sm90a-bf16-v3-256", kind, processor.Kind())
}

// allowed returns the offered processor types that the choice permits, the fastest first.
func (c Choice) allowed(offered []string) (kinds []string) {
	for _, family := range []string{integers, "cpu-f32"} {
		whole := c.name == family || c.name == "" || c.name == "cpu" && family == "cpu-f32"
		for _, kind := range offered {
			if strings.HasPrefix(kind, family+"-") && (whole || Successor(c.name) == kind) {
				kinds = append(kinds, kind)
			}
		}
	}
	return kinds
}

// processor opens a processor that offers these kinds.
func (c Choice) processor(offered []string) (*Device, error) {
	kinds := c.allowed(offered)
	if kinds == nil {
		return nil, fmt.Errorf("this processor does not compute as %s; choose one of %s", c.name, strings.Join(offered, ", "))
	}
	dev, err := cpu.OfKind(kinds[max(0, slices.IndexFunc(kinds, Float32))])
	if err != nil {
		return nil, err
	}
	if c.name == "" {
		c.name = "cpu" // another process is not to look for a GPU
	}
	return &Device{Device: dev, Choice: Choice{name: c.name}, name: kernel.Level(), allowed: kinds}, nil
}

// For is the device for work that belongs on a kind: the processor as that kind, where it has it
// and the choice allows it, and else d.
func (d *Device) For(kind string) *Device {
	kind = Successor(kind)
	if kind == d.Kind() || !slices.Contains(d.allowed, kind) {
		return d
	}
	other, _ := Choice{name: kind}.processor(d.allowed) // all that are allowed are offered
	return other
}
