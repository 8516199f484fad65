package dataset

import (
	"bytes"
	"os"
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

// TagUnits returns the units of some splits of one folder, with the tags of their names and images. A name that occurs in
// several splits is one unit. Likenesses take another decoding of every image.
func (g Grouping) TagUnits(key []byte, likenesses bool, sets ...*Opened) (units []tags.Unit, _ error) {
	type label struct {
		name string
		set  int
	}
	numbers := map[label]int{}
	for set, o := range sets {
		names, err := g.Names(o)
		if err != nil {
			return nil, err
		}
		images, err := o.TagsByImage(key, likenesses)
		if err != nil {
			return nil, err
		}
		for i, image := range images {
			own := label{names[i], set}
			lasts := g != Grouping{} && !ownUnitName.MatchString(own.name) // a path may be another person's next time
			if lasts {
				own.set = 0
			}
			if _, known := numbers[own]; !known {
				numbers[own], units = len(units), append(units, tags.Unit{})
				if lasts {
					units[numbers[own]].Name = NameTag(key, own.name)
				}
			}
			image.Set, image.Index = set, i
			units[numbers[own]].Images = append(units[numbers[own]].Images, image)
		}
	}
	return units, nil
}

// TagsByImage returns the tags of each image: as in Tags and, if asked, as in Likenesses with those of its mirror image.
func (o *Opened) TagsByImage(key []byte, likenesses bool) ([]tags.Image, error) {
	if likenesses {
		return eachStored(o, func(p codec.Image) tags.Image { return imageTags(p, key) })
	}
	stored := func(p codec.Image) tags.Image {
		return tags.Image{Stored: storedTag(p, key), Flat: p.Volume == nil && isBlank(p)}
	}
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
