package sampler

import (
	"fmt"
	"strings"
)

// This file has all that the package knows of superseded methods. pipeline/results exports these types, and
// internal/method/stored, which imports this package, checks and uses their values.

// Superseded is the part of a Recipe that only the stored model of a superseded method has.
type Superseded struct {
	Prototypes string    `json:"prototypes_sha256,omitempty"` // of prototypes.safetensors
	Teacher    *Teaching `json:"teacher,omitempty"`
}

func (s Superseded) hashes() map[string]string {
	hashes := map[string]string{"prototypes.safetensors": s.Prototypes}
	if s.Teacher != nil {
		hashes["teacher.safetensors"], hashes["clusters.safetensors"] = s.Teacher.Hash, s.Teacher.Distilling.Hash
	}
	return hashes
}

// Teaching is the part of a Recipe that says what is done with a stored model's teacher.
type Teaching struct {
	Hash        string  `json:"sha256"` // of teacher.safetensors
	Temperature float64 `json:"temperature"`
	Trust       float64 `json:"trust"`
	// Knowledge is the hash of the base's encoder and public images where these are handed out.
	Knowledge  string     `json:"knowledge_sha256,omitempty"`
	Distilling Distilling `json:"distill,omitzero"`
}

// Distilling is the part of a Recipe that says which images are painted from clusters, and how.
type Distilling struct {
	Hash     string `json:"sha256"` // of clusters.safetensors
	PerClass int    `json:"per_class"`
	Steps    int    `json:"steps"`
}

// The origins of images that no network drew.
const (
	OriginDistilled = "distilled" // painted from a released cluster mean
	OriginPublic    = "public"    // a real image of the base's public set
)

// PublicImages credits those among the images handed out that no network drew.
type PublicImages struct {
	Images    int      `json:"images"`
	Unchanged int      `json:"unchanged"` // the others are mirrored or moved a little
	Classes   []string `json:"classes"`   // all of whose images they are
	// After is how many distilled images come first in such a class.
	After   int    `json:"after_distilled,omitempty"`
	Source  string `json:"source"`
	Licence string `json:"licence"`
}

// Sentence is the credit for people.
func (p *PublicImages) Sentence() string {
	which := "all"
	if p.After > 0 {
		which = fmt.Sprintf("all but the first %d, which are distilled,", p.After)
	}
	return fmt.Sprintf("%d of the images are public ones that the teacher chose, %d as they are and %d hardly changed: %s of %s. Source: %s. Licence: %s.",
		p.Images, p.Unchanged, p.Images-p.Unchanged, which, strings.Join(p.Classes, ", "), p.Source, p.Licence)
}
