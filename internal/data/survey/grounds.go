package survey

import (
	"maps"
	"slices"
)

// Grounds are the images on which a guess rests: without them the guess would differ. A guess is published without
// noise, so if they belong to only a few units, the owner must declare it instead. That can be checked only later, once
// the layout gives the units.
type Grounds struct {
	Images   []string
	Question error // says what the images decide, and which flags declare it
}

// groupImages sorts images by a key; those of the key "" are left out.
func groupImages(images []string, key func(image string) string) (keys []string, groups map[string][]string) {
	groups = map[string][]string{}
	for _, image := range images {
		if k := key(image); k != "" {
			groups[k] = append(groups[k], image)
		}
	}
	return slices.Sorted(maps.Keys(groups)), groups
}

// anyAnnotated reports whether any of a folder's images has an annotation. If only some have one, it records those as
// the Grounds of the answer.
func (p *Proposal) anyAnnotated(images []string, question error) bool {
	annotated := slices.DeleteFunc(slices.Clone(images), func(image string) bool { return p.annotated.covered[image] == nil })
	if len(annotated) > 0 && len(annotated) < len(images) {
		p.Grounds = append(p.Grounds, Grounds{annotated, question})
	}
	return len(annotated) > 0
}
