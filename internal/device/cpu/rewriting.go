package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// A rewriting is the list that a kind of device runs for its caller's: one that computes the same
// outputs and gradients, up to rounding, by fewer multiply-adds and passes over memory. What it
// becomes depends on the list and the kind alone, for it decides about bits.
type rewriting struct {
	device.OpList
	params    []device.Param // the caller's, then those of joined layers
	gradients int            // coordinates of the trainable ones
	joined    []joinedLayer
	parts     map[device.Value]part
}

// newRewriting returns a rewriting that has changed nothing yet.
func newRewriting(l *device.OpList) *rewriting {
	r := &rewriting{
		OpList: *l, params: slices.Clone(l.Params()), gradients: l.Trainable(), parts: map[device.Value]part{},
	}
	r.Ops, r.Shapes = slices.Clone(l.Ops), slices.Clone(l.Shapes)
	return r
}

func rewrite(l *device.OpList, a arithmetic) *rewriting {
	r := newRewriting(l)
	r.joinProjections()
	r.tileConvolutions()
	r.tileGradients()
	r.absorbSums()
	r.findParts()
	r.keepScores()
	if !a.int16 {
		r.fuseCovariances()
	}
	r.joinTokenwise()
	return r
}

// replace puts some ops, or none, in the place of one. The caller's ops are never changed.
func (r *rewriting) replace(old device.Op, ops ...device.Op) {
	i := slices.Index(r.Ops, old)
	r.Ops = slices.Replace(r.Ops, i, i+1, ops...)
}

// opsOf lists the ops of one type.
func opsOf[T device.Op](ops []device.Op) (found []T) {
	for _, op := range ops {
		if o, ok := op.(T); ok {
			found = append(found, o)
		}
	}
	return found
}

func reads(op device.Op, v device.Value) bool  { return slices.Contains(op.Reads(), v) }
func writes(op device.Op, v device.Value) bool { return slices.Contains(op.Writes(), v) }

// users lists the ops that read or write each value, in their order.
func users(ops []device.Op) map[device.Value][]device.Op {
	all := map[device.Value][]device.Op{}
	for _, op := range ops {
		for _, v := range append(op.Reads(), op.Writes()...) {
			if v != device.NoValue && !slices.Contains(all[v], op) {
				all[v] = append(all[v], op)
			}
		}
	}
	return all
}
