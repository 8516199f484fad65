package lobby

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/inputs/config"
)

// Rename returns a config's section sites with other joint names, each [PREFIX:]OLD=NEW. A name that is there already
// joins the two. All sites that apply the same mappings have the same agreement again, which none has approved.
func Rename(spec *config.RunSpec, mappings []string) (*config.Sites, error) {
	s := *spec.Sites
	joint := Proposal{Name: s.Self, Classes: s.Classes, Kinds: s.Kinds, Label: s.Label, Attributes: s.Attributes}
	renamed, names, err := joint.Map(mappings)
	if err != nil {
		return nil, err
	}
	if renamed.Apart != nil {
		return nil, errors.New("a new name must differ from the old one")
	}
	for i, c := range s.Attributes {
		if c.Kind != renamed.Attributes[i].Kind {
			return nil, fmt.Errorf("the values of %q count by their places, and cannot be renamed", c.Name)
		}
	}
	if err := gather(&s, []Proposal{renamed}); err != nil {
		return nil, err
	}
	s.Names = Describe(spec).chain(s.Names, names)
	s.Approved = ""
	return &s, nil
}
