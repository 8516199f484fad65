// Package hub downloads models from the Hugging Face Hub into the cache that huggingface_hub
// keeps, so that either finds what the other has fetched. It takes only the files that dploda
// reads, and no pickles.
package hub

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Prefix begins the name of a model on the hub.
const Prefix = "hf:"

// Ref names a model: hf:OWNER/NAME[@REVISION][#sha256=HEX].
type Ref struct {
	Repo     string // OWNER/NAME
	Revision string // a branch, a tag or a whole commit
	SHA256   string // of the weights' file, or its first digits; "" takes any
}

const word = `\w+(?:[.-]\w+)*` // so that no part of a path is ".." and no name has "--"

var (
	refPattern    = regexp.MustCompile(`^` + Prefix + `(` + word + `/` + word + `)(?:@(` + word + `(?:/` + word + `)*))?(?:#sha256=([0-9a-f]{16,64}))?$`)
	commitPattern = regexp.MustCompile(`^[0-9a-f]{40}$`)
)

// IsRef reports whether a config's value is meant as a Ref rather than a path.
func IsRef(text string) bool { return strings.HasPrefix(text, Prefix) }

// Parse reads a Ref. Its revision defaults to main.
func Parse(text string) (Ref, error) {
	m := refPattern.FindStringSubmatch(text)
	if m == nil {
		return Ref{}, fmt.Errorf("%q names no model of the hub: write hf:OWNER/NAME, and to pin it hf:OWNER/NAME@COMMIT#sha256=HASH", text)
	}
	return Ref{Repo: m[1], Revision: cmp.Or(m[2], "main"), SHA256: m[3]}, nil
}

func (r Ref) String() string {
	text := Prefix + r.Repo
	if r.Revision != "main" {
		text += "@" + r.Revision
	}
	if r.SHA256 != "" {
		text += "#sha256=" + r.SHA256
	}
	return text
}
