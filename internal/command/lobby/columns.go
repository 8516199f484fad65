package lobby

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
)

// genericColumns say nothing of what their classes mean.
var genericColumns = []string{"", "label", "labels", "class", "classes", "classname", "category", "target", "y"}

// checkClassColumns refuses sites that take their classes from different columns.
func checkClassColumns(proposals []Proposal) error {
	isGeneric := func(p Proposal) bool { return slices.Contains(genericColumns, spell(p.Label).words) }
	for i, p := range proposals {
		for _, q := range proposals[:i] {
			switch {
			case Alike(p.Label, q.Label):
			case p.HasAttribute(q.Label) || q.HasAttribute(p.Label):
				return fmt.Errorf("site %s takes its classes from the column %q, and site %s from %q: the first --label "+
					"gives the classes, so name the same column first at all sites", p.Name, p.Label, q.Name, q.Label)
			case !isGeneric(p) && !isGeneric(q):
				return fmt.Errorf("site %s takes its classes from the column %q, and site %s from %q: at %[1]s, give "+
					"--map %[5]s if they mean the same, and else name another column first with --label",
					p.Name, p.Label, q.Name, q.Label, quoteMapping(p.Label, q.Label))
			}
		}
	}
	return nil
}

// HasAttribute reports whether a column of this name, however it is spelt, gives a label beside the class.
func (p Proposal) HasAttribute(name string) bool {
	return slices.ContainsFunc(p.Attributes, func(c attributes.Column) bool { return Alike(c.Name, name) })
}

// checkLists refuses a column that holds lists at one site and single values at another.
func checkLists(proposals []Proposal) error {
	for _, p := range proposals {
		for _, c := range p.Attributes {
			single := func(d attributes.Column) bool { return d.Kind != attributes.Items && Alike(d.Name, c.Name) }
			i := slices.IndexFunc(proposals, func(q Proposal) bool { return slices.ContainsFunc(q.Attributes, single) })
			if c.Kind == attributes.Items && i >= 0 && proposals[i].Name != p.Name {
				return fmt.Errorf("the column %q holds lists at site %s, and single values at site %s: declare it a list "+
					"there too, with --separator %s", c.Name, p.Name, proposals[i].Name, quoteMapping(c.Name, c.Separator))
			}
		}
	}
	return nil
}

// A label is one attribute at the sites that have it. An item of a list is a column of the kind Item.
type label struct {
	name    string
	sites   []int
	columns []attributes.Column
}

// labelsOf gathers the sites' attributes by their names.
func labelsOf(proposals []Proposal) (all []label) {
	add := func(site int, c attributes.Column) {
		i := slices.IndexFunc(all, func(l label) bool { return l.name == c.Name })
		if i < 0 {
			i = len(all)
			all = append(all, label{name: c.Name})
		}
		all[i].sites = append(all[i].sites, site)
		all[i].columns = append(all[i].columns, c)
	}
	for site, p := range proposals {
		for _, c := range p.Attributes {
			if c.Kind != attributes.Items {
				add(site, c)
				continue
			}
			for _, item := range c.Values {
				add(site, attributes.Column{Name: item, Kind: attributes.Item})
			}
		}
	}
	return all
}

func (l label) index(kind attributes.Kind) int {
	return slices.IndexFunc(l.columns, func(c attributes.Column) bool { return c.Kind == kind })
}

// holdsOtherThan returns a test for a column with a value that the joint column lacks.
func holdsOtherThan(joint attributes.Column) func(attributes.Column) bool {
	return func(c attributes.Column) bool {
		if joint.Kind == attributes.Binary && (c.Kind == attributes.Binary || c.Kind == attributes.Item) {
			return false
		}
		return c.Kind == attributes.Item ||
			slices.ContainsFunc(c.Levels(), func(value string) bool { return joint.Level(value) == attributes.Unknown })
	}
}

// merge returns the label as one column: of yes and no if all sites have only these, of bins if one site has bins, and
// else a category with the values of all.
func (l label) merge(proposals []Proposal) (attributes.Column, error) {
	site := func(i int) string { return proposals[l.sites[i]].Name }
	joint := attributes.Column{Name: l.name, Kind: attributes.Binary, Values: []string{"no", "yes"}}
	other := slices.IndexFunc(l.columns, holdsOtherThan(joint))
	if other < 0 {
		if i := l.index(attributes.Binary); i >= 0 {
			joint.Values = l.columns[i].Values
		}
		return joint, nil
	}
	if i := l.index(attributes.Item); i >= 0 {
		return joint, fmt.Errorf("the label %q is an item of a list at site %s, and has the values %q at site %s: "+
			"--map each of these to yes or no", l.name, site(i), l.columns[other].Levels(), site(other))
	}
	if i := l.index(attributes.Binned); i >= 0 {
		joint = l.columns[i]
		other = slices.IndexFunc(l.columns, holdsOtherThan(joint))
		if other >= 0 {
			return joint, fmt.Errorf("the label %q has the bins %q at site %s, and %q at site %s: give the same --bins, "+
				"or --map the one to the other", l.name, joint.Levels(), site(i), l.columns[other].Levels(), site(other))
		}
		return joint, nil
	}
	joint = attributes.Column{Name: l.name, Kind: attributes.Category}
	for _, c := range l.columns {
		joint.Values = union(joint.Values, c.Values)
	}
	return joint, nil
}

// mergeColumns returns the columns of all sites. A label is an item of a list if it is so at the first site that has it.
func mergeColumns(proposals []Proposal) (all attributes.Columns, _ error) {
	for _, l := range labelsOf(proposals) {
		joint, err := l.merge(proposals)
		if err != nil {
			return nil, err
		}
		if l.columns[0].Kind == attributes.Item {
			all = addItem(all, proposals[l.sites[0]].Attributes, l.name)
		} else {
			all = append(all, joint)
		}
	}
	return all, nil
}

// addItem puts an item of a site's list into the joint list that has the same name or shares an item with it.
func addItem(all, own attributes.Columns, item string) attributes.Columns {
	holds := func(c attributes.Column, item string) bool {
		return c.Kind == attributes.Items && slices.Contains(c.Values, item)
	}
	list := own[slices.IndexFunc(own, func(c attributes.Column) bool { return holds(c, item) })]
	i := slices.IndexFunc(all, func(c attributes.Column) bool {
		return c.Kind == attributes.Items && c.Name == list.Name ||
			slices.ContainsFunc(list.Values, func(other string) bool { return holds(c, other) })
	})
	if i < 0 {
		list.Values = []string{item}
		return append(all, list)
	}
	all[i].Values = append(all[i].Values, item)
	return all
}
