package inspect

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/arrays"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// npzFacts are the arrays of a numpy archive.
type npzFacts struct {
	header
	Arrays  []arrayFacts `json:"arrays"`
	Classes []classFacts `json:"classes,omitempty"` // of arr_1, if it holds labels
}

type arrayFacts struct {
	Name  string `json:"name"`
	DType string `json:"dtype"`
	Shape []int  `json:"shape"`
}

type classFacts struct {
	Class  string `json:"class"`
	Images int    `json:"images"`
}

func (f *npzFacts) title() string {
	return fmt.Sprintf("a numpy archive of %s", terminal.Count(len(f.Arrays), "array"))
}

func (f *npzFacts) rows(t *terminal.Table) {
	for _, a := range f.Arrays {
		t.Row(a.Name, "%s %v", a.DType, a.Shape)
	}
	classRows(t, f.Classes)
}

func classRows(t *terminal.Table, classes []classFacts) {
	for _, c := range classes {
		t.Row("class "+c.Class, "%s", terminal.Count(c.Images, "image"))
	}
}

// maxArrays bounds the entries of an archive that are looked at.
const maxArrays = 1024

func inspectNPZ(path string) (facts, error) {
	z, err := zip.OpenReader(path)
	if err != nil {
		return nil, fmt.Errorf("%s is not a whole npz archive: %w", path, err)
	}
	defer z.Close()
	if len(z.File) > maxArrays {
		return nil, fmt.Errorf("%s is not an archive of samples: it has %d entries", path, len(z.File))
	}
	found := &npzFacts{header: header{"npz", path}}
	for _, file := range z.File {
		a, labels, err := readArray(file)
		if err != nil {
			return nil, fmt.Errorf("%s is damaged: its entry %q %w", path, file.Name, err)
		}
		found.Arrays = append(found.Arrays, a)
		if a.Name == "arr_1" || a.Name == "y" {
			found.Classes = labels
		}
	}
	return found, nil
}

// readArray reads a whole entry, whose checksum is verified thereby, and counts
// the values of one that may hold labels.
func readArray(file *zip.File) (arrayFacts, []classFacts, error) {
	a := arrayFacts{Name: strings.TrimSuffix(file.Name, ".npy")}
	r, err := file.Open()
	if err != nil {
		return a, nil, fmt.Errorf("cannot be opened: %w", err)
	}
	defer r.Close()
	array, err := arrays.OpenNPY(r)
	if err != nil {
		return a, nil, err
	}
	a.DType, a.Shape = dtype(array), array.Shape
	counts := map[int64]int{}
	labels := a.DType == "int64" && len(a.Shape) == 1
	err = array.Each(func(values []byte) error {
		for ; labels && len(values) > 0; values = values[array.Width:] {
			counts[int64(array.Number(values))]++
			labels = len(counts) <= maxClasses
		}
		return nil
	})
	if err != nil || !labels {
		return a, nil, err
	}
	var classes []classFacts
	for _, label := range slices.Sorted(maps.Keys(counts)) {
		classes = append(classes, classFacts{strconv.FormatInt(label, 10), counts[label]})
	}
	return a, classes, nil
}

// dtype is numpy's name of the type of an array's values.
func dtype(a *arrays.NPY) string {
	switch a.Kind {
	case 'b':
		return "bool"
	case 'U', 'S':
		return "text"
	}
	return map[byte]string{'u': "uint", 'i': "int", 'f': "float"}[a.Kind] + strconv.Itoa(8*a.Width)
}

// maxClasses is how many different values still count as labels.
const maxClasses = 1 << 12

// pngFacts is a picture.
type pngFacts struct {
	header
	Width    int `json:"width"`
	Height   int `json:"height"`
	Channels int `json:"channels"`
}

func (f *pngFacts) title() string {
	return fmt.Sprintf("a PNG picture of %d x %d pixels, %s", f.Width, f.Height, colours(f.Channels))
}

func colours(channels int) string {
	if channels == 1 {
		return "grey"
	}
	return "colour"
}

func inspectPNG(path string) (facts, error) {
	m, err := images.ReadPNG(path)
	if err != nil {
		return nil, err
	}
	return &pngFacts{header{"png", path}, m.W, m.H, m.C}, nil
}

// imageFolderFacts is a folder of PNG files by class.
type imageFolderFacts struct {
	header
	Classes  []classFacts `json:"classes"`
	Unsorted int          `json:"images_without_class,omitempty"` // with a metadata.csv, or with regions
	Width    int          `json:"width"`                          // of the first image, as Height and Channels
	Height   int          `json:"height"`
	Channels int          `json:"channels"`

	described string // what the Unsorted have in the place of a class
}

func (f *imageFolderFacts) title() string {
	if f.Classes == nil {
		return fmt.Sprintf("%s of %d x %d pixels, %s, with their %s", terminal.Count(f.Unsorted, "image"), f.Width, f.Height, colours(f.Channels), f.described)
	}
	n := f.Unsorted
	for _, c := range f.Classes {
		n += c.Images
	}
	return fmt.Sprintf("%s of %d x %d pixels, %s, in %s", terminal.Count(n, "image"), f.Width, f.Height, colours(f.Channels), terminal.Count(len(f.Classes), "class"))
}

func (f *imageFolderFacts) rows(t *terminal.Table) { classRows(t, f.Classes) }

// inspectImageFolder returns nil for a folder that is none: one with anything
// but folders in it, or no PNG file in these.
func inspectImageFolder(path string, entries []fs.DirEntry) (facts, error) {
	found := &imageFolderFacts{header: header{"image-folder", path}}
	first, labelled := "", disk.Exists(path, images.MetadataCSV)
	if found.described = "regions beside them"; labelled {
		found.described = "labels in " + images.MetadataCSV
	}
	for _, e := range entries {
		if slices.Contains(images.FolderTables, e.Name()) {
			continue
		}
		if (labelled || besidePairs(path)) && !e.IsDir() && filepath.Ext(e.Name()) == ".png" {
			first = cmp.Or(first, filepath.Join(path, e.Name()))
			found.Unsorted++
			continue
		}
		if !e.IsDir() {
			return nil, nil
		}
		files, err := os.ReadDir(filepath.Join(path, e.Name()))
		if err != nil {
			return nil, err
		}
		class := classFacts{Class: e.Name()}
		for _, file := range files {
			if filepath.Ext(file.Name()) != ".png" {
				return nil, nil
			}
			if first == "" {
				first = filepath.Join(path, e.Name(), file.Name())
			}
			class.Images++
		}
		found.Classes = append(found.Classes, class)
	}
	if first == "" {
		return nil, nil
	}
	m, err := images.ReadPNG(first)
	found.Width, found.Height, found.Channels = m.W, m.H, m.C
	return found, err
}

// idxFacts is a file of images or labels in MNIST's format. How often each
// label occurs is not said: the file may be the private one.
type idxFacts struct {
	header
	Type  string `json:"type"`
	Shape []int  `json:"shape"`
	Gzip  bool   `json:"gzip"`
}

func (f *idxFacts) title() string {
	packed := ""
	if f.Gzip {
		packed = ", gzipped"
	}
	return fmt.Sprintf("an idx file of %s %v%s", f.Type, f.Shape, packed)
}

var idxTypes = map[byte]string{arrays.IdxUint8: "uint8", arrays.IdxInt16: "int16"}

func looksLikeIdx(head []byte) bool {
	gzipped := bytes.HasPrefix(head, []byte("\x1f\x8b"))
	return gzipped || len(head) >= 4 && head[0] == 0 && head[1] == 0 && idxTypes[head[2]] != "" && head[3] >= 1 && head[3] <= 4
}

func inspectIdx(path string) (facts, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	x, err := arrays.DecodeIdx(io.Discard, f)
	if err != nil {
		return nil, fmt.Errorf("%s is not a readable idx file: %w", path, err)
	}
	return &idxFacts{header{"idx", path}, idxTypes[x.Type], x.Shape, x.Gzip}, nil
}

// sampledFacts is sample.json.
type sampledFacts struct {
	header
	results.Sampled
}

func (f *sampledFacts) title() string {
	return fmt.Sprintf("what %s were drawn from", terminal.Count(f.Sample.Images, "synthetic image"))
}

func (f *sampledFacts) rows(t *terminal.Table) {
	t.Row("run", "%s, %s", f.Run, f.RunID)
	if f.TestMode {
		t.Row("test mode", "the model was trained with predictable noise: NOT private")
	}
	t.Row("adapter", "sha256 %s", f.Adapter)
	t.Row("base", "sha256 %s", f.Base)
	if f.Prototypes != "" {
		t.Row("prototypes", "sha256 %s", f.Prototypes)
	}
	t.Row("images", "%d x %d x %d (channels, height, width)", f.Shape[0], f.Shape[1], f.Shape[2])
	if f.Proportional {
		t.Row("classes", "in their noised proportions")
	} else {
		t.Row("classes in turn", "%s", strings.Join(f.Turn, ", "))
	}
	if f.Where != nil {
		t.Row("where", "%s", strings.Join(f.Conditions(), " "))
	}
	t.Row("sampler", "%s, %s, guidance %g, eta %g", f.Sample.Sampler, terminal.Count(f.Sample.Steps, "step"), f.Sample.Guidance, f.Sample.Eta)
	if f.Seed != nil {
		t.Row("seed", "%d", *f.Seed)
	}
	t.Row("complete", "%s", yesNo(f.Complete))
}

func inspectSampled(path string, content []byte) (facts, error) {
	s, err := results.ParseSampled(path, content)
	if err != nil {
		return nil, err
	}
	return &sampledFacts{header{"sample", path}, *s}, nil
}
