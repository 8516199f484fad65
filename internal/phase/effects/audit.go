package effects

import (
	"errors"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase"
)

// Audited adds a variant to a method, in which the canaries have attributes. labels is the method that counts these, and
// instance adds the phase that estimates their effects.
func Audited(m, labels phase.Method, name string, instance func(*phase.Run, int) error) phase.Method {
	m.Variants = append(slices.Clip(m.Variants), phase.Method{Attack: phase.Attack{Name: name + "-effects", Design: phase.EveryStage}, Audit: func(r *phase.Run, steps int) error {
		r.Classes = r.Classes[:3]
		for j := range 4 {
			r.Attributes = append(r.Attributes, attributes.Attribute{Name: strconv.Itoa(j), Kind: attributes.Binary, Values: []string{"0", "1"}})
		}
		return errors.Join(r.Add(labels), instance(r, steps))
	}})
	return m
}
