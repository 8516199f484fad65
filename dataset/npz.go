package dataset

import (
	"archive/zip"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// arrayNames are the names under which archives hold images and their labels:
// of dploda's and guided-diffusion's samples, Keras' data sets and MedMNIST. Where two
// of a line are there, no other names are looked for.
var arrayNames = map[Split][]arrayPair{
	Train: {{"x_train", "y_train"}, {"train_images", "train_labels"}, {"images", "labels"}, {"arr_0", "arr_1"}},
	Test:  {{"x_test", "y_test"}, {"test_images", "test_labels"}, {"val_images", "val_labels"}},
}

// arrayPair are the names of an array of images and of that of their labels. Each lies in
// a file NAME.npy, be it of a folder or of an npz archive, which is a zip file of such.
type arrayPair struct{ images, labels string }

// findArrays finds the arrays of a split and where they are; without such a held-out split
// the pair is empty. images, if given, is the training archive or, with labels, its two
// files. A held-out split is arrays of the same archive, or test.npz or val.npz beside it.
func findArrays(dir arrayFolder, images, labels []string, split Split) (in arrayFolder, pair arrayPair, err error) {
	if len(images) == 1 && len(labels) == 1 {
		if split == Test {
			return in, pair, nil
		}
		for _, name := range []string{images[0], labels[0]} {
			if !strings.HasSuffix(name, ".npy") {
				return in, pair, fmt.Errorf("%s is not a .npy file: data.images and data.labels name one each, or data.images alone an .npz archive", dir.At(name))
			}
		}
		return dir, arrayPair{strings.TrimSuffix(images[0], ".npy"), strings.TrimSuffix(labels[0], ".npy")}, nil
	}
	if len(images) > 0 {
		in, err = dir.npz(images[0])
	} else {
		in, err = trainingArrays(dir)
	}
	if err != nil {
		return in, pair, err
	}
	if pair = in.usualPair(split); pair != (arrayPair{}) {
		return in, pair, nil
	}
	if split == Test {
		for _, name := range []string{"test", "val"} {
			if !dir.exists(name + ".npz") {
				continue
			}
			beside, err := dir.npz(name + ".npz")
			if err != nil {
				return in, pair, err
			}
			if pair = cmp.Or(beside.usualPair(Test), beside.usualPair(Train)); pair == (arrayPair{}) {
				pair, err = beside.likelyPair(Train)
			}
			return beside, pair, err
		}
	}
	pair, err = in.likelyPair(split)
	return in, pair, err
}

// trainingArrays is train.npz, or the only archive with images and labels that is not held
// out by its name, or the folder itself if it has .npy files.
func trainingArrays(dir arrayFolder) (arrayFolder, error) {
	var found []string
	for _, name := range dir.named("*.npz") {
		switch {
		case name == "train.npz":
			return dir.npz(name)
		case name != "test.npz" && name != "val.npz":
			found = append(found, name)
		}
	}
	if i := slices.IndexFunc(sampledArrays, dir.exists); i >= 0 && len(found) > 1 && isSampled(dir.exists) {
		return dir.npz(sampledArrays[i])
	}
	if len(found) > 1 {
		// Beside them may be others, of features or results.
		if full := slices.DeleteFunc(slices.Clone(found), func(name string) bool { return !dir.holdsPair(name) }); len(full) > 0 {
			found = full
		}
	}
	switch {
	case len(found) == 1:
		return dir.npz(found[0])
	case len(found) > 1:
		return arrayFolder{}, fmt.Errorf("the data folder %s has several .npz files, %s and %s among them: give the path of one in the place of the folder, such as %s, or name one in data.images",
			dir.Where, found[0], found[1], terminal.Quote(dir.At(found[0])))
	case len(dir.named("*.npy")) > 0:
		return dir, nil
	}
	return arrayFolder{}, fmt.Errorf("the data folder %s has no .npz or .npy file to train on", dir.Where)
}

// holdsArrays says whether a folder has images with labels as arrays: beside folders of
// images may lie others, of features or results.
func (p arrayFolder) holdsArrays() bool {
	return slices.ContainsFunc(p.named("*.npz"), p.holdsPair) || p.holdsPair(".")
}

// holdsPair says whether an archive, or the folder itself, has images with labels to train on.
func (p arrayFolder) holdsPair(name string) bool {
	p.opened = &archive.Closers{}
	defer p.opened.Close()
	in := p
	if name != "." {
		var err error
		if in, err = p.npz(name); err != nil {
			return true // who reads it says what is wrong
		}
	}
	_, err := in.likelyPair(Train)
	return err == nil || in.usualPair(Train) != (arrayPair{})
}

// usualPair is the first pair of a split that has the names of arrayNames.
func (p arrayFolder) usualPair(split Split) arrayPair {
	for _, pair := range arrayNames[split] {
		if p.exists(pair.images+".npy") && p.exists(pair.labels+".npy") {
			return pair
		}
	}
	return arrayPair{}
}

// likelyPair is the pair of a split whose names say so in other words, such as X and y or
// tissue-test-images and tissue-test-labels. It refuses several, and no training split.
func (p arrayFolder) likelyPair(split Split) (arrayPair, error) {
	names := p.named("*.npy")
	labels := map[arrayName][]string{}
	for i, file := range names {
		names[i] = strings.TrimSuffix(file, ".npy")
		if n := readName(names[i]); n.role == "labels" {
			labels[n] = append(labels[n], names[i])
		}
	}
	for _, part := range map[Split][]string{Train: {"train", ""}, Test: {"test", "val"}}[split] {
		var pairs []arrayPair
		for _, name := range names {
			if n := readName(name); n.role == "images" && n.part == part {
				n.role = "labels"
				for _, beside := range labels[n] {
					pairs = append(pairs, arrayPair{name, beside})
				}
			}
		}
		if len(pairs) > 1 {
			return arrayPair{}, fmt.Errorf("%s has several arrays of images or labels, %s with %s and %s with %s: leave one of each, or name them in the config: data.folder: %s, data.images: [%s.npy], data.labels: [%s.npy]",
				p.Where, pairs[0].images, pairs[0].labels, pairs[1].images, pairs[1].labels, terminal.Quote(p.Where), pairs[0].images, pairs[0].labels)
		}
		if len(pairs) == 1 {
			return pairs[0], nil
		}
	}
	if split == Test {
		return arrayPair{}, nil
	}
	held := "no arrays"
	if len(names) > 0 {
		held = "the arrays " + strings.Join(names[:min(len(names), 8)], ", ")
	}
	return arrayPair{}, fmt.Errorf("%s has no images with labels, but %s: name them images and labels, X and y, x_train and y_train, or train_images and train_labels", p.Where, held)
}

// arrayName is what an array's name says.
type arrayName struct {
	role string // images, labels or ""
	part string // train, test, val or ""
	rest string // the other words
}

// meanings are the words in names of arrays.
var meanings = map[string]arrayName{
	"x": {role: "images"}, "images": {role: "images"}, "image": {role: "images"}, "imgs": {role: "images"}, "img": {role: "images"},
	"pictures": {role: "images"}, "pixels": {role: "images"}, "data": {role: "images"},
	"y": {role: "labels"}, "labels": {role: "labels"}, "label": {role: "labels"}, "targets": {role: "labels"}, "target": {role: "labels"},
	"classes": {role: "labels"}, "class": {role: "labels"},
	"train": {part: "train"}, "training": {part: "train"}, "test": {part: "test"}, "testing": {part: "test"},
	"val": {part: "val"}, "valid": {part: "val"}, "validation": {part: "val"},
	"xtrain": {role: "images", part: "train"}, "ytrain": {role: "labels", part: "train"},
	"xtest": {role: "images", part: "test"}, "ytest": {role: "labels", part: "test"},
	"xval": {role: "images", part: "val"}, "yval": {role: "labels", part: "val"},
}

// readName reads X_train, trainImages, tissue-test-labels and the like.
func readName(name string) arrayName {
	var words strings.Builder
	before := ' '
	for _, c := range name {
		if unicode.IsUpper(c) && unicode.IsLower(before) {
			words.WriteByte(' ')
		}
		words.WriteRune(unicode.ToLower(c))
		before = c
	}
	var n arrayName
	for word := range strings.FieldsFuncSeq(words.String(), func(c rune) bool { return strings.ContainsRune(" _-.", c) }) {
		m, known := meanings[word]
		if !known {
			n.rest += word + " "
		}
		n.role, n.part = cmp.Or(m.role, n.role), cmp.Or(m.part, n.part) // image_labels are labels
	}
	return n
}

// readArrayPair reads images and labels that belong together.
func readArrayPair(p arrayFolder, pair arrayPair, declared codec.Slices) (*labelled, error) {
	var l *labelled
	err := p.array(pair.images, func(a *npy, most int64) (err error) {
		l, err = a.images(most, declared)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := p.array(pair.labels, func(a *npy, most int64) (err error) {
		l.labels, l.names, err = a.classes()
		return err
	}); err != nil {
		return nil, err
	}
	if l.count() != len(l.labels) {
		return nil, problem.ArrayLengths.Errorf("%s: its arrays %s and %s do not belong together: they have different lengths", p.Where, pair.images, pair.labels)
	}
	l.labelSlices()
	return l, nil
}

// array calls f with one of p's arrays and how many bytes it may take at most.
func (p arrayFolder) array(name string, f func(a *npy, most int64) error) error {
	file, info, err := p.file(name + ".npy")
	if err != nil {
		return fmt.Errorf("%s cannot be read: its array %s cannot be unpacked: %w", p.Where, name, err)
	}
	defer file.Close()
	packed := info.Size()
	if entry, ok := info.Sys().(*zip.FileHeader); ok {
		packed = int64(entry.CompressedSize64)
	}
	a, err := openNPY(file)
	if err == nil {
		err = f(a, archive.MaxUnpacked(packed))
	}
	if err != nil {
		return fmt.Errorf("%s cannot be read: its array %s %w", p.Where, name, err)
	}
	return nil
}
