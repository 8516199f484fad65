// Package checkpoint keeps opaque named sections in content-addressed files. A read returns a whole, unchanged file
// or an error: a file's name holds the SHA-256 hash of its bytes, and a file gets its name only once it is durable.
package checkpoint

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/system/disk"
)

// Section is one named part of a file.
type Section struct {
	Name string
	Data []byte
}

// sectionsMagic opens every file; its number is the version.
const sectionsMagic = "dploda sections 1\n"

const (
	maxSections = 1 << 10
	maxName     = 1 << 10
)

// Encode returns the bytes of a file with these sections, in the order given. The file begins with the magic and
// the number of sections (4 bytes). Each section follows as the length of its name (4 bytes), the length of its
// data (8 bytes), the name and the data. Integers are big-endian.
func Encode(sections []Section) ([]byte, error) {
	pieces, err := encode(sections)
	return slices.Concat(pieces...), err
}

// encode is Encode in pieces, some of which are the sections' own memory.
func encode(sections []Section) ([][]byte, error) {
	if len(sections) > maxSections {
		return nil, fmt.Errorf("%d sections are more than %d", len(sections), maxSections)
	}
	var pieces [][]byte
	names := map[string]bool{}
	head := binary.BigEndian.AppendUint32([]byte(sectionsMagic), uint32(len(sections)))
	for _, s := range sections {
		if len(s.Name) < 1 || len(s.Name) > maxName || names[s.Name] {
			return nil, fmt.Errorf("section %q is named twice or its name does not have 1 to %d bytes", s.Name, maxName)
		}
		names[s.Name] = true
		head = binary.BigEndian.AppendUint32(head, uint32(len(s.Name)))
		head = binary.BigEndian.AppendUint64(head, uint64(len(s.Data)))
		pieces = append(pieces, append(head, s.Name...), s.Data)
		head = nil
	}
	return append(pieces, head), nil
}

var errSections = errors.New("these bytes are not a whole dploda section file of this version")

// Decode returns the sections that Encode wrote, and refuses any other bytes. The sections' data point into b.
func Decode(b []byte) ([]Section, error) {
	if err := disk.NewerVersion(b, sectionsMagic); err != nil {
		return nil, err
	}
	rest, ok := bytes.CutPrefix(b, []byte(sectionsMagic))
	if !ok || len(rest) < 4 {
		return nil, errSections
	}
	n := binary.BigEndian.Uint32(rest)
	if n > maxSections {
		return nil, errSections
	}
	rest = rest[4:]
	var sections []Section
	names := map[string]bool{}
	for range n {
		if len(rest) < 12 {
			return nil, errSections
		}
		name, data := uint64(binary.BigEndian.Uint32(rest)), binary.BigEndian.Uint64(rest[4:])
		rest = rest[12:]
		if name < 1 || name > maxName || name > uint64(len(rest)) || data > uint64(len(rest))-name {
			return nil, errSections
		}
		s := Section{Name: string(rest[:name]), Data: rest[name : name+data : name+data]}
		if names[s.Name] {
			return nil, errSections
		}
		names[s.Name] = true
		sections = append(sections, s)
		rest = rest[name+data:]
	}
	if len(rest) != 0 {
		return nil, errSections
	}
	return sections, nil
}

// Find returns the data of the section called name.
func Find(sections []Section, name string) ([]byte, error) {
	for _, s := range sections {
		if s.Name == name {
			return s.Data, nil
		}
	}
	return nil, fmt.Errorf("there is no section %q", name)
}
