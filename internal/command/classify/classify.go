// Package classify applies a share's direct classifier to a recipient's images. It reads no private image, and costs no ε.
package classify

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// A File is a direct classifier, as it was read.
type File struct {
	*linearmodel.Model
	Path      string
	transform dataset.Transform
}

// Open reads the classifier of a run's folder, of its share/, or of a file. A file that the run wrote must match the statement beside it.
func Open(run string) (*File, error) {
	info, err := os.Stat(run)
	if err != nil {
		return nil, err
	}
	path := run
	if info.IsDir() {
		if disk.Exists(run, "share") {
			path = filepath.Join(run, "share")
		}
		name := results.ClassifierFile // of a direct run
		if disk.Exists(path, linearmodel.File) {
			name = linearmodel.File
		}
		path = filepath.Join(path, name)
	}
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if s, err := results.ReadStatement(filepath.Dir(path)); err == nil && s.Files[filepath.Base(path)] != "" && content != nil {
		if err := s.CheckFile(filepath.Base(path), content); err != nil {
			return nil, err
		}
	}
	model, err := linearmodel.Decode(content)
	if content == nil || errors.Is(err, linearmodel.ErrOtherKind) {
		return nil, fmt.Errorf("%s has no direct classifier that this command can read: only a run with the encoder trains one. "+
			"For another %s, see docs/recipient.md#other-classifiers", run, results.ClassifierFile)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f := &File{Model: model, Path: path}
	steps := f.Reading.Transform
	// The run's own images may have had its shape already, and a recipient's need not.
	steps.Channels = map[int]string{1: dataset.Grey, 3: dataset.RGB}[f.Image[0]]
	if len(steps.Resize)+len(steps.Crop)+len(steps.Pad) == 0 {
		steps.Resize = f.Image[1:]
	}
	f.transform = inputs.Transform(steps)
	return f, nil
}

// FindEncoder returns the folder that the run's config names, or else the encoder's name on the hub, or "".
func (f *File) FindEncoder() string {
	if spec, err := config.ReadRun(filepath.Join(filepath.Dir(f.Path), "..", "config.yaml")); err == nil && spec.Encoder() != "" {
		if m, err := vit.Load(spec.Encoder()); err == nil && f.Encoder.Check(m) == nil {
			return spec.Encoder()
		}
	}
	return f.Encoder.Source
}

// Options say what Run does. With neither Images nor Adapt, it only describes the classifier.
type Options struct {
	Encoder string // its folder
	Adapt   string // a folder of labelled images, to which the classifier is adapted first
	Save    string // a new file for the adapted classifier
	Images  string // as dataset.Transform.ReadUnlabelled takes them
}

// A Result has a classifier's answers.
type Result struct {
	File          string              `json:"file"`
	Encoder       string              `json:"encoder"` // its folder
	Labels        []linearmodel.Label `json:"labels"`
	Images        []string            `json:"images,omitempty"`
	Probabilities [][][]float32       `json:"probabilities,omitempty"` // [image][label][value]
}

// Run adapts the classifier and applies it, as far as the options ask.
func (f *File) Run(ctx context.Context, o Options) (*Result, error) {
	if o.Encoder == "" {
		return nil, fmt.Errorf("%s needs its run's encoder (sha256 %.12s…): give its folder or hf:OWNER/NAME with --encoder", f.Path, f.Encoder.Hash)
	}
	if o.Save != "" && disk.Exists(o.Save) {
		return nil, fmt.Errorf("%s is there already: choose another file with --save", o.Save)
	}
	encoder, err := vit.Load(o.Encoder)
	if err != nil {
		return nil, fmt.Errorf("--encoder: %w", err)
	}
	c, err := f.On(encoder, choice.Current(), runtime.NumCPU())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Encoder, err)
	}
	if o.Adapt != "" {
		if err := f.adapt(ctx, c, o.Adapt, o.Save); err != nil {
			return nil, err
		}
	}
	r := &Result{File: cmp.Or(o.Save, f.Path), Labels: f.Labels}
	if r.Encoder, err = filepath.Abs(o.Encoder); err != nil || o.Images == "" {
		return r, err
	}
	var data dataset.Dataset
	if data, r.Images, err = f.read(o.Images); err != nil {
		return nil, err
	}
	return r, c.EachInput(ctx, data, dataset.AllStudies(data), func(input []float32) { r.Probabilities = append(r.Probabilities, c.Probabilities(input)) })
}

func (f *File) read(path string) (dataset.Dataset, []string, error) {
	data, names, err := f.transform.ReadUnlabelled(path)
	if err != nil {
		return nil, nil, err
	}
	if c, h, w := data.Shape(); [3]int{c, h, w} != f.Image {
		return nil, nil, fmt.Errorf("%s is damaged: its transform does not give images of the shape %v", f.Path, f.Image)
	}
	return data, names, nil
}

// Text is a CSV table with each image's most likely value of each label, and that value's probability. Without images it describes the classifier.
func (r *Result) Text() string {
	var b strings.Builder
	if r.Images == nil {
		fmt.Fprintf(&b, "The classifier in %s tells these values apart:\n", r.File)
		for _, l := range r.Labels {
			fmt.Fprintf(&b, "  %q: %q\n", l.Name, l.Values)
		}
		return b.String()
	}
	header, table := []string{"image"}, csv.NewWriter(&b)
	for _, l := range r.Labels {
		header = append(header, l.Name, l.Name+probabilitySuffix)
	}
	rows := [][]string{images.Defused(header)}
	for i, name := range r.Images {
		row := []string{name}
		for j, p := range r.Probabilities[i] {
			best := linearmodel.Best(p)
			row = append(row, r.Labels[j].Values[best], strconv.FormatFloat(float64(p[best]), 'f', 3, 32))
		}
		rows = append(rows, images.Defused(row))
	}
	_ = table.WriteAll(rows) // a Builder takes all
	return b.String()
}

const probabilitySuffix = "_probability"
