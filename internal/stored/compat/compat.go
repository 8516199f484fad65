// Package compat is all that the registry and the deprecated API know of superseded methods.
// Package method/superseded sets its variables. Without that package they refuse what needs it.
package compat

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/distill"   //lint:ignore SA1019 the exported API has its types
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 the exported API has its types
	"github.com/dploda/dploda/internal/stored/teacher"   //lint:ignore SA1019 the exported API has its types
	"github.com/dploda/dploda/pipeline/results"
)

// ErrAbsent is the answer of a program without package method/superseded.
var ErrAbsent = errors.New("this dploda was built without the superseded methods: use a released one")

var (
	// Register returns the registry with the superseded methods and formats in their places.
	Register = func(methods []phase.Method) []phase.Method { return methods }
	// Check refuses a config that names a method which is not registered.
	Check = func(spec *config.RunSpec) error {
		if key := spec.Superseded(); key != "" {
			return fmt.Errorf("the config has %s, and %w, or let 'dploda init' write a new config", key, ErrAbsent)
		}
		return nil
	}
	// Link is that of a file, or nil if the fields lack it.
	Link = func(file string, f Fields) sampler.Link { return nil }

	ChoosePrototypes = func(*phase.Run) (*config.Prototypes, error) { return nil, ErrAbsent }
	EncodePrototypes = func(c *prototype.Centers, base string) ([]byte, error) { return nil, ErrAbsent }
	DecodePrototypes = func([]byte) (*prototype.Centers, error) { return nil, ErrAbsent }
)

// The files that superseded methods leave beside the adapter.
const (
	PrototypesFile = "prototypes.safetensors"
	TeacherFile    = "teacher.safetensors"
	ClustersFile   = "clusters.safetensors"
)

// Fields are what a sampling.Generator exports of the links of these files.
type Fields struct {
	Centers *prototype.Centers
	//lint:ignore SA1019 the exported API has it
	Settings results.Teaching
	Teacher  *teacher.Teacher
	Encoder  *encoder.Encoder
	Chosen   [][]int
	Motifs   [][]distill.Motif
}

// A Fielder is such a link.
type Fielder interface{ Fields() Fields }
