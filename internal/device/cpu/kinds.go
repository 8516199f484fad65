package cpu

import (
	"fmt"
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
}

var (
	float32Kind = arithmetic{kind: "cpu-f32-4"}
	int16Kind   = arithmetic{kind: "cpu-i16-1", int16: true}
)

// CheckEnvironment reports a value of DPLODA_CPU that cannot be honoured.
// Compile refuses it too: no program computes on what was not asked for.
func CheckEnvironment() error { return kernel.CheckEnvironment() }

// offered lists the arithmetics of this machine, that of float32 first.
func offered() []arithmetic {
	if kernel.HasInt16() {
		return []arithmetic{float32Kind, int16Kind}
	}
	return []arithmetic{float32Kind}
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
