package cpu

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// arithmetic is what decides the bits of a device type.
type arithmetic struct {
	// kind names the device type. Its number grows whenever the bits of an op change.
	kind string
	// int16 makes frozen convolutions by Winograd's transforms multiply in 16-bit integers.
	int16 bool
	// bf16 takes the products that it makes faster; nil if all are in float32.
	bf16 *kernel.Multiplier
}

var (
	float32Kind = arithmetic{kind: "cpu-f32-4"}
	int16Kind   = arithmetic{kind: "cpu-i16-1", int16: true}
)

// bfloat16Kind returns the arithmetic of a multiplier. Processors that round in a way of their own
// have device types of their own.
func bfloat16Kind(m kernel.Multiplier) arithmetic {
	name := "cpu-bf16-"
	if m.Tiles {
		name += "amx-"
	}
	if m.Fingerprint != "" {
		name += m.Fingerprint + "-"
	}
	return arithmetic{kind: name + "2", bf16: &m}
}

// emulationVariable, set to emulated, offers cpu-bf16-2 without the processor's instructions.
const emulationVariable = "DPLODA_CPU_BF16"

// CheckEnvironment reports a value of DPLODA_CPU or DPLODA_CPU_BF16 that cannot be honoured.
// Compile refuses it too: no program computes on what was not asked for.
func CheckEnvironment() error {
	if v := os.Getenv(emulationVariable); v != "" && v != "emulated" {
		return fmt.Errorf("%s is %q: set it to emulated, or leave it out", emulationVariable, v)
	}
	return kernel.CheckEnvironment()
}

// offered lists the arithmetics of this machine: that of float32, then those of bfloat16,
// the fastest first, then that of int16.
func offered() []arithmetic {
	multipliers := kernel.Multipliers()
	if os.Getenv(emulationVariable) != "" {
		multipliers = []kernel.Multiplier{kernel.Emulation()}
	}
	kinds := []arithmetic{float32Kind}
	for _, m := range multipliers {
		kinds = append(kinds, bfloat16Kind(m))
	}
	if kernel.HasInt16() {
		kinds = append(kinds, int16Kind)
	}
	return kinds
}

// Kinds lists what [OfKind] takes on this machine, the kind of [New] first.
func Kinds() (kinds []string) {
	for _, a := range offered() {
		kinds = append(kinds, a.kind)
	}
	return kinds
}

// OfKind returns the processor as a device of one of its [Kinds].
func OfKind(kind string) (device.Device, error) {
	i := slices.Index(Kinds(), kind)
	if i < 0 {
		return nil, fmt.Errorf("this processor does not compute as %s, only as %s", kind, strings.Join(Kinds(), " or "))
	}
	return processor{offered()[i]}, nil
}
