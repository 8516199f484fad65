package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// A file may continue an earlier file of its store, called its base, so that sections which only grow are not
// written in full each time. Such a file names its base in the section baseSection. A section whose name ends in
// continuedSuffix holds only the bytes that follow the base's section of that name. For example, if the base has
// "log" = "ab" and the new "log" is "abcd", the file stores "log, continued" = "cd". A base must not itself
// continue a file, since Complete follows only one link.
const (
	baseSection     = "continues"
	continuedSuffix = ", continued"
)

// Continue returns sections in the form of a file that continues base. The argument before holds some or all of the
// base's sections. A section stays whole unless its data begin with those of the section of the same name in
// before.
func Continue(base Ref, before, sections []Section) []Section {
	short := slices.Clone(sections)
	for i, s := range short {
		if start, err := Find(before, s.Name); err == nil && bytes.HasPrefix(s.Data, start) {
			short[i] = Section{s.Name + continuedSuffix, s.Data[len(start):]}
		}
	}
	return append(short, Section{baseSection, []byte(base.filename())})
}

// BaseOf returns the file that sections continue, if they continue one.
func BaseOf(sections []Section) (Ref, bool) {
	name, _ := Find(sections, baseSection)
	return parse(string(name))
}

// Complete undoes Continue, and calls get to read the base. Sections that continue no file are returned as they
// are.
func Complete(sections []Section, get func(Ref) ([]Section, error)) (whole []Section, _ error) {
	base, ok := BaseOf(sections)
	if !ok {
		return sections, nil
	}
	before, err := get(base)
	if err != nil {
		return nil, fmt.Errorf("the file continues an earlier one, which cannot be read: %w", err)
	}
	for _, s := range sections {
		if name, continued := strings.CutSuffix(s.Name, continuedSuffix); continued {
			start, err := Find(before, name)
			if err != nil {
				return nil, errors.Join(errSections, err)
			}
			s = Section{name, slices.Concat(start, s.Data)}
		}
		if s.Name != baseSection {
			whole = append(whole, s)
		}
	}
	return whole, nil
}

// Own returns the sections that do not need a base.
func Own(sections []Section) []Section {
	return slices.DeleteFunc(slices.Clone(sections), func(s Section) bool {
		return s.Name == baseSection || strings.HasSuffix(s.Name, continuedSuffix)
	})
}

// ReadWhole is like ReadFile, but completes a continued file from its base, which must be in the same folder.
func ReadWhole(path string) ([]Section, error) {
	sections, err := ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Complete(sections, StoreAt(filepath.Dir(path)).Get)
}
