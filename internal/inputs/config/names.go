package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
)

// Names map a site's own names of classes, kinds, labels and values to their names in a joint run.
type Names []Name

// Name is an entry of Sites.Names.
type Name struct {
	// In is the list that holds Own: InClasses, InKinds, InLabels or InValues of a column. "" stands for all lists.
	In    string `yaml:"in,omitempty"`
	Own   string `yaml:"own"`
	Joint string `yaml:"joint"`
}

// The lists of a site's names. Labels are the columns, and the items of those that hold lists.
const (
	InClasses = "classes"
	InKinds   = "kinds"
	InLabels  = "labels"
)

// InValues names the list of a column's values.
func InValues(column string) string { return "values of " + column }

// Of returns what the joint run calls a name in one of the site's lists.
func (all Names) Of(in, own string) string {
	for _, list := range []string{in, ""} {
		if i := all.index(list, own); i >= 0 {
			return all[i].Joint
		}
	}
	return own
}

func (all Names) index(in, own string) int {
	return slices.IndexFunc(all, func(n Name) bool { return n.In == in && n.Own == own })
}

// A Renumbering maps a site's own indices of classes, kinds, attributes and values to their indices in the joint run.
type Renumbering struct {
	Classes, Kinds []int
	Attributes     []int
	Values         [][]int // by attribute
}

// Renumbering finds the site's classes, kinds, labels and values in its joint run. The error names one that is missing.
func (r *RunSpec) Renumbering() (n Renumbering, err error) {
	s := r.Sites
	if n.Classes, err = s.Names.indices(InClasses, "class", r.Data.ClassNames, s.Classes); err != nil {
		return n, err
	}
	if n.Kinds, err = s.Names.indices(InKinds, "category", r.Data.Annotations.Schema().Kinds, s.Kinds); err != nil {
		return n, err
	}
	joint := s.Attributes.Schema()
	for _, own := range r.Data.Attributes.Schema() {
		name := s.Names.Of(InLabels, own.Name)
		i := slices.IndexFunc(joint, func(a attributes.Attribute) bool { return a.Name == name })
		if i < 0 || slices.Contains(n.Attributes, i) {
			return n, fmt.Errorf("has no place for the label %q", own.Name)
		}
		values, err := s.Names.valueIndices(own, joint[i])
		if err != nil {
			return n, err
		}
		n.Attributes = append(n.Attributes, i)
		n.Values = append(n.Values, values)
	}
	return n, nil
}

// indices finds the names of one list among the joint ones.
func (all Names) indices(in, what string, own, joint []string) (found []int, _ error) {
	index := make(map[string]int, len(joint))
	for i, name := range joint {
		index[name] = i
	}
	for _, name := range own {
		i, ok := index[all.Of(in, name)]
		if !ok {
			return nil, fmt.Errorf("has no place for the %s %q", what, name)
		}
		found = append(found, i)
	}
	return found, nil
}

// valueIndices finds a label's values among the joint ones. The two values of a yes-or-no label match by position,
// however they are spelt, unless Names maps them.
func (all Names) valueIndices(own, joint attributes.Attribute) (found []int, _ error) {
	isYesNo := func(k attributes.Kind) bool { return k == attributes.Binary || k == attributes.Item }
	in := InValues(own.Name)
	if !isYesNo(joint.Kind) {
		return all.indices(in, "value", own.Values, joint.Values)
	}
	answers := attributes.Column{Kind: attributes.Binary, Values: joint.Values}
	for i, value := range own.Values {
		if !isYesNo(own.Kind) || all.index(in, value) >= 0 {
			i = int(answers.Level(all.Of(in, value)))
		}
		if i == attributes.Unknown {
			return nil, fmt.Errorf("has no place for the value %q of %q, which must be no or yes", value, own.Name)
		}
		found = append(found, i)
	}
	return found, nil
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
	for _, n := range s.Names {
		known := slices.Contains([]string{"", InClasses, InKinds, InLabels}, n.In) ||
			slices.ContainsFunc(r.Data.Attributes, func(a attributes.Column) bool { return n.In == InValues(a.Name) })
		c.require("sites.names", known, `has in: %q, which must be classes, kinds, labels, or "values of COLUMN"`, n.In)
	}
	err := s.Attributes.Check(s.Label)
	c.require("sites.attributes", err == nil, "cannot be used: %v", err)
	if c.first == nil {
		_, err := r.Renumbering()
		c.require("sites", err == nil, "%v: give it a joint name in sites.names", err)
	}
}
