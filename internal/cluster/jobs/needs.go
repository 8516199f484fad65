package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// Need says that the log will hold something which release 0.1.0 did not know. It comes
// before the first such entry, once all replicas know what it names; from then on those that
// do not are refused, so that no replica ever judges an entry otherwise than another one.
type Need struct {
	What    string `json:"what"`    // as sentences name it, such as "the config key finetune.warmup"
	Version string `json:"version"` // of the program that was the first to write it
}

// Limits of the state.
const (
	maxNeeds = 1000
	maxWhat  = 200 // bytes
)

func (Need) kind() string { return "need" }

func (e Need) validate() error {
	for _, text := range []string{e.What, e.Version} {
		if text == "" || len(text) > maxWhat || !plainText(text) {
			return fmt.Errorf("%q does not name what a log holds, or a version", text)
		}
	}
	return nil
}

func (m *Machine) need(e Need) (bool, error) {
	switch {
	case m.s.HasNeed(e.What):
		return false, nil
	case len(m.s.Needs) >= maxNeeds:
		return false, fmt.Errorf("the log holds %d features that earlier versions do not know, more cannot be", maxNeeds)
	}
	m.s.Needs = append(m.s.Needs, e)
	return true, nil
}

// HasNeed reports whether all replicas know this, and will.
func (v View) HasNeed(what string) bool {
	return slices.ContainsFunc(v.Needs, func(n Need) bool { return n.What == what })
}

// NeedIn is the Need that an encoded entry is; false for any other.
func NeedIn(raw []byte) (Need, bool) {
	if !IsEntry(raw) {
		return Need{}, false
	}
	_, e, err := Decode(raw)
	n, ok := e.(Need)
	return n, ok && err == nil
}

// LaterError says that a later version has written what this one cannot read.
type LaterError struct {
	Version string // that can read what came last before it
	Err     error
}

func (e LaterError) Error() string {
	return fmt.Sprintf("dploda %s or a later one has written it, which this version cannot read: use that one (%v)", e.Version, e.Err)
}

func (e LaterError) Unwrap() error { return e.Err }

// Later is err, of something that came after these needs: a LaterError if there are any.
func Later(needs []Need, err error) error {
	if err == nil || len(needs) == 0 || errors.As(err, new(LaterError)) {
		return err
	}
	return LaterError{needs[len(needs)-1].Version, err}
}

// needsOf finds the needs of a state that may hold what this version does not know.
func needsOf(state []byte) []Need {
	var s struct {
		Needs []Need `json:"needs"`
	}
	if json.Unmarshal(state, &s) != nil {
		return nil
	}
	return s.Needs
}

func (v View) checkNeeds() error {
	if len(v.Needs) > maxNeeds {
		return errors.New("it needs too much")
	}
	known := map[string]bool{}
	for _, n := range v.Needs {
		if err := n.validate(); err != nil {
			return err
		}
		if known[n.What] {
			return errors.New("it needs one feature twice")
		}
		known[n.What] = true
	}
	return nil
}
