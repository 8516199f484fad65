package problem

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Kind is what anybody may know of a finding. Programs are told kinds, where the owner reads the whole messages.
type Kind struct {
	Summary  string
	Settings string // that the remedy asks to change, between spaces: config keys, or options of a draft
	Check    string // as in Problem
	Label    string // the label that it is about, if the owner has named that
}

// Kind returns the part of the problem that names nobody.
func (p Problem) Kind() Kind {
	var keys []string
	for _, s := range p.Settings {
		keys = append(keys, s.Key)
	}
	return Kind{Summary: p.Summary(), Settings: strings.Join(keys, " "), Check: p.Check}
}

// note is a message for the owner, with its kind.
type note struct {
	error
	kind Kind
}

func (n *note) Unwrap() error { return n.error }
func (n *note) Kind() Kind    { return n.kind }

// Wrap gives an error the kind, and keeps its text. It returns nil for nil.
func (k Kind) Wrap(err error) error {
	if err == nil {
		return nil
	}
	return &note{err, k}
}

// New returns a message of the kind, which may name private files and counts.
func (k Kind) New(text string) error { return k.Wrap(errors.New(text)) }

// Errorf is New with a format, as in fmt.Errorf.
func (k Kind) Errorf(format string, args ...any) error { return k.Wrap(fmt.Errorf(format, args...)) }

// Default is Wrap for an error that has no kind yet.
func (k Kind) Default(err error) error {
	if KindsOf(err) != nil {
		return err
	}
	return k.Wrap(err)
}

// In reports whether an error has the kind.
func (k Kind) In(err error) bool { return slices.Contains(KindsOf(err), k) }

// KindsOf returns the kinds in the trees of some errors, each once.
func KindsOf(errs ...error) (kinds []Kind) {
	add := func(k Kind) {
		if k != Aside && !slices.Contains(kinds, k) {
			kinds = append(kinds, k)
		}
	}
	var visit func(errs ...error)
	visit = func(errs ...error) {
		for _, err := range errs {
			if e, ok := err.(interface{ Kind() Kind }); ok {
				add(e.Kind())
			}
			switch e := err.(type) {
			case List:
				for _, p := range e {
					add(p.Kind())
				}
			case interface{ Unwrap() error }:
				visit(e.Unwrap())
			case interface{ Unwrap() []error }:
				visit(e.Unwrap()...)
			}
		}
	}
	visit(errs...)
	return kinds
}

// Redact returns an error that holds only the kinds of another; nil if that has none.
func Redact(err error) error {
	var all []error
	for _, k := range KindsOf(err) {
		all = append(all, k.New(k.Summary))
	}
	return errors.Join(all...)
}

// Notes are messages for the owner that need not stop anything. In JSON they are their texts.
type Notes []error

// Texts returns the whole messages.
func (notes Notes) Texts() (texts []string) {
	for _, n := range notes {
		texts = append(texts, n.Error())
	}
	return texts
}

// MarshalJSON implements json.Marshaler.
func (notes Notes) MarshalJSON() ([]byte, error) { return json.Marshal(notes.Texts()) }
