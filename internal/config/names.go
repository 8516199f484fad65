package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/regions"
)

// Names are those that a joint run has in the place of a site's own.
type Names []Name

// Name is an entry of Sites.Names.
type Name struct {
	Own   string `yaml:"own"`
	Joint string `yaml:"joint"`
}

// Of returns what the joint run calls a class, a kind, a label or a value.
func (all Names) Of(own string) string {
	if i := slices.IndexFunc(all, func(n Name) bool { return n.Own == own }); i >= 0 {
		return all[i].Joint
	}
	return own
}

// A Renumbering takes a site's own indices to those of the joint run.
type Renumbering struct {
	Classes, Kinds []int
	Attributes     []int
	Values         [][]int // by attribute
}

// Renumbering is that of a joint run. The error names what the joint run lacks.
func (r *RunSpec) Renumbering() (n Renumbering, err error) {
	s := r.Sites
	indices := func(what string, own, joint []string) (found []int) {
		index := make(map[string]int, len(joint))
		for i, name := range joint {
			index[name] = i
		}
		for _, name := range own {
			i, ok := index[s.Names.Of(name)]
			if found = append(found, i); !ok && err == nil {
				err = fmt.Errorf("has no place for the %s %q", what, name)
			}
		}
		return found
	}
	n.Classes, n.Kinds = indices("class", r.Data.ClassNames, s.Classes), indices("category", r.Data.Annotations.Schema().Kinds, s.Kinds)
	joint := s.Attributes.Schema()
	for _, own := range r.Data.Attributes.Schema() {
		i := slices.IndexFunc(joint, func(a attributes.Attribute) bool { return a.Name == s.Names.Of(own.Name) && a.Kind == own.Kind })
		if i < 0 {
			return n, fmt.Errorf("has no place for the label %q", own.Name)
		}
		values := []int{0, 1} // no and yes, however they are spelt
		if own.Kind == attributes.Category || own.Kind == attributes.Binned {
			values = indices("value", own.Values, joint[i].Values)
		}
		n.Attributes, n.Values = append(n.Attributes, i), append(n.Values, values)
	}
	return n, err
}

func (r *RunSpec) checkNames(c *checker) {
	s := r.Sites
	for _, list := range []struct {
		key   string
		names []string
		most  int
	}{{"sites.classes", s.Classes, maxClasses}, {"sites.kinds", s.Kinds, regions.MaxKinds}} {
		c.require(list.key, len(list.names) <= list.most, "holds %d names; at most %d are possible", len(list.names), list.most)
		sorted := slices.Sorted(slices.Values(list.names))
		c.require(list.key, len(slices.Compact(sorted)) == len(list.names), "holds a name twice")
		c.require(list.key, !slices.ContainsFunc(list.names, func(name string) bool { return strings.TrimSpace(name) == "" }), "holds an empty name")
	}
	c.require("sites.kinds", (len(s.Kinds) > 0) == (r.Data.Annotations != nil), "must be there if and only if data.annotations is")
	c.require("sites.attributes", (len(s.Attributes) > 0) == (len(r.Data.Attributes) > 0), "must be there if and only if data.attributes is")
	err := s.Attributes.Check(s.Label)
	c.require("sites.attributes", err == nil, "cannot be used: %v", err)
	if c.first == nil {
		_, err := r.Renumbering()
		c.require("sites", err == nil, "%v: give it a joint name in sites.names", err)
	}
}
