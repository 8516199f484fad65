package sampling

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/teacher"
	"github.com/dploda/dploda/pipeline/results"
)

// TeacherFile lies beside the adapter of a run that had a teacher.
const TeacherFile = "teacher.safetensors"

// Teaching is a teacher at work for a Generator.
type Teaching struct {
	results.Teaching
	File    []byte // the teacher's
	Teacher *teacher.Teacher
	Encoder *encoder.Encoder
	// Clusters is their file and Motifs are by class; nil where no image is distilled.
	Clusters []byte
	Motifs   [][]distill.Motif
	chosen   [][]int // of the base's public images, by class; the network draws those without
}

// NewTeaching holds a teacher's file against a recipe, its number of classes and a base.
func NewTeaching(how results.Teaching, file []byte, classes int, base *pretrained.Base) (*Teaching, error) {
	if sha256Hex(file) != how.Hash {
		return nil, errors.New("it is damaged, or another run's")
	}
	t := &Teaching{Teaching: how, File: file, chosen: make([][]int, classes)}
	var err error
	if t.Teacher, err = teacher.Parse(file); err != nil {
		return nil, err
	}
	if t.Encoder = base.Encoder; t.Encoder == nil || t.Encoder.Hash != t.Teacher.Encoder {
		if t.Encoder, err = encoder.Shipped(); err != nil { // the base may have got its own since
			return nil, err
		}
	}
	switch {
	case t.Encoder.Hash != t.Teacher.Encoder, how.Knowledge != "" && how.Knowledge != base.Knowledge:
		return nil, fmt.Errorf("base %s lacks the encoder or the public images that its run had: give that run's base with --base", base.Source)
	case t.Teacher.Classes() != classes || t.Teacher.Dimensions() != t.Encoder.Dimensions():
		return nil, fmt.Errorf("it tells %d classes by %d features, not %d by %d", t.Teacher.Classes(), t.Teacher.Dimensions(), classes, t.Encoder.Dimensions())
	case how.Knowledge == "":
		return t, nil
	}
	features, err := base.PublicFeatures(t.Encoder)
	t.chosen = t.Teacher.Choose(features).ByClass
	return t, err
}

// ReadTeaching is NewTeaching of the file in a run's share/; nil where the recipe has no teacher.
func ReadTeaching(share string, recipe *results.Recipe, base *pretrained.Base) (*Teaching, error) {
	if recipe.Teacher == nil {
		return nil, nil
	}
	path := filepath.Join(share, TeacherFile)
	file, err := readBeside(path)
	if err != nil {
		return nil, err
	}
	t, err := NewTeaching(*recipe.Teacher, file, len(recipe.Classes), base)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if t.Distilling == (results.Distilling{}) {
		return t, nil
	}
	path = filepath.Join(share, ClustersFile)
	if file, err = readBeside(path); err != nil {
		return nil, err
	}
	if err := t.SetClusters(file, base); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return t, nil
}

func readBeside(path string) ([]byte, error) {
	file, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the adapter needs more files, and %s is missing: copy it there from the run's share/", path)
	}
	return file, err
}

// LabelSize is the number of probabilities that an image has: none without a teacher.
func (g *Generator) LabelSize() int {
	if g.Teaching == nil {
		return 0
	}
	return len(g.Classes)
}

// Balance corrects the soft labels of a whole set, in place, as teacher.Balance does.
func (g *Generator) Balance(soft []float32) { teacher.Balance(soft, g.LabelSize(), g.Class) }

// Label returns the soft labels, one after another, of the images from index first on, whose
// pixels are given. Those of a whole set are then to be given to Balance.
func (d *Drawer) Label(ctx context.Context, first int, pixels []uint8) (labels []float32, err error) {
	if d.Teaching == nil {
		return nil, nil
	}
	shape := d.Base.Codec().Image
	features := make([][]float32, len(pixels)/shape.Len())
	var unseen []int
	for i := range features {
		if id, _, ok := d.origin(first + i); ok {
			features[i] = d.Base.Public.Features[id]
		} else {
			unseen = append(unseen, i)
		}
	}
	images, err := dataset.NewMemory(shape.C, shape.H, shape.W, d.Classes, pixels, make([]uint16, len(features)))
	if err != nil {
		return nil, err
	}
	computed, err := d.mapper.Features(ctx, images, unseen)
	if err != nil {
		return nil, err
	}
	for at, i := range unseen {
		features[i] = computed[at]
	}
	for i, f := range features {
		labels = append(labels, d.Teaching.Teacher.Label(f, d.Class(first+i), d.Teaching.Temperature, d.Teaching.Trust)...)
	}
	return labels, nil
}
