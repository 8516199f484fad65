package persons

import (
	"crypto/sha256"
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
)

// A claim is the units of a folder that are one person on their face: they have one id, or are exact copies.
type claim struct {
	units []int // indices of folder.units
	ids   []key
	// images are those that are not flat, each once, and under the tag by which the table knows it.
	images []tags.Tag
	// whole is the tag of all the first unit's images together; zero if those are flat.
	whole tags.Tag

	persons rows   // whom the table takes it for
	doubt   Reason // why that may be wrong; 0 if nothing says so
}

// folder is some units, held against a table.
type folder struct {
	units   []tags.Unit
	claims  []*claim
	holders map[tags.Tag][]*claim // of each image
	present map[*person][]*claim
	// renumbered says that some id has passed from one person to another.
	renumbered bool
}

// reads reports whether the run reads a unit of the claim.
func (f *folder) reads(c *claim) bool {
	return slices.ContainsFunc(c.units, func(unit int) bool { return !f.units[unit].Unread })
}

// lacks reports whether no claim so far is a person. Of a fragment, there may always be more.
func (f *folder) lacks(p *person) bool { return len(f.present[p]) == 0 || p.fragment }

func (f *folder) attend(c *claim) {
	for _, p := range c.persons {
		f.present[p] = append(f.present[p], c)
	}
}

// identify says who each unit of a folder in a data domain is. It changes nothing.
func (t *table) identify(domain string, units []tags.Unit) *folder {
	f := t.claimsOf(domain, units)
	for _, c := range f.claims {
		c.persons = t.byImages(c, f)
		f.attend(c)
	}
	var unknown []*claim
	for _, c := range f.claims {
		if len(c.persons) == 0 {
			unknown = append(unknown, c)
		} else {
			t.checkIDs(c, f)
		}
	}
	for _, c := range unknown {
		for _, id := range c.ids {
			if latest := t.ids[id].latest(); latest != nil && !f.lacks(latest) {
				f.renumbered = true
			}
		}
	}
	for _, c := range unknown {
		t.byIDs(c, f)
		f.attend(c)
	}
	return f
}

// knownAs returns the tag by which the table knows an image, or else its own.
func (t *table) knownAs(i tags.Image) tags.Tag {
	if _, known := t.images[i.Stored]; known {
		return i.Stored
	}
	for _, tag := range i.Likenesses {
		if _, known := t.images[tag]; known {
			return tag
		}
	}
	return i.Stored
}

func storedTag(i tags.Image) tags.Tag { return i.Stored }

// contentOf returns one tag for the images that a run reads of a unit, whatever their order.
func contentOf(u tags.Unit, tagOf func(tags.Image) tags.Tag) tags.Tag {
	var all []tags.Tag
	for _, i := range u.Images {
		if !i.PassedOver {
			all = append(all, tagOf(i))
		}
	}
	h := sha256.New()
	for _, tag := range tags.Merge(all) {
		h.Write(tag[:])
	}
	return tags.Tag(h.Sum(nil))
}

// claimsOf gathers units into claims.
func (t *table) claimsOf(domain string, units []tags.Unit) *folder {
	f := &folder{units: units, holders: map[tags.Tag][]*claim{}, present: map[*person][]*claim{}}
	byName, byContent := map[tags.Tag]*claim{}, map[tags.Tag]*claim{}
	for n, u := range units {
		whole := contentOf(u, t.knownAs)
		telling := slices.ContainsFunc(u.Images, func(i tags.Image) bool { return !i.Flat && !i.PassedOver })
		c := byName[u.Name]
		if c == nil && telling {
			c = byContent[whole]
		}
		if c == nil {
			c = new(claim)
			if telling {
				c.whole = whole
			}
			f.claims = append(f.claims, c)
		}
		c.units = append(c.units, n)
		byContent[whole] = c
		if u.Name != (tags.Tag{}) && byName[u.Name] == nil {
			byName[u.Name] = c
			c.ids = append(c.ids, key{domain, u.Name})
		}
		for _, i := range u.Images {
			tag := t.knownAs(i)
			holders := f.holders[tag]
			if i.Flat || len(holders) > 0 && holders[len(holders)-1] == c {
				continue
			}
			c.images = append(c.images, tag)
			f.holders[tag] = append(holders, c)
		}
	}
	return f
}

// byImages returns the persons whose images a claim has. An image that others have too tells little: it confirms an id,
// and counts as part of an unchanged unit.
func (t *table) byImages(c *claim, f *folder) rows {
	var found rows
	for _, tag := range c.images {
		if len(f.holders[tag]) == 1 {
			found = found.with(t.images[tag].owner())
		}
	}
	if len(found) > 0 {
		return found
	}
	unchanged := t.wholes[c.whole]
	for _, id := range c.ids {
		holder := t.ids[id].latest()
		if holder != nil && unchanged == nil && t.kept(c, holder) > 0 {
			found = found.with(holder)
		}
	}
	return found.with(unchanged)
}

// kept counts the images of a claim that a person has had, but for those that are nobody's.
func (t *table) kept(c *claim, p *person) int {
	n := 0
	for _, tag := range c.images {
		if holders := t.images[tag].holders(); len(holders) < cardHolders && slices.Contains(holders, p) {
			n++
		}
	}
	return n
}

// checkIDs holds the ids of a claim against its images. Another person's id is taken for a renumbering if the claim has
// most of its own person's images. With fewer, these are as likely to be misfiled.
func (t *table) checkIDs(c *claim, f *folder) {
	for _, id := range c.ids {
		holder := t.ids[id].latest()
		switch {
		case holder == nil || slices.Contains(c.persons, holder):
		case holder.fragment:
			c.persons = c.persons.with(holder)
			f.present[holder] = append(f.present[holder], c)
		default:
			f.renumbered = true
			if !slices.ContainsFunc(c.persons, func(p *person) bool { return t.hasMostOf(c, p) }) {
				c.doubt = Contradicted
			}
		}
	}
}

func (t *table) hasMostOf(c *claim, p *person) bool {
	cards := 0
	for _, tag := range c.images {
		if len(t.images[tag].holders()) == cardHolders {
			cards++
		}
	}
	return 2*(t.kept(c, p)+cards) > p.size
}

// byIDs identifies a claim without a known image. Its id tells who it is, unless ids have been passed on since that id
// was last seen. Then it is somebody new, provided that everybody who has had the id is elsewhere in the folder.
func (t *table) byIDs(c *claim, f *folder) {
	for _, id := range c.ids {
		held := t.ids[id]
		if len(held) == 0 {
			if t.namesakes(id, isWithdrawn) != nil {
				c.doubt = Namesake
			}
			continue
		}
		if !slices.ContainsFunc(held.holders(), f.lacks) {
			continue
		}
		if f.lacks(held.latest()) {
			c.persons = c.persons.with(held.latest())
		}
		if f.renumbered || held[len(held)-1].run < t.renumbered[id.domain] {
			c.doubt = Unclear
		}
	}
}

// namesakes returns the keys that an id has in other data domains, where somebody who matches has held it.
func (t *table) namesakes(id key, matches func(*person) bool) []key {
	var found []key
	for _, domain := range t.domains {
		other := key{domain, id.tag}
		if domain != id.domain && slices.ContainsFunc(t.ids[other].holders(), matches) {
			found = append(found, other)
		}
	}
	return found
}
