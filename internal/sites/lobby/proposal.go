package lobby

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/sites"
)

// A Proposal is all that a site tells the others of its images: what a config declares public.
// Its names are those of the joint run.
type Proposal struct {
	Name, Key string
	Units     int // nominal, without those that the site holds out
	Grouped   bool
	Classes   []string
	// Classless says that the one class is no label: there are only regions or attributes.
	Classless  bool
	Label      string
	Attributes attributes.Columns
	Kinds      []string
	Boxes      bool
	Window     string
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
	Channels   int
	Box        [2]int
	Fill       bool
	Host       Proposal
}

// Propose describes a site that has this config for a run of its own.
func Propose(name string, key sites.PublicKey, own *config.RunSpec, classless bool, names config.Names) Proposal {
	rename := func(own []string) (joint []string) {
		for _, name := range own {
			joint = union(joint, names.Of(name))
		}
		return joint
	}
	d, regions := own.Data, own.Data.Annotations.Schema()
	p := Proposal{
		Name: name, Key: key.String(), Units: own.Nominal(), Grouped: d.Grouped(), Classes: rename(d.ClassNames), Classless: classless,
		Kinds: rename(regions.Kinds), Boxes: regions.Boxes, Window: string(d.Transform.Window),
	}
	for _, c := range d.Attributes {
		p.Label = names.Of(d.Table.Label)
		joint := attributes.Column{Name: names.Of(c.Name), Kind: c.Kind, Values: rename(c.Values), Bins: c.Bins, Separator: c.Separator, None: c.None}
		if c.Kind == attributes.Binary { // whose values count by their places
			joint.Values = c.Values
		}
		p.Attributes = append(p.Attributes, joint)
	}
	return p
}

func union(all []string, more ...string) []string {
	for _, name := range more {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// Names are all that a site could call otherwise.
func (p Proposal) Names() []string {
	all := slices.Concat(p.Classes, p.Kinds)
	for _, c := range p.Attributes {
		if all = append(all, c.Name); c.Kind != attributes.Binary {
			all = append(all, c.Values...)
		}
	}
	return all
}

// GuessNames returns the host's names that differ from a guest's only in case, spaces, underscores and
// a number in front, as "01_TUMOR" does from "tumor".
func GuessNames(guest, host Proposal) (names config.Names) {
	if guest.Classless && host.Classless && len(guest.Classes) == 1 && len(host.Classes) == 1 && guest.Classes[0] != host.Classes[0] {
		names = config.Names{{Own: guest.Classes[0], Joint: host.Classes[0]}}
	}
	own, theirs := union(nil, guest.Names()...), union(nil, host.Names()...)
	alike := func(among []string, name string) []string {
		return slices.DeleteFunc(slices.Clone(among), func(other string) bool { return !spelledAlike(other, name) })
	}
	for _, name := range own {
		if found := alike(theirs, name); len(found) == 1 && found[0] != name && len(alike(own, name)) == 1 && names.Of(name) == name {
			names = append(names, config.Name{Own: name, Joint: found[0]})
		}
	}
	return names
}

func spelledAlike(a, b string) bool {
	split := func(name string) (number string, words []string) {
		if digits, rest, _ := strings.Cut(name, "_"); digits != "" && rest != "" && strings.Trim(digits, "0123456789") == "" {
			number, name = "0"+strings.TrimLeft(digits, "0"), rest
		}
		return number, strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return c == '_' || unicode.IsSpace(c) })
	}
	m, first := split(a)
	n, second := split(b)
	return slices.Equal(first, second) && (m == n || m == "" || n == "")
}

// maxProposals bounds the proposals' bytes. NATS takes messages of 1 MiB unless it is told otherwise.
const maxProposals = 512 << 10

// These bound the work of merging: the classes of a joint run, and all names of one site.
const maxClasses, maxNames = 4096, 8192

// Merge returns the part of the section sites that is the same at all. The host's proposal comes first.
func Merge(t Terms, proposals []Proposal) (*config.Sites, error) {
	if b, _ := json.Marshal(proposals); len(b) > maxProposals {
		return nil, fmt.Errorf("the proposals have more than %d KiB of names: join classes", maxProposals>>10)
	}
	s := &config.Sites{Run: t.Run, Trusted: t.Trusted, Label: t.Host.Label}
	for _, p := range proposals {
		err := p.fits(t.Host)
		if err == nil {
			s.Attributes, err = mergeColumns(s.Attributes, p.Attributes)
		}
		if err != nil {
			return nil, fmt.Errorf("site %q %w", p.Name, err)
		}
		s.Roster = append(s.Roster, config.Site{Name: p.Name, Key: p.Key, Units: p.Units})
		if s.Classes, s.Kinds = union(s.Classes, p.Classes...), union(s.Kinds, p.Kinds...); len(s.Classes) > maxClasses {
			return nil, fmt.Errorf("the sites have more than %d classes together: join some", maxClasses)
		}
	}
	return s, nil
}

func (p Proposal) fits(host Proposal) error {
	regions := func(p Proposal) string {
		if len(p.Kinds) == 0 {
			return "no regions"
		}
		return map[bool]string{false: "masks", true: "boxes"}[p.Boxes]
	}
	units := map[bool]string{false: "protects single images", true: "groups its images into units"}
	switch _, err := sites.ParsePublicKey(p.Key); {
	case err != nil || !config.ValidName(p.Name) || p.Units < 1 || len(p.Classes) == 0:
		return errors.New("has sent a malformed proposal")
	case len(p.Names()) > maxNames:
		return fmt.Errorf("has more than %d names of classes, categories, labels and values: join some", maxNames)
	case strings.ContainsFunc(strings.Join(append(p.Names(), p.Label), ""), unicode.IsControl):
		return errors.New("has a name with a control character: rename it, or use --map")
	case p.Grouped != host.Grouped:
		return fmt.Errorf("%s, and the host %s: all need the same unit of privacy, so give a unit flag at both or at neither", units[p.Grouped], units[host.Grouped])
	case regions(p) != regions(host):
		return fmt.Errorf("has %s, and the host %s: bring them in line with --annotations or --boxes", regions(p), regions(host))
	case (len(p.Attributes) > 0) != (len(host.Attributes) > 0):
		return errors.New("and the host must both have several labels, or neither: choose them with --label")
	case p.Classless != host.Classless:
		return errors.New("and the host must both have classes, or neither")
	}
	return nil
}

// mergeColumns keeps the first site's spelling of yes and no, and its separator of a list.
func mergeColumns(all, more attributes.Columns) (attributes.Columns, error) {
	for _, c := range more {
		i := slices.IndexFunc(all, func(o attributes.Column) bool { return o.Name == c.Name })
		switch {
		case i < 0:
			c.Values = slices.Clone(c.Values)
			all = append(all, c)
		case all[i].Kind != c.Kind:
			return nil, fmt.Errorf("has the label %q of the type %q, and another site of the type %q: declare it alike with --values, --bins or --separator", c.Name, c.Kind, all[i].Kind)
		case !slices.Equal(all[i].Bins, c.Bins):
			return nil, fmt.Errorf("cuts the label %q at %v, and another site at %v: give the same --bins", c.Name, c.Bins, all[i].Bins)
		case c.Kind != attributes.Binary:
			all[i].Values = union(all[i].Values, c.Values...)
		}
	}
	return all, nil
}

// Differences say what some sites lack or do otherwise, for their owners to look at.
func Differences(s *config.Sites, proposals []Proposal) (notes []string) {
	for _, p := range proposals {
		all := Proposal{Classes: s.Classes, Kinds: s.Kinds, Attributes: s.Attributes}.Names()
		own := p.Names()
		if lacks := slices.DeleteFunc(all, func(name string) bool { return slices.Contains(own, name) }); len(lacks) > 0 {
			notes = append(notes, fmt.Sprintf("site %s lacks %q", p.Name, lacks))
		}
	}
	if notes != nil {
		notes = append(notes, "if two of these names mean the same, propose again with --map OWN=JOINT")
	}
	for _, class := range s.Classes {
		if having := slices.DeleteFunc(slices.Clone(proposals), func(p Proposal) bool { return !slices.Contains(p.Classes, class) }); len(having) == 1 {
			notes = append(notes, fmt.Sprintf("only site %s has the class %q, so a classifier may learn that site's scanner in its place", having[0].Name, class))
		}
	}
	for _, p := range proposals {
		if host := proposals[0]; p.Window != host.Window {
			notes = append(notes, fmt.Sprintf("site %s has the window %q, and the host %q", p.Name, p.Window, host.Window))
		}
	}
	return notes
}
