package lobby

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
)

// A Proposal is all that a site tells the others of its images: what a config declares public.
type Proposal struct {
	Name, Key string
	Units     int // nominal, without those that the site holds out
	Size      int // nominal, with those
	Grouped   bool
	// TestImages says that the site's score reads its test images, and OwnScore that it wants no score of all sites.
	TestImages, OwnScore bool
	Classes              []string
	// Classless says that the one class is no label: there are only regions or attributes.
	Classless  bool
	Label      string // the column of the classes; "" without one
	Attributes attributes.Columns
	Kinds      []string
	// Apart are the names that the owner has declared to differ from those of other sites that are not spelt the same.
	Apart  []string
	Boxes  bool
	Colour bool
	Window string
}

// Terms are what the host decides before it knows the other sites.
type Terms struct {
	Run            string
	Sites, Trusted int
	Epsilon        float64
	Method         string
	// Base is "" for one in a folder, of which each site must name its copy. OwnEncoder says the same of the encoder.
	Base       string
	OwnEncoder bool
	// Grey says that the host has declared the images grey. Otherwise they are in colour if those of any site are.
	Grey bool
	Box  [2]int
	Host Proposal
}

// ID returns Run as bytes.
func (t Terms) ID() [16]byte { return (&config.Sites{Run: t.Run}).ID() }

// Describe returns the proposal of a site with this config, in the site's own names.
func Describe(own *config.RunSpec) Proposal {
	d, regions := own.Data, own.Data.Annotations.Schema()
	p := Proposal{
		Units: own.Nominal(), Size: d.NominalSize, TestImages: own.ScoresTestImages(),
		Grouped: d.Grouped(), Classes: d.ClassNames, Label: d.Table.Label,
		Classless: len(d.Attributes) > 0 && d.Table.Label == "",
		Kinds:     regions.Kinds, Boxes: regions.Boxes, Window: string(d.Transform.Window),
	}
	for _, c := range d.Attributes {
		p.Attributes = append(p.Attributes, attributes.Column{
			Name: c.Name, Kind: c.Kind, Values: c.Values, Bins: c.Bins, Separator: c.Separator, None: c.None,
		})
	}
	return p
}

// A list holds names among which one spelling has one meaning.
type list struct {
	in     string // as config.Name has it
	column string // if these are its values
	names  []string
}

// lists returns the proposal's classes, kinds, labels, and the values of each label.
func (p Proposal) lists() []list {
	all := []list{
		{in: config.InClasses, names: p.Classes},
		{in: config.InKinds, names: p.Kinds},
		{in: config.InLabels, names: p.labels()},
	}
	for _, c := range p.Attributes {
		if c.Kind != attributes.Items {
			all = append(all, list{config.InValues(c.Name), c.Name, c.Levels()})
		}
	}
	return all
}

// labels returns the names of all columns, and of the items of lists.
func (p Proposal) labels() (names []string) {
	if p.Label != "" {
		names = []string{p.Label}
	}
	for _, c := range p.Attributes {
		names = append(names, c.Name)
		if c.Kind == attributes.Items {
			names = append(names, c.Values...)
		}
	}
	return names
}

// Names returns all that the proposal names.
func (p Proposal) Names() (all []string) {
	for _, l := range p.lists() {
		all = append(all, l.names...)
	}
	return all
}

// renamed returns the proposal in other names. A label of yes and no, or of bins, becomes a category if a value is
// renamed, since its values then count by their names.
func (p Proposal) renamed(names config.Names) Proposal {
	rename := func(in string, own []string) []string {
		var joint []string
		for _, name := range own {
			joint = append(joint, names.Of(in, name))
		}
		return union(joint)
	}
	p.Classes = rename(config.InClasses, p.Classes)
	p.Kinds = rename(config.InKinds, p.Kinds)
	p.Label = names.Of(config.InLabels, p.Label)
	p.Attributes = slices.Clone(p.Attributes)
	for i, c := range p.Attributes {
		if c.Kind == attributes.Items {
			c.Values = rename(config.InLabels, c.Values)
		} else if values := rename(config.InValues(c.Name), c.Levels()); !slices.Equal(values, c.Levels()) {
			c = attributes.Column{Name: c.Name, Kind: attributes.Category, Values: values}
		}
		c.Name = names.Of(config.InLabels, c.Name)
		p.Attributes[i] = c
	}
	return p
}

// chain returns one renaming of the proposal that does what several do in turn.
func (p Proposal) chain(steps ...config.Names) (names config.Names) {
	for _, l := range p.lists() {
		for _, own := range l.names {
			joint, in, column := own, l.in, l.column
			for _, step := range steps {
				joint = step.Of(in, joint)
				if column != "" {
					column = step.Of(config.InLabels, column)
					in = config.InValues(column)
				}
			}
			if joint != own {
				names = append(names, config.Name{In: l.in, Own: own, Joint: joint})
			}
		}
	}
	return names
}

// union returns the names of some lists once each, in the order in which they first occur.
func union(lists ...[]string) (all []string) {
	seen := map[string]bool{}
	for _, name := range slices.Concat(lists...) {
		if !seen[name] {
			seen[name] = true
			all = append(all, name)
		}
	}
	return all
}
