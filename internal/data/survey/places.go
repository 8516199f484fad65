package survey

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// A pairing pairs images with the annotation files of one format, and finds the annotation.Places that describe the
// pairs.
type pairing struct {
	datadir.Dir
	spec    annotation.Spec
	images  []string
	covered map[string]*coverage // the images that have an annotation
	claimed map[string]bool      // the files that hold their annotations
	damage  string               // why a file that serves many images cannot be read
	rivals  [2]string            // two such files that mark the same category in one image
}

// coverage is where an image's annotation lies.
type coverage struct {
	place      int
	files      []string
	categories []string // the image's categories, if its file serves many images
}

const (
	maxPlaces = 16
	// Places are published, so each but the first must serve more images than one person is likely to have.
	fewPlaced = 4
)

// located returns the images for which a place has an annotation. In formats with one file for each image, it skips the
// images that an earlier place covers.
func (p *pairing) located(place annotation.Place) map[string]*coverage {
	spec, found := p.spec, map[string]*coverage{}
	spec.Places = []annotation.Place{place}
	r, err := annotation.NewReader(spec, p.Dir, codec.Slices{})
	if err != nil {
		return nil
	}
	for _, image := range p.images {
		if l, err := r.Locate(image); err == nil && (p.covered[image] == nil || annotation.Shared(spec.Format)) {
			found[image] = &coverage{len(p.spec.Places), l.Files, l.Categories()}
		} else if err != nil && p.damage == "" && !errors.Is(err, annotation.ErrMissing) {
			p.damage = image + " " + err.Error()
		}
	}
	return found
}

func (p *pairing) add(place annotation.Place, found map[string]*coverage) {
	if len(found) == 0 {
		return
	}
	p.spec.Places = append(p.spec.Places, place)
	for _, image := range slices.Sorted(maps.Keys(found)) {
		c := found[image]
		for _, file := range c.files {
			p.claimed[file] = true
		}
		before := p.covered[image]
		if before == nil {
			p.covered[image] = c
			continue
		}
		if slices.ContainsFunc(c.categories, func(category string) bool { return slices.Contains(before.categories, category) }) {
			p.rivals = [2]string{before.files[0], c.files[0]}
		}
		before.categories = append(before.categories, c.categories...)
	}
}

// alternative finds a claimed file and a stray file of the same name in sibling folders, such as liver/1.png and
// kidney/1.png. The folders may then stand for kinds of region.
func (p *pairing) alternative(stray []string) (own, other string) {
	key := func(file string) string { return path.Join(path.Dir(path.Dir(file)), path.Base(file)) }
	claimed := map[string]string{}
	for _, file := range slices.Sorted(maps.Keys(p.claimed)) {
		if folder := path.Base(path.Dir(file)); !isGeneric(folder) && !onlyMasks.MatchString(folder) {
			claimed[key(file)] = file
		}
	}
	for _, file := range stray {
		if own, ok := claimed[key(file)]; ok {
			return own, file
		}
	}
	return "", ""
}

// A cut splits a file's name into three parts. An image and its annotation share the middle one: for 17_mask.png that
// is 17.
type cut struct{ file, before, name, after string }

var (
	maskPrefix  = regexp.MustCompile(`(?i)^(masks?|labels?|segmentation|seg|gt|annotation)[-_ ]?`)
	imagePrefix = regexp.MustCompile(`(?i)^(images?|img|volume|frame|scan)[-_ ]?`)
)

// cutsOf returns the ways to cut a file's name, the likeliest first.
func cutsOf(file string, isImage bool) []cut {
	stem, prefix := annotation.StemOf(path.Base(file)), maskPrefix
	cuts := []cut{{file, "", stem, ""}}
	last := strings.LastIndexAny(stem, "-_")
	if m := maskFile.FindStringSubmatch(stem); m != nil && !isImage {
		cuts = append(cuts, cut{file, "", m[1], m[2]})
	} else if last > 0 && isImage {
		cuts = append(cuts, cut{file, "", stem[:last], stem[last:last+1] + "*"})
	}
	if isImage {
		prefix = imagePrefix
	}
	if before := prefix.FindString(stem); before != "" && before != stem {
		cuts = append(cuts, cut{file, before, stem[len(before):], ""})
	} else if before != "" && !isImage { // only its folder tells the image
		cuts = append(cuts, cut{file, before, path.Dir(file) + "/", ""})
	}
	if isImage {
		cuts = append(cuts, cut{file, "*", path.Dir(file) + "/", ""})
	}
	return cuts
}

// pairFiles derives a place from each file that no earlier place explains, together with the image whose path is most
// like the file's.
func (p *pairing) pairFiles(files []string) {
	if len(files) == 0 {
		return
	}
	byName := map[string][]cut{}
	for _, image := range p.images {
		for _, c := range cutsOf(image, true) {
			byName[c.name] = append(byName[c.name], c)
		}
	}
	const mostDerived = 2000 // each may look at every image
	tried, derived := map[annotation.Place]bool{}, 0
	for _, file := range files {
		if p.claimed[file] || len(tried) == 2*maxPlaces || derived == mostDerived {
			continue
		}
		for _, c := range cutsOf(file, false) {
			if byName[c.name] == nil {
				continue
			}
			derived++
			image := slices.MaxFunc(byName[c.name], func(a, b cut) int {
				return cmp.Or(kinship(a.file, file)-kinship(b.file, file), len(b.before+b.after)-len(a.before+a.after))
			})
			if place := placeOf(image, c); !tried[place] && !ofOtherClass(image.file, file) && len(p.spec.Places) < maxPlaces {
				tried[place] = true
				if found := p.located(place); len(found) > fewPlaced || p.spec.Places == nil {
					p.add(place, found)
				}
			}
			break
		}
	}
}

// ofOtherClass reports whether an image and an annotation lie in folders of different classes, as good/000.png and
// ground_truth/crack/000_mask.png do.
func ofOtherClass(image, note string) bool {
	own, other := path.Base(path.Dir(image)), path.Base(path.Dir(note))
	return !isGeneric(own) && !isGeneric(other) && !maskFolder.MatchString(other) && !strings.Contains(other, own) &&
		slices.ContainsFunc(foldersOf(note), maskFolder.MatchString)
}

func foldersOf(file string) []string {
	parts := strings.Split(file, "/")
	return parts[:len(parts)-1]
}

// partOf returns the word for a split, such as train, test or val, that a path contains, or "".
func partOf(file string) string {
	return strings.ToLower(partWord.FindString(file))
}

var partWord = regexp.MustCompile(`(?i)train|test|val`)

// kinship scores how alike two paths are: 2 for each folder name that they share, and 1 more if they are of the same
// split.
func kinship(a, b string) (n int) {
	others := foldersOf(b)
	for _, folder := range foldersOf(a) {
		if slices.Contains(others, folder) {
			n += 2
		}
	}
	if partOf(path.Dir(a)) == partOf(b) {
		n++
	}
	return n
}

// placeOf puts wildcards where the paths of an image and its annotation agree.
func placeOf(image, note cut) annotation.Place {
	from, to, head, tail := foldersOf(image.file), foldersOf(note.file), "", ""
	for len(from) > 0 && len(to) > 0 && from[0] == to[0] {
		from, to, head = from[1:], to[1:], head+"*/"
	}
	for len(from) > 0 && len(to) > 0 && from[len(from)-1] == to[len(to)-1] {
		from, to, tail = from[:len(from)-1], to[:len(to)-1], "**/"
	}
	if len(from)+len(to) == 0 {
		head = "**/"
	}
	for i, folder := range from {
		if tail == "" && !isGeneric(folder) { // a class or a person, which the annotations' paths lack
			from[i] = "*"
		}
	}
	pattern := func(folders []string, c cut) string {
		name := "NAME"
		if strings.HasSuffix(c.name, "/") {
			name = ""
		}
		return head + strings.Join(append(folders, ""), "/") + tail + c.before + name + c.after
	}
	return annotation.Place{Images: pattern(from, image), At: pattern(to, note)}
}

// isGeneric reports whether a folder has a name such as train or images, and not the name of a class or a person.
func isGeneric(folder string) bool {
	return layout.IsPart(folder) || collectionName.MatchString(folder) || imagesFolder.MatchString(folder) || slices.Contains([]string{nnUNetTrain, nnUNetTest, "default"}, folder)
}

// pairCollection adds a place for a file with the annotations of many images, such as a COCO file. Of the images that
// it names, it takes those whose paths are most like its own.
func (p *pairing) pairCollection(file string) {
	found := p.located(annotation.Place{Images: "**", At: file})
	if len(found) == 0 || len(p.spec.Places) == maxPlaces {
		return
	}
	nearness := func(image string) int {
		if partOf(file) == "" {
			return kinship(image, file) / 2
		}
		return kinship(image, file)
	}
	nearest := 0
	for image := range found {
		nearest = max(nearest, nearness(image))
	}
	maps.DeleteFunc(found, func(image string, _ *coverage) bool { return nearness(image) < nearest })
	own, place := foldersOf(file), annotation.Place{Images: path.Join(commonFolder(slices.Collect(maps.Keys(found))), "**"), At: file}
	if len(own) > 0 && strings.HasPrefix(place.Images, path.Dir(file)+"/") && slices.ContainsFunc(own, func(f string) bool { return !isGeneric(f) }) {
		above := strings.Repeat("*/", len(own)) // wildcards, since the folders may be named after people
		place = annotation.Place{Images: above + "**", At: above + path.Base(file)}
		p.add(place, p.located(place))
		return
	}
	// Files are read together where their places have one pattern.
	together, patterns := map[string]bool{}, []string{place.Images}
	for image := range found {
		if before := p.covered[image]; before != nil && !together[p.spec.Places[before.place].Images] {
			other := p.spec.Places[before.place].Images
			together[other], patterns = true, append(patterns, other)
		}
	}
	place.Images = path.Join(commonFolder(patterns), "**")
	for i, other := range p.spec.Places {
		if together[other.Images] {
			p.spec.Places[i].Images = place.Images
		}
	}
	p.add(place, found)
}

// commonFolder returns the deepest folder that holds all the files.
func commonFolder(files []string) string {
	common := path.Dir(files[0])
	for _, file := range files {
		for common != "." && !strings.HasPrefix(file, common+"/") {
			common = path.Dir(common)
		}
	}
	return common
}

// head returns the first 64 KiB of a text file, without the zero bytes of UTF-16. It returns nil if the file cannot be
// opened.
func head(t datadir.Dir, file string) []byte {
	f, err := t.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	content, _ := io.ReadAll(io.LimitReader(f, 1<<16)) // what cannot be read does not match
	return bytes.ReplaceAll(content, []byte{0}, nil)
}

// columnsOf returns a table's column names and its first row.
func columnsOf(t datadir.Dir, file string) (names, first []string, _ error) {
	rows, err := annotation.OpenTable(t, file)
	if err != nil {
		return nil, nil, err
	}
	for row := range rows.Rows {
		first = row.Cells
		break
	}
	return rows.Columns, first, nil
}
