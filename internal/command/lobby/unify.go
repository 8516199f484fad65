package lobby

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/inputs/config"
)

// A vocabulary is one list of names at all sites, such as their classes.
type vocabulary struct {
	in    string     // as config.Name has it
	what  string     // for messages, as "the classes"
	names [][]string // by site
	// overlaps says that sites are expected to have names of their own, as they have classes.
	overlaps bool
	// headings are names that are joined by their spelling, but are no subject of doubts.
	headings []string
	advice   string // that ends a doubt
}

// A siteSet has a bit for each site. A run has at most 64.
type siteSet uint64

func (s siteSet) first() int { return bits.TrailingZeros64(uint64(s)) }

// A word is a name of the joint run, and the sites that have it.
type word struct {
	text     string
	spelling spelling
	sites    siteSet
	own      map[int]string // by site
	apart    bool           // by an owner's declaration
}

// unify returns for each site the joint names that are not its own. Names are joined if they differ only in spelling.
// It returns an error where names that would stay apart may mean the same.
func (v vocabulary) unify(proposals []Proposal) ([]config.Names, error) {
	words := joinSpellings(v.words(proposals))
	doubtful := slices.DeleteFunc(slices.Clone(words), func(w *word) bool {
		return w.apart || slices.Contains(v.headings, w.own[w.sites.first()])
	})
	if err := v.checkSimilar(proposals, doubtful); err != nil {
		return nil, err
	}
	if err := v.checkTranslated(proposals, words, doubtful); err != nil {
		return nil, err
	}
	names := make([]config.Names, len(proposals))
	for _, w := range words {
		for site, own := range w.own {
			if own != w.text {
				names[site] = append(names[site], config.Name{In: v.in, Own: own, Joint: w.text})
			}
		}
	}
	return names, nil
}

// words returns the different names, in the order of the sites. Forms of Unicode are no difference.
func (v vocabulary) words(proposals []Proposal) (all []*word) {
	byText := map[string]*word{}
	for site, names := range v.names {
		for _, name := range names {
			text := norm.NFC.String(name)
			w := byText[text]
			if w == nil {
				w = &word{text: text, spelling: spell(text), own: map[int]string{}}
				byText[text] = w
				all = append(all, w)
			}
			w.sites |= 1 << site
			w.own[site] = name
			w.apart = w.apart || slices.Contains(proposals[site].Apart, name)
		}
	}
	return all
}

// joinSpellings joins the words that are spelt alike into the first. They stay apart if one site has two of them, or if
// they have different numbers in front.
func joinSpellings(words []*word) []*word {
	groups := map[string][]*word{}
	for _, w := range words {
		if !w.apart {
			groups[w.spelling.words] = append(groups[w.spelling.words], w)
		}
	}
	joined := map[*word]bool{}
	for _, group := range groups {
		if !joinable(group) {
			continue
		}
		for _, w := range group[1:] {
			joined[w] = true
			group[0].sites |= w.sites
			maps.Copy(group[0].own, w.own)
		}
	}
	return slices.DeleteFunc(words, func(w *word) bool { return joined[w] })
}

func joinable(group []*word) bool {
	for i, w := range group {
		for _, earlier := range group[:i] {
			if w.sites&earlier.sites != 0 || !w.spelling.alike(earlier.spelling) {
				return false
			}
		}
	}
	return true
}

// checkSimilar refuses two similar words, unless a site has both and so shows that they differ.
func (v vocabulary) checkSimilar(proposals []Proposal, words []*word) error {
	outlines := make([]outline, len(words))
	numbered := map[string]bool{} // as 1_grade and 2_grade at one site
	for i, w := range words {
		outlines[i] = w.spelling.outline()
		for _, other := range words[:i] {
			if w.sites&other.sites != 0 && w.spelling.words == other.spelling.words {
				numbered[w.spelling.words] = true
			}
		}
	}
	for i, later := range words {
		for j, earlier := range words[:i] {
			a, b := later.spelling, earlier.spelling
			if later.sites&earlier.sites != 0 || a.words == b.words && numbered[a.words] && !a.alike(b) {
				continue
			}
			if outlines[i].similar(outlines[j]) {
				return v.doubtSimilar(proposals, later, earlier)
			}
		}
	}
	return nil
}

// doubtSimilar addresses the last site that has one of the words.
func (v vocabulary) doubtSimilar(proposals []Proposal, a, b *word) error {
	if a.sites < b.sites {
		a, b = b, a
	}
	site := bits.Len64(uint64(a.sites)) - 1
	own := a.own[site]
	return fmt.Errorf("among %s, site %s has %q and site %s %q: at %[2]s, give --map %[6]s if they mean the same, "+
		"and --map %s if they do not%s", v.what, proposals[site].Name, own, proposals[b.sites.first()].Name, b.text,
		quoteMapping(own, b.text), quoteMapping(own, own), v.advice)
}

// checkTranslated refuses two sites that each have names which the other lacks, as in two languages or codes. Where
// sites are expected to differ, it does so only if they have more such names than names in common.
func (v vocabulary) checkTranslated(proposals []Proposal, words, doubtful []*word) error {
	// A word may translate another if no site has both. rivals are the sites that have such another.
	rivals := make([]siteSet, len(doubtful))
	for i, w := range doubtful {
		for _, other := range doubtful {
			if w.sites&other.sites == 0 {
				rivals[i] |= other.sites
			}
		}
	}
	unmatched := func(site, other int) (names []string) {
		for i, w := range doubtful {
			if w.sites&(1<<site) != 0 && rivals[i]&(1<<other) != 0 {
				names = append(names, w.own[site])
			}
		}
		return names
	}
	for site := range proposals {
		for earlier := range site {
			common, both := 0, siteSet(1)<<site|siteSet(1)<<earlier
			for _, w := range words {
				if v.overlaps && w.sites&both == both {
					common++
				}
			}
			own, theirs := unmatched(site, earlier), unmatched(earlier, site)
			if common < min(len(own), len(theirs)) {
				return fmt.Errorf("among %s, site %s has %q where site %s has %q: at %[2]s, give --map OWN=JOINT for each "+
					"that means one of those, and --map OWN=OWN, such as --map %[6]s, for each that does not%s",
					v.what, proposals[site].Name, own, proposals[earlier].Name, theirs, quoteMapping(own[0], own[0]), v.advice)
			}
		}
	}
	return nil
}
