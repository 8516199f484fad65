package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// A Requirement raises the version of the log. It precedes the first entry of that version, and
// from then on coordinators that cannot read the version are refused: a replica that skipped an
// entry would judge the next charges differently from the others.
type Requirement struct {
	// What names the version. It is a phrase, which programs that do not know it print. Stored logs
	// also hold phrases that name single features, all of which belong to version 1.
	What    string `json:"what"`
	Program string `json:"version"` // the version of the program that wrote it
}

const logVersionPhrase = "version %d of the cluster's log"

// Require returns the entry with which a program raises the log to a version.
func Require(logVersion int, program string) Requirement {
	return Requirement{What: fmt.Sprintf(logVersionPhrase, logVersion), Program: program}
}

// LogVersion returns the version of the log that the entry requires.
func (e Requirement) LogVersion() int {
	var version int
	if _, err := fmt.Sscanf(e.What, logVersionPhrase, &version); err != nil {
		return 1
	}
	return version
}

// LogVersion returns the version that every coordinator must be able to read.
func (v View) LogVersion() int {
	version := 1
	for _, r := range v.Requirements {
		version = max(version, r.LogVersion())
	}
	return version
}

// Limits of the state.
const (
	maxRequirements = 1000
	maxPhrase       = 200 // bytes
)

func (Requirement) kind() string { return "need" }

func (e Requirement) validate() error {
	for _, text := range []string{e.What, e.Program} {
		if text == "" || len(text) > maxPhrase || !plainText(text) {
			return fmt.Errorf("%q does not name a version", text)
		}
	}
	return nil
}

func (m *Machine) require(e Requirement) (bool, error) {
	switch {
	case slices.ContainsFunc(m.s.Requirements, func(r Requirement) bool { return r.What == e.What }):
		return false, nil
	case len(m.s.Requirements) >= maxRequirements:
		return false, fmt.Errorf("the log holds %d requirements, which is the limit", maxRequirements)
	}
	m.s.Requirements = append(m.s.Requirements, e)
	return true, nil
}

// RequirementIn decodes an entry if it is a Requirement.
func RequirementIn(raw []byte) (Requirement, bool) {
	if !IsEntry(raw) {
		return Requirement{}, false
	}
	_, e, err := Decode(raw)
	r, ok := e.(Requirement)
	return r, ok && err == nil
}

// LaterError says that a later program has written what this one cannot read.
type LaterError struct {
	Version string // of the program that wrote the last Requirement before it
	Err     error
}

func (e LaterError) Error() string {
	return fmt.Sprintf("dploda %s or a later one has written it, which this version cannot read: use that one (%v)",
		e.Version, e.Err)
}

func (e LaterError) Unwrap() error { return e.Err }

// Later wraps the error of reading what follows these requirements in a LaterError, if there are any.
func Later(requirements []Requirement, err error) error {
	if err == nil || len(requirements) == 0 || errors.As(err, new(LaterError)) {
		return err
	}
	return LaterError{requirements[len(requirements)-1].Program, err}
}

// requirementsOf reads only the requirements of a state, which may hold fields that this program does not know.
func requirementsOf(state []byte) []Requirement {
	var s struct {
		Requirements []Requirement `json:"needs"`
	}
	if json.Unmarshal(state, &s) != nil {
		return nil
	}
	return s.Requirements
}

func (v View) checkRequirements() error {
	if len(v.Requirements) > maxRequirements {
		return errors.New("it has too many requirements")
	}
	seen := map[string]bool{}
	for _, r := range v.Requirements {
		if err := r.validate(); err != nil {
			return err
		}
		if seen[r.What] {
			return errors.New("it has one requirement twice")
		}
		seen[r.What] = true
	}
	return nil
}
