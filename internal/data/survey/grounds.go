package survey

import (
	"maps"
	"slices"
)

// Grounds are the images without which a guess would be another. A guess is published without noise, so
// the owner must declare it if they belong to a few units. Units are known only once the layout is.
type Grounds struct {
	Images   []string
	Question error // what they decide, with the flags that declare it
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

// anyAnnotated reports whether one of a folder's images has an annotation. Where others have none, those
// that have one are the grounds of the answer.
func (p *Proposal) anyAnnotated(images []string, question error) bool {
	annotated := slices.DeleteFunc(slices.Clone(images), func(image string) bool { return p.annotated.covered[image] == nil })
	if len(annotated) > 0 && len(annotated) < len(images) {
		p.Grounds = append(p.Grounds, Grounds{annotated, question})
	}
	return len(annotated) > 0
}
