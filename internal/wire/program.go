package wire

import (
	"slices"
	"strings"
)

// Program is what a worker says of itself in the header of its Hello, which earlier coordinators
// overlook. It is not signed: a broker that changes it can mislead people or stall a step, as it
// can by dropping messages. The zero value is a worker that says nothing.
type Program struct {
	Version     string // for people
	Segments    bool   // it reads Assign.Segments
	Proves      bool   // it answers a Challenge
	ClassCounts bool   // it can count a score by class
	UnitCoins   bool   // it selects a guide's units by all their images
}

const (
	versionKey       = "Dploda-Version"
	knowsKey         = "Dploda-Knows"
	knowsSegments    = "segments"
	knowsProof       = "proof"
	knowsClassCounts = "class-counts"
	knowsUnitCoins   = "unit-coins"
)

// AddTo returns the header, which may be nil, with the program in it.
func (p Program) AddTo(header map[string][]string) map[string][]string {
	if header == nil {
		header = map[string][]string{}
	}
	if p.Version != "" {
		header[versionKey] = []string{p.Version}
	}
	if p.Segments {
		header[knowsKey] = []string{knowsSegments}
	}
	if p.Proves {
		header[knowsKey] = append(header[knowsKey], knowsProof)
	}
	if p.ClassCounts {
		header[knowsKey] = append(header[knowsKey], knowsClassCounts)
	}
	if p.UnitCoins {
		header[knowsKey] = append(header[knowsKey], knowsUnitCoins)
	}
	return header
}

// ProgramIn reads a header. A version that is not fit to be shown is left out.
func ProgramIn(header map[string][]string) Program {
	knows := header[knowsKey]
	p := Program{
		Version: strings.Join(header[versionKey], " "), Segments: slices.Contains(knows, knowsSegments),
		Proves: slices.Contains(knows, knowsProof), ClassCounts: slices.Contains(knows, knowsClassCounts), UnitCoins: slices.Contains(knows, knowsUnitCoins),
	}
	if len(p.Version) > MaxName || strings.ContainsFunc(p.Version, func(r rune) bool { return r <= ' ' || r > '~' }) {
		p.Version = ""
	}
	return p
}
