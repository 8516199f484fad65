package sampling

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/distill"   //lint:ignore SA1019 released configs need it
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 released configs need it
	"github.com/dploda/dploda/internal/stored/teacher"   //lint:ignore SA1019 released configs need it
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// MixtureFile lies beside the adapter.
const MixtureFile = "mixture.safetensors"

// The files that superseded methods leave beside the adapter.
//
// Deprecated: use [Open], which reads the files of any method.
const (
	PrototypesFile = compat.PrototypesFile
	TeacherFile    = compat.TeacherFile
	ClustersFile   = compat.ClustersFile
)

// link is that of a file, from the exported field where it has one.
func (g *Generator) link(file string) sampler.Link {
	f := compat.Fields{Centers: g.Centers}
	if t := g.Teaching; t != nil {
		f.Settings, f.Teacher, f.Encoder, f.Chosen, f.Motifs = t.Teaching, t.Teacher, t.Encoder, t.chosen, t.Motifs
	}
	if link := compat.Link(file, f); link != nil {
		return link
	}
	return g.links[file]
}

func (g *Generator) setLink(file string, link sampler.Link, content []byte) {
	exported, ok := link.(compat.Fielder)
	if !ok {
		links := map[string]sampler.Link{} // copies of the generator keep theirs
		maps.Copy(links, g.links)
		links[file], g.links = link, links
		return
	}
	switch f := exported.Fields(); file {
	case PrototypesFile:
		g.Centers = f.Centers
	case TeacherFile:
		g.Teaching = &Teaching{Teaching: f.Settings, File: content, Teacher: f.Teacher, Encoder: f.Encoder, chosen: f.Chosen}
	case ClustersFile:
		g.Teaching.Clusters, g.Teaching.Motifs = content, f.Motifs
	}
}

// EncodePrototypes is prototypes.safetensors: the centres
// [class][cluster][channel][side][side] and their weights [class][cluster].
//
// Deprecated: use the mixture, which `dploda init` configures (docs/other-methods.md).
func EncodePrototypes(c *prototype.Centers, base string) ([]byte, error) {
	return compat.EncodePrototypes(c, base)
}

// DecodePrototypes is the inverse of EncodePrototypes. What it returns serves to
// sample: no more rounds can follow. The words of its errors follow a path.
//
// Deprecated: use [Open], which reads the files of any method.
func DecodePrototypes(content []byte) (*prototype.Centers, error) {
	return compat.DecodePrototypes(content)
}

// flagged returns the files that have a flag of their own, by their names in share/.
func (f SharedFiles) flagged(recipe *results.Recipe) (map[string]string, error) {
	switch {
	case f.Prototypes == "":
		return nil, nil
	case recipe.Prototypes == "":
		return nil, badOption("the run of %s had no prototypes: leave --prototypes out", f.Adapter)
	case !disk.Exists(f.Prototypes):
		return nil, fmt.Errorf("there are no prototypes %s, which belong to %s", f.Prototypes, f.Adapter)
	}
	return map[string]string{PrototypesFile: f.Prototypes}, nil
}

// Teaching is a teacher at work for a Generator.
//
// Deprecated: use [Open], which reads the files of any method.
type Teaching struct {
	results.Teaching
	File    []byte // the teacher's
	Teacher *teacher.Teacher
	Encoder *encoder.Encoder
	// Clusters is their file and Motifs are by class; nil where no image is distilled.
	Clusters []byte
	Motifs   [][]distill.Motif
	chosen   [][]int
}

var errOtherFile = errors.New("it is damaged, or another run's")

// NewTeaching holds a teacher's file against a recipe, its number of classes and a base.
//
// Deprecated: use [Open], which reads the files of any method.
func NewTeaching(how results.Teaching, file []byte, classes int, base *pretrained.Base) (*Teaching, error) {
	if sampler.Hash(file) != how.Hash {
		return nil, errOtherFile
	}
	g := &Generator{Base: base, Classes: make([]string, classes)}
	if err := g.Attach(&results.Recipe{Teacher: &how}, map[string][]byte{TeacherFile: file}); err != nil || g.Teaching == nil {
		return nil, cmp.Or(err, compat.ErrAbsent)
	}
	return g.Teaching, nil
}

// SetClusters holds the file of the clusters against the recipe's part on distilling, which there
// must be, and the base.
func (t *Teaching) SetClusters(file []byte, base *pretrained.Base) error {
	if sampler.Hash(file) != t.Distilling.Hash {
		return errOtherFile
	}
	g := &Generator{Base: base, Classes: make([]string, t.Teacher.Classes()), Teaching: t}
	return g.Attach(&results.Recipe{Teacher: &t.Teaching}, map[string][]byte{ClustersFile: file})
}

// ReadTeaching is NewTeaching of the file in a run's share/; nil where the recipe has no teacher.
//
// Deprecated: use [Open], which reads the files of any method.
func ReadTeaching(share string, recipe *results.Recipe, base *pretrained.Base) (*Teaching, error) {
	files, err := readReleased(share, &results.Recipe{Teacher: recipe.Teacher}, nil)
	if err != nil {
		return nil, err
	}
	g := &Generator{Base: base, Classes: recipe.Classes}
	if err := g.Attach(recipe, files); err != nil {
		return nil, err
	}
	return g.Teaching, nil
}

// IsDistilled reports that image i is distilled: one of the first of its class.
//
// Deprecated: use the guide's encoder, which `dploda init --hours` configures (docs/other-methods.md).
func (g *Generator) IsDistilled(i int) bool { return g.internal().Origin(i) == results.OriginDistilled }

// CountDistilled is how many of the first n images are.
//
// Deprecated: use the guide's encoder, which `dploda init --hours` configures (docs/other-methods.md).
func (g *Generator) CountDistilled(n int) (count int) {
	return g.internal().Count(results.OriginDistilled, n)
}
