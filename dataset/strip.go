package dataset

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/spool"
)

// stripLabels ends the name of the label file of NAME.png.
const stripLabels = "-labels-idx1-ubyte"

// stripFiles are the tall pictures of a split and their label files, found by
// their names: NAME.png with NAME-labels-idx1-ubyte, plain or .gz. Those whose
// NAME begins with test, val or t10k are held out.
func (p arrayFolder) stripFiles(split Split) (images, labels []string, err error) {
	matches, _ := fs.Glob(p.FS, "*"+stripLabels+"*") // the pattern is well formed
	last := ""
	for _, m := range matches { // in order: the plain file before the packed one
		name, rest, _ := strings.Cut(m, stripLabels)
		if m == last+stripLabels+".gz" || rest != "" && rest != ".gz" || heldOutStrip.MatchString(strings.ToLower(name)) != (split == Test) {
			continue
		}
		if !p.exists(name + ".png") {
			return nil, nil, fmt.Errorf("%s has labels for %s.png, which is not there", p.Where, name)
		}
		last = name
		images, labels = append(images, name+".png"), append(labels, m)
	}
	if len(images) == 0 && split == Train {
		return nil, nil, fmt.Errorf("the data folder %s has no PNG file to train on with its labels, NAME.png with NAME%s or NAME%[2]s.gz", p.Where, stripLabels)
	}
	return images, labels, nil
}

var heldOutStrip = regexp.MustCompile(`^(test|val|t10k)([-_.0-9]|$)`)

// readStrips reads tall pictures of n images of height H one below another,
// W wide and n·H tall, with n labels each.
func (p arrayFolder) readStrips(images, labels []string) (*labelled, error) {
	var l *labelled
	for i, name := range images {
		values, err := p.readLabels(labels[i])
		if err != nil {
			return nil, err
		}
		tall, err := p.readPicture(name)
		if err != nil {
			return nil, fmt.Errorf("%s %w", p.At(name), err)
		}
		part, err := cutStrip(tall, values)
		if err != nil {
			return nil, fmt.Errorf("%s with %s: %w", p.At(name), p.At(labels[i]), err)
		}
		if l == nil {
			l = part
			continue
		}
		if l.c != part.c || l.h != part.h || l.w != part.w {
			return nil, fmt.Errorf("%s has images of %d x %d pixels in %d channels, %s of %d x %d in %d", p.At(name), part.w, part.h, part.c, p.At(images[0]), l.w, l.h, l.c)
		}
		l.pixels.Append(part.pixels)
		l.labels = append(l.labels, part.labels...)
	}
	return l, nil
}

func (p arrayFolder) readPicture(name string) (codec.Image, error) {
	f, _, err := p.file(name)
	if err != nil {
		return codec.Image{}, fmt.Errorf("cannot be opened: %w", err)
	}
	defer f.Close()
	tall, err := codec.Decode(f)
	if err == nil && (tall.Levels != nil || tall.C == 4) {
		err = errors.New("has 16 bits a channel or transparent pixels: convert it")
	}
	return tall, err
}

// cutStrip cuts a tall picture into as many images as there are labels.
func cutStrip(p codec.Image, labels []uint16) (*labelled, error) {
	n := len(labels)
	switch {
	case n == 0:
		return nil, errors.New("there are no labels")
	case p.H%n != 0:
		return nil, errors.New("the picture's height is no multiple of the number of labels: each image takes the same number of rows")
	}
	l := &labelled{c: p.C, h: p.H / n, w: p.W, labels: labels, pixels: &spool.Buffer{}}
	plane := l.h * l.w
	for i := range n {
		for c := range p.C {
			l.pixels.Write(p.Pix[c*p.H*p.W+i*plane:][:plane])
		}
	}
	return l, nil
}
