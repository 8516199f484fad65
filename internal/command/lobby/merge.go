package lobby

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
)

// maxProposals bounds the proposals' bytes. NATS takes messages of 1 MiB unless it is told otherwise.
const maxProposals = 512 << 10

// These bound the work of merging: the classes of a joint run, and all names of one site.
const maxClasses, maxNames = 4096, 8192

// Merged is what the proposals come to.
type Merged struct {
	// Sites is the part of that section which is the same at all sites.
	Sites *config.Sites
	// Proposals are in the joint names, to which steps has led each of them.
	Proposals []Proposal
	steps     [][]config.Names
	// Score is nil unless the sites share it.
	Score *config.Score
}

// Merge joins the sites' names and labels. The host's proposal comes first. An error addresses the later site.
func Merge(t Terms, proposals []Proposal) (*Merged, error) {
	if b, _ := json.Marshal(proposals); len(b) > maxProposals {
		return nil, fmt.Errorf("the proposals have more than %d KiB of names: join classes", maxProposals>>10)
	}
	if len(proposals) > config.MaxSites {
		return nil, fmt.Errorf("a run has at most %d sites", config.MaxSites)
	}
	s := &config.Sites{Run: t.Run, Trusted: t.Trusted}
	for _, p := range proposals {
		if err := p.fits(proposals[0]); err != nil {
			return nil, fmt.Errorf("site %q %w", p.Name, err)
		}
		s.Roster = append(s.Roster, config.Site{Name: p.Name, Key: p.Key, Units: p.Units})
	}
	if err := errors.Join(checkClassColumns(proposals), checkLists(proposals)); err != nil {
		return nil, err
	}
	m := &Merged{Sites: s, Proposals: slices.Clone(proposals), steps: make([][]config.Names, len(proposals))}
	if err := m.unifyNames(); err != nil {
		return nil, err
	}
	if err := m.unifyValues(); err != nil {
		return nil, err
	}
	return m, gather(s, m.Proposals)
}

// gather fills in the section's classes, kinds and labels, from proposals in the joint names.
func gather(s *config.Sites, proposals []Proposal) (err error) {
	var classes, kinds [][]string
	for _, p := range proposals {
		classes = append(classes, p.Classes)
		kinds = append(kinds, p.Kinds)
	}
	s.Classes = union(classes...)
	s.Kinds = union(kinds...)
	if len(s.Classes) > maxClasses {
		return fmt.Errorf("the sites have more than %d classes together: join some", maxClasses)
	}
	if s.Attributes, err = mergeColumns(proposals); err != nil || s.Attributes == nil {
		return err
	}
	s.Label = proposals[0].Label
	if err := s.Attributes.Check(s.Label); err != nil {
		return fmt.Errorf("the labels of all sites do not go together: %w", err)
	}
	return nil
}

// apply renames each site's proposal.
func (m *Merged) apply(names []config.Names) {
	for site, p := range m.Proposals {
		m.Proposals[site] = p.renamed(names[site])
		m.steps[site] = append(m.steps[site], names[site])
	}
}

func (m *Merged) unify(v vocabulary) error {
	names, err := v.unify(m.Proposals)
	if err == nil {
		m.apply(names)
	}
	return err
}

// unifyNames gives classes, kinds and labels their joint names.
func (m *Merged) unifyNames() error {
	host := m.Proposals[0]
	fromHost := make([]config.Names, len(m.Proposals))
	for site, p := range m.Proposals {
		if p.Classless {
			fromHost[site] = config.Names{{In: config.InClasses, Own: p.Classes[0], Joint: host.Classes[0]}}
		} else if p.Attributes != nil { // checkClassColumns has passed them
			fromHost[site] = config.Names{{In: config.InLabels, Own: p.Label, Joint: host.Label}}
		}
	}
	m.apply(fromHost)

	classes := vocabulary{in: config.InClasses, what: "the classes", overlaps: true}
	kinds := vocabulary{in: config.InKinds, what: "the categories of regions", overlaps: true,
		advice: "; --kind NAME=VALUE names a value of its masks"}
	labels := vocabulary{in: config.InLabels, what: "the labels"}
	for _, p := range m.Proposals {
		classes.names = append(classes.names, p.Classes)
		kinds.names = append(kinds.names, p.Kinds)
		p.Label = ""
		labels.names = append(labels.names, p.labels())
		for _, c := range p.Attributes {
			if c.Kind == attributes.Items {
				labels.headings = append(labels.headings, c.Name)
			}
		}
	}
	return errors.Join(m.unify(classes), m.unify(kinds), m.unify(labels))
}

// unifyValues gives the values of each category their joint names.
func (m *Merged) unifyValues() error {
	var doubts []error
	for _, l := range labelsOf(m.Proposals) {
		joint, err := l.merge(m.Proposals)
		if err == nil && joint.Kind == attributes.Category {
			v := vocabulary{in: config.InValues(l.name), what: fmt.Sprintf("the values of %q", l.name)}
			v.names = make([][]string, len(m.Proposals))
			for i, site := range l.sites {
				v.names[site] = l.columns[i].Values
			}
			err = m.unify(v)
		}
		doubts = append(doubts, err)
	}
	return errors.Join(doubts...)
}

// wellFormed reports whether a program of ours may have made the proposal.
func (p Proposal) wellFormed() bool {
	_, err := sites.ParsePublicKey(p.Key)
	odd := func(c attributes.Column) bool {
		kinds := []attributes.Kind{attributes.Category, attributes.Binary, attributes.Binned, attributes.Items}
		return !slices.Contains(kinds, c.Kind)
	}
	return err == nil && config.ValidName(p.Name) && p.Units >= 1 && len(p.Classes) > 0 &&
		len(p.Attributes.Schema()) <= attributes.MaxLabels && !slices.ContainsFunc(p.Attributes, odd)
}

func (p Proposal) fits(host Proposal) error {
	regions := func(p Proposal) string {
		if len(p.Kinds) == 0 {
			return "no regions"
		}
		return map[bool]string{false: "masks", true: "boxes"}[p.Boxes]
	}
	units := map[bool]string{false: "protects single images", true: "groups its images into units"}
	switch {
	case !p.wellFormed():
		return errors.New("has sent a malformed proposal")
	case len(p.Names()) > maxNames:
		return fmt.Errorf("has more than %d names of classes, categories, labels and values: join some", maxNames)
	case strings.ContainsFunc(strings.Join(p.Names(), ""), unicode.IsControl):
		return errors.New("has a name with a control character: rename it, or use --map")
	case len(union(p.labels())) != len(p.labels()):
		return errors.New("maps two of its labels to one name: leave one of them out")
	case p.Grouped != host.Grouped:
		return fmt.Errorf("%s, and the host %s: all need the same unit of privacy, so give a unit flag at both or at neither",
			units[p.Grouped], units[host.Grouped])
	case regions(p) != regions(host):
		return fmt.Errorf("has %s, and the host %s: bring them in line with --annotations or --boxes",
			regions(p), regions(host))
	case (len(p.Attributes) > 0) != (len(host.Attributes) > 0):
		return fmt.Errorf("has the labels %q, and the host %q, but both must have several or neither: choose them with "+
			"--label, and declare those that have one value at a site with --values COLUMN=A,B", p.labels(), host.labels())
	case p.Classless != host.Classless:
		return errors.New("and the host must both have classes, or neither: the first --label gives them, " +
			"unless it is a list or something is declared of it")
	}
	return nil
}

// Colour reports whether the images of any site are in colour.
func (m *Merged) Colour() bool {
	return slices.ContainsFunc(m.Proposals, func(p Proposal) bool { return p.Colour })
}

// Differences says what some sites lack or do otherwise, for their owners to look at.
func (m *Merged) Differences() (notes []string) {
	for _, p := range m.Proposals {
		if lacks := p.lacks(m.Sites); lacks != nil {
			notes = append(notes, fmt.Sprintf("site %s lacks %s", p.Name, strings.Join(lacks, ", ")))
		}
	}
	if notes != nil {
		notes = append(notes, "if two of these names mean the same, 'dploda sites rename' joins them")
	}
	owners := map[string][]string{}
	for _, p := range m.Proposals {
		for _, class := range p.Classes {
			owners[class] = append(owners[class], p.Name)
		}
	}
	for _, class := range m.Sites.Classes {
		if len(owners[class]) == 1 {
			notes = append(notes, fmt.Sprintf(
				"only site %s has the class %q, so a classifier may learn that site's scanner in its place",
				owners[class][0], class))
		}
	}
	for _, p := range m.Proposals {
		if host := m.Proposals[0]; p.Window != host.Window {
			notes = append(notes, fmt.Sprintf("site %s has the window %q, and the host %q", p.Name, p.Window, host.Window))
		}
		if !p.Colour && m.Colour() {
			notes = append(notes, fmt.Sprintf("site %s has grey images, and the run is in colour for the others", p.Name))
		}
	}
	return notes
}

// lacks describes the names of the joint run that the proposal does not have.
func (p Proposal) lacks(s *config.Sites) (parts []string) {
	add := func(what string, joint, own []string) {
		missing := slices.DeleteFunc(slices.Clone(joint), func(name string) bool { return slices.Contains(own, name) })
		if len(missing) > 0 {
			parts = append(parts, fmt.Sprintf("the %s %q", what, missing))
		}
	}
	add("classes", s.Classes, p.Classes)
	add("categories", s.Kinds, p.Kinds)
	var labels []string
	for _, a := range s.Attributes.Schema() {
		labels = append(labels, a.Name)
		i := slices.IndexFunc(p.Attributes, func(c attributes.Column) bool { return c.Name == a.Name })
		if i >= 0 && a.Kind == attributes.Category {
			add(config.InValues(a.Name), a.Values, p.Attributes[i].Values)
		}
	}
	add("labels", labels, p.labels())
	return parts
}
