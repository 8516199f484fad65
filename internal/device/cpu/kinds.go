package cpu

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
)

// arithmetic is what decides the bits of a kind of device.
type arithmetic struct {
	// kind's number grows whenever the bits of an op change. The earlier one stays, for the
	// runs that began on it.
	kind string
	// winogradGradients: summed lists take the gradients of 3x3 weights by transforms.
	winogradGradients bool
}

// float32Kinds are those of every machine, the newest first.
var float32Kinds = []arithmetic{
	{kind: "cpu-f32-3", winogradGradients: true},
	{kind: "cpu-f32-2"},
}

// offered lists the arithmetics of this machine.
func offered() []arithmetic { return float32Kinds }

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
