package cpu

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// arithmetic is what decides the bits of a kind of device.
type arithmetic struct {
	// kind's number grows whenever the bits of an op change. The earlier one stays, for the
	// runs that began on it.
	kind string
	// winogradGradients: summed lists take the gradients of 3x3 weights by transforms.
	winogradGradients bool
	// rewrites: lists are changed to take fewer operations, see rewriting.
	rewrites bool
	// base2: softmax, and the SiLU of a group norm, take powers of two.
	base2 bool
	// int16: frozen convolutions by Winograd's transforms multiply in 16-bit integers.
	int16 bool
	// bf16 takes the products that it makes faster; nil if all are in float32.
	bf16 *kernel.Multiplier
}

// float32Kinds are those of every machine, the newest first.
var float32Kinds = []arithmetic{
	{kind: "cpu-f32-4", winogradGradients: true, rewrites: true, base2: true},
	{kind: "cpu-f32-3", winogradGradients: true},
	{kind: "cpu-f32-2"},
}

// int16Kind is cpu-f32-4 but for its integers.
var int16Kind = arithmetic{kind: "cpu-i16-1", winogradGradients: true, rewrites: true, base2: true, int16: true}

// bfloat16Kinds are the arithmetics of a multiplier, the newest first. Processors that round in a
// way of their own have kinds of their own.
func bfloat16Kinds(m kernel.Multiplier) (newest, earlier arithmetic) {
	name := "cpu-bf16-"
	if m.Tiles {
		name += "amx-"
	}
	if m.Fingerprint != "" {
		name += m.Fingerprint + "-"
	}
	return arithmetic{kind: name + "2", winogradGradients: true, rewrites: true, base2: true, bf16: &m},
		arithmetic{kind: name + "1", winogradGradients: true, bf16: &m}
}

// emulationVariable, set to emulated, offers cpu-bf16-2 and cpu-bf16-1 without the processor's instructions.
const emulationVariable = "DPLODA_CPU_BF16"

// CheckEnvironment reports a value of DPLODA_CPU or DPLODA_CPU_BF16 that cannot be honoured.
// Compile refuses it too: no program computes on what was not asked for.
func CheckEnvironment() error {
	if v := os.Getenv(emulationVariable); v != "" && v != "emulated" {
		return fmt.Errorf("%s is %q: set it to emulated, or leave it out", emulationVariable, v)
	}
	return kernel.CheckEnvironment()
}

// offered lists the arithmetics of this machine: those of float32, then those of bfloat16,
// the fastest first, then that of int16.
func offered() []arithmetic {
	multipliers := kernel.Multipliers()
	if os.Getenv(emulationVariable) != "" {
		multipliers = []kernel.Multiplier{kernel.Emulation()}
	}
	kinds := slices.Clone(float32Kinds)
	for _, m := range multipliers {
		newest, earlier := bfloat16Kinds(m)
		kinds = append(kinds, newest, earlier)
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
