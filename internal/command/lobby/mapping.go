package lobby

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// prefixes name the lists in a mapping. The values of a label have its column as their prefix.
var prefixes = map[string]string{config.InClasses: "class", config.InKinds: "category", config.InLabels: "label"}

// everyList is the prefix of a mapping that holds wherever its name occurs.
const everyList = "*"

func (l list) prefix() string {
	if l.column != "" {
		return l.column
	}
	return prefixes[l.in]
}

// A reading is what a mapping's text may mean.
type reading struct {
	config.Name
	prefix string
}

// readings finds the names that a text of the form [PREFIX:]OWN=JOINT may speak of. It compares with the names that
// there are, since they may hold a colon or an equals sign themselves.
func (p Proposal) readings(text string) (found []reading) {
	text = norm.NFC.String(text)
	for _, l := range p.lists() {
		prefixes := []string{"", l.prefix() + ":", everyList + ":"}
		if l.in == config.InClasses && p.Label != "" {
			prefixes = append(prefixes, p.Label+":")
		}
		for _, own := range l.names {
			for _, prefix := range union(prefixes) {
				if joint, ok := strings.CutPrefix(text, norm.NFC.String(prefix+own+"=")); ok && joint != "" {
					found = append(found, reading{config.Name{In: l.in, Own: own, Joint: l.written(joint)}, l.prefix()})
				}
			}
		}
	}
	return found
}

// written returns a name in the form of Unicode in which the list has it, if it does.
func (l list) written(name string) string {
	if i := slices.IndexFunc(l.names, func(own string) bool { return norm.NFC.String(own) == name }); i >= 0 {
		return l.names[i]
	}
	return name
}

func (r reading) keeps() bool { return r.Own == r.Joint }

// Map applies the owner's mappings, each [PREFIX:]OWN=JOINT, and returns them as names too. One that maps a name onto
// itself keeps it apart; that name may be the result of another mapping.
func (p Proposal) Map(mappings []string) (_ Proposal, names config.Names, _ error) {
	var rest []string
	for _, text := range mappings {
		found := slices.DeleteFunc(p.readings(text), reading.keeps)
		if len(found) == 0 {
			rest = append(rest, text)
		}
		if len(found) > 1 && !strings.HasPrefix(text, everyList+":") {
			return p, nil, ambiguous(text, found)
		}
		for _, r := range found {
			if joint := names.Of(r.In, r.Own); joint != r.Own && joint != r.Joint {
				return p, nil, fmt.Errorf("%q is mapped to both %q and %q", r.Own, joint, r.Joint)
			}
			names = append(names, r.Name)
		}
	}
	mapped := p.renamed(names)
	for _, text := range rest {
		found := mapped.readings(text)
		if len(found) == 0 || !found[0].keeps() {
			return p, nil, fmt.Errorf("%q must be OWN=JOINT, where OWN is one of %q", text, union(p.Names()))
		}
		mapped.Apart = union(mapped.Apart, []string{found[0].Own})
	}
	return mapped, names, nil
}

func ambiguous(text string, found []reading) error {
	var choices []string
	for _, r := range found {
		choices = append(choices, quoteMapping(r.prefix+":"+r.Own, r.Joint))
	}
	return fmt.Errorf("%q occurs in %d lists: in the place of %s, say which with %s, or all with '%s:%s'",
		found[0].Own, len(found), text, strings.Join(choices, " or "), everyList, text)
}

// quoteMapping returns a mapping as it is typed into a shell.
func quoteMapping(own, joint string) string { return terminal.Quote(own) + "=" + terminal.Quote(joint) }
