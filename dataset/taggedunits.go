package dataset

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/data/tags"
)

// ownUnitName matches the results of roster.ownUnit.
var ownUnitName = regexp.MustCompile(`^own-[0-9a-f]{32}$`)

// NameTag returns the tag by which the unit with a name is known in any later data set. The name is folded, since the
// next export may write the patient 0042 as 42 or 42.0.
func NameTag(key []byte, name string) tags.Tag {
	return tags.OfName(key, "="+table.Fold(table.ClassName(name))) // "0" folds to nothing
}

// TagUnits returns all units of the folder that some splits were read from, with the tags of their names and of all their
// files. That includes the units and files that the splits leave out. A name that occurs in several splits is one unit.
// Likenesses take another decoding of every image.
func (g Grouping) TagUnits(key []byte, likenesses bool, sets ...*Opened) ([]tags.Unit, error) {
	c := tagCollector{key: key, named: g != Grouping{}, numbers: map[unitLabel]int{}}
	for set, o := range sets {
		whole, indices := o.inWholeFolder()
		names, err := g.Names(whole)
		if err != nil {
			return nil, err
		}
		images, err := whole.TagsByImage(key, likenesses)
		if err != nil {
			return nil, err
		}
		for i, image := range images {
			image.Set = set
			image.Index = indices[i]
			image.PassedOver = indices[i] < 0
			image.Path = tags.OfPath(key, whole.Path(i))
			c.add(c.label(names[i], set), image)
		}
		if err := c.addUnread(whole, set, g.unreadFiles(whole, names), likenesses); err != nil {
			return nil, err
		}
	}
	return c.finish(), nil
}

// inWholeFolder returns the data set of which o is a part, and the index in o of each of its images; -1 if o lacks it.
func (o *Opened) inWholeFolder() (whole *Opened, indices []int) {
	places := make([]int, o.Len())
	for i := range places {
		places[i] = i
	}
	for ; o.whole != nil; o = o.whole {
		places = pick(o.kept, places)
	}
	all := slices.Repeat([]int{-1}, o.Len())
	for i, place := range places {
		all[place] = i
	}
	return o, all
}

// unreadFile is a file of a unit that no run with these settings reads.
type unreadFile struct{ file, unit string }

// unreadFiles returns the slices that are passed over, and the DICOM files that are skipped. names are those of the
// images' units.
func (g Grouping) unreadFiles(o *Opened, names []string) []unreadFile {
	if o.passedOver == nil && o.skipped == nil {
		return nil
	}
	unitOf := map[string]string{}
	for i, file := range o.Names {
		unitOf[file] = names[i]
	}
	var all []unreadFile
	for _, s := range o.series {
		read := slices.IndexFunc(s, func(f taggedFile) bool { return unitOf[f.file] != "" })
		for _, f := range s {
			if read >= 0 && unitOf[f.file] == "" { // a series lies in one unit where slices are passed over
				all = append(all, unreadFile{f.file, unitOf[s[read].file]})
			}
		}
	}
	for _, file := range o.passedOver {
		if lead := o.source.leadOf(file); lead != file && unitOf[lead] != "" { // it is a further sequence of that case
			all = append(all, unreadFile{file, unitOf[lead]})
		}
	}
	if o.skipped == nil || g == (Grouping{}) {
		return all
	}
	r := roster{n: len(o.skipped), names: o.skipped, leftOut: o.Names, unsure: true, source: o.source, split: o.split, root: o.root}
	u, err := g.named(r)
	if err != nil || u.nameOf == nil { // the owner need not say whose a skipped file is
		return all
	}
	for i, file := range o.skipped {
		all = append(all, unreadFile{file, u.nameOf(i)})
	}
	return all
}

// unitLabel tells a unit from the others of its folder.
type unitLabel struct {
	name string
	set  int // -1 for a name that lasts
}

// tagCollector gathers images into units.
type tagCollector struct {
	key     []byte
	named   bool
	numbers map[unitLabel]int
	units   []tags.Unit
}

func (c *tagCollector) label(name string, set int) unitLabel {
	if c.named && !ownUnitName.MatchString(name) { // a path may be another person's next time
		return unitLabel{name, -1}
	}
	return unitLabel{name, set}
}

func (c *tagCollector) add(label unitLabel, image tags.Image) {
	n, known := c.numbers[label]
	if !known {
		n = len(c.units)
		c.numbers[label] = n
		c.units = append(c.units, tags.Unit{})
		if label.set < 0 {
			c.units[n].Name = NameTag(c.key, label.name)
		}
	}
	c.units[n].Images = append(c.units[n].Images, image)
}

// addUnread adds files to the units that are there. It passes over a damaged one, which no run has read.
func (c *tagCollector) addUnread(o *Opened, set int, files []unreadFile, likenesses bool) error {
	files = slices.DeleteFunc(files, func(f unreadFile) bool {
		_, known := c.numbers[c.label(f.unit, set)]
		return !known
	})
	if len(files) == 0 {
		return nil
	}
	l, err := o.source.list(o.split)
	if err != nil {
		return errChanged
	}
	defer l.Close()
	read := func(n int) []tags.Image {
		var images []tags.Image
		_ = o.source.withFile(l, files[n].file, func(p codec.Image) {
			if likenesses {
				images = append(images, imageTags(p, c.key))
			} else {
				images = append(images, storedTags(p, c.key))
			}
		})
		return images
	}
	for n, images := range inOrder(len(files), read) {
		for _, image := range images {
			image.PassedOver = true
			image.Path = tags.OfPath(c.key, path.Join(o.root, files[n].file))
			c.add(c.label(files[n].unit, set), image)
		}
	}
	return nil
}

// finish marks the units of which no image is read. Their images then count as passed over only if they would be anyway.
func (c *tagCollector) finish() []tags.Unit {
	for n, u := range c.units {
		if slices.ContainsFunc(u.Images, func(i tags.Image) bool { return !i.PassedOver }) {
			continue
		}
		c.units[n].Unread = true
		for at, i := range u.Images {
			u.Images[at].PassedOver = i.Index >= 0
		}
	}
	return c.units
}

// TagsByImage returns the tags of each image: as in Tags and, if asked, as in Likenesses with those of its mirror image.
func (o *Opened) TagsByImage(key []byte, likenesses bool) ([]tags.Image, error) {
	if likenesses {
		return eachStored(o, func(p codec.Image) tags.Image { return imageTags(p, key) })
	}
	stored := func(p codec.Image) tags.Image { return storedTags(p, key) }
	if o.tags == nil || !bytes.Equal(o.tagsKey, key) {
		return eachStored(o, stored)
	}
	all := make([]tags.Image, o.Len())
	c, h, w := o.Shape()
	var flat []int // after the transform, which may have made them so
	for i := range all {
		if all[i].Stored = o.tags[i]; isBlank(codec.Image{C: c, H: h, W: w, Pix: o.Image(i)}) {
			flat = append(flat, i)
		}
	}
	if flat == nil {
		return all, nil
	}
	originals, err := eachStored(o.part(flat), stored)
	for i, image := range originals {
		all[flat[i]] = image
	}
	return all, err
}

func storedTags(p codec.Image, key []byte) tags.Image {
	return tags.Image{Stored: storedTag(p, key), Flat: p.Volume == nil && isBlank(p)}
}

func imageTags(p codec.Image, key []byte) tags.Image {
	const mirrored = 2 // an orientation
	like := slices.Concat(likenessesOf(p, key), likenessesOf(p.Upright(mirrored), key))
	return tags.Image{Stored: storedTag(p, key), Flat: len(like) == 0, Likenesses: like}
}

// TagsOfFile returns the tags, with likenesses, of the image or volume in a file.
func TagsOfFile(key []byte, path string) ([]tags.Image, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in, err := codec.Input{File: file}.WithHeader(os.DirFS(filepath.Dir(path)), filepath.Base(path))
	if err != nil {
		return nil, err
	}
	return codec.UseSlices(in, codec.Slices{Count: 1}, func(p codec.Image) (tags.Image, error) { return imageTags(p, key), nil })
}
