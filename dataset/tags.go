package dataset

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"hash"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// Tags returns a keyed hash of each image of the sets, in ascending order: the first
// half of HMAC-SHA256 of its shape and decoded pixels, as they were before any
// transform: an image that is scaled in another way is the same image. So is one
// that is labelled anew, for the label is left out, and a grey one that was saved as RGB.
// Who does not have the key learns nothing from a tag, not even by guessing an image.
//
// Images that were transformed are decoded once more, unless the key was known when they were
// opened (Kept.Key); the error, which names none, is that they changed meanwhile.
func Tags(key []byte, sets ...Dataset) ([][16]byte, error) {
	var tags [][16]byte
	for _, d := range sets {
		if o, ok := d.(*Opened); ok && o.tags != nil && bytes.Equal(o.tagsKey, key) {
			tags = append(tags, o.tags...)
			continue
		}
		some, err := eachStored(d, func(p codec.Image) [16]byte { return storedTag(p, key) })
		if err != nil {
			return nil, err
		}
		tags = append(tags, some...)
	}
	sortTags(tags)
	return tags, nil
}

// Likenesses are, in ascending order, the tags of each image as it is and as other programs may
// have saved it: turned, since they lay photographs as the camera was held or upright and forget to
// say which, and the bytes of a grey one as the lower or the upper halves of 16 bits. One with a rare
// feature also has the tag of its codec.Image.Uncorrected pixels, by which stored domains know it.
// A blank image has none: it is nobody's, and so ties no two collections together.
func Likenesses(key []byte, sets ...Dataset) ([][16]byte, error) {
	var tags [][16]byte
	for _, d := range sets {
		some, err := eachStored(d, func(p codec.Image) [][16]byte { return likenessesOf(p, key) })
		if err != nil {
			return nil, err
		}
		if o, ok := d.(*Opened); ok {
			more, err := o.likenessesPassedOver(key)
			if err != nil {
				return nil, err
			}
			some = append(some, more...)
		}
		for _, all := range some {
			tags = append(tags, all...)
		}
	}
	sortTags(tags)
	return tags, nil
}

// likenessesPassedOver returns the likenesses of each file that is passed over, so that other slices of a series, or other
// sequences of a case, open no second budget.
func (o *Opened) likenessesPassedOver(key []byte) (all [][][16]byte, _ error) {
	if o.passedOver == nil {
		return nil, nil
	}
	l, err := o.source.list(o.split)
	if err != nil {
		return nil, errChanged
	}
	defer l.Close()
	for _, tags := range inOrder(len(o.passedOver), func(i int) [][16]byte {
		var tags [][16]byte
		_ = o.source.withFile(l, o.passedOver[i], func(p codec.Image) { tags = append(tags, likenessesOf(p, key)...) }) // no run has read a damaged one
		return tags
	}) {
		all = append(all, tags)
	}
	return all, nil
}

func likenessesOf(p codec.Image, key []byte) (all [][16]byte) {
	if p.Volume != nil {
		all = append(all, storedTag(p, key))
	}
	if isBlank(p) {
		return all
	}
	mac := hmac.New(sha256.New, key)
	for _, orientation := range []int{1, 3, 6, 8} { // cameras are not held mirrored
		all = append(all, tagOf(p.Upright(orientation), mac))
	}
	if p.Uncorrected != nil {
		if then, err := p.Uncorrected(); err == nil && !bytes.Equal(then.Pix, p.Pix) {
			all = append(all, tagOf(then, mac))
		}
	}
	if p = canonical(p); p.C == 1 {
		for _, q := range ofOtherDepth(p) {
			all = append(all, tagOf(q, mac))
		}
	}
	return all
}

// isBlank reports whether an image has several pixels, all of exactly one colour.
func isBlank(p codec.Image) bool {
	for plane := range slices.Chunk(p.Pix, p.H*p.W*p.Depth()) {
		if !bytes.Equal(plane[p.Depth():], plane[:len(plane)-p.Depth()]) {
			return false
		}
	}
	return p.H*p.W > 1
}

// PathsLike are the paths of the files that have one of their Likenesses among the known tags.
func (o *Opened) PathsLike(key []byte, known func(tag [16]byte) bool) ([]string, error) {
	like, err := eachStored(o, func(p codec.Image) bool { return slices.ContainsFunc(likenessesOf(p, key), known) })
	var paths []string
	for i := range like {
		if like[i] {
			paths = append(paths, o.Path(i))
		}
	}
	if err != nil {
		return nil, err
	}
	passedOver, err := o.likenessesPassedOver(key)
	for i, tags := range passedOver {
		if slices.ContainsFunc(tags, known) {
			paths = append(paths, path.Join(o.root, o.passedOver[i]))
		}
	}
	return slices.Compact(paths), err
}

// ofOtherDepth is a picture whose samples say no more than a byte each, with 8 and with 16 bits.
func ofOtherDepth(p codec.Image) []codec.Image {
	narrow := p
	if p.Levels != nil {
		halves := [2][]uint8{make([]uint8, len(p.Pix)/2), make([]uint8, len(p.Pix)/2)}
		var seen [2]uint8
		for i, v := range p.Pix {
			halves[i%2][i/2] = v
			seen[i%2] |= v
		}
		switch {
		case seen[0] == 0:
			narrow.Pix = halves[1]
		case seen[1] == 0 || saysBytesTwice(p.Pix):
			narrow.Pix = halves[0]
		default:
			return nil
		}
		narrow.Levels = nil
	}
	all := []codec.Image{narrow}
	for half := range 2 {
		wide := narrow
		wide.Levels, wide.Pix = codec.PlainLevels, make([]uint8, 2*len(narrow.Pix))
		for i, v := range narrow.Pix {
			wide.Pix[2*i+half] = v
		}
		all = append(all, wide)
	}
	return all
}

func sortTags(tags [][16]byte) {
	slices.SortFunc(tags, func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) })
}

// eachStored is do of each image as its file has it, computed on all cores.
func eachStored[T any](d Dataset, do func(codec.Image) T) ([]T, error) {
	if o, ok := d.(*Opened); ok && o.again != nil {
		return eachOriginal(o, do)
	}
	c, h, w := d.Shape()
	all := make([]T, 0, d.Len())
	for _, of := range inOrder(d.Len(), func(i int) T { return do(codec.Image{C: c, H: h, W: w, Pix: d.Image(i)}) }) {
		all = append(all, of)
	}
	return all, nil
}

// storedTag is one of Tags. One slice of a volume stands for all of it, so that other slices of the
// same volume open no second budget.
func storedTag(p codec.Image, key []byte) [16]byte {
	mac := hmac.New(sha256.New, key)
	if p.Volume == nil {
		return tagOf(p, mac)
	}
	mac.Write(words("volume"))
	mac.Write(p.Volume[:])
	return [16]byte(mac.Sum(nil))
}

// tagOf is the tag of an image's pixels.
func tagOf(p codec.Image, mac hash.Hash) [16]byte {
	p = canonical(p)
	mac.Reset()
	mac.Write(words("image", uint64(p.C), uint64(p.H), uint64(p.W)))
	mac.Write(p.Pix)
	return [16]byte(mac.Sum(nil))
}

// canonical is the image whose samples make its tag: a grey one where RGB says the same thing
// three times, and one of 8 bits where 16 say the same byte twice.
func canonical(p codec.Image) codec.Image {
	if p.Levels != nil && saysBytesTwice(p.Pix) {
		narrow := make([]uint8, len(p.Pix)/2)
		for i := range narrow {
			narrow[i] = p.Pix[2*i]
		}
		p.Pix, p.Levels = narrow, nil
	}
	n := p.H * p.W * p.Depth()
	if p.C == 3 && bytes.Equal(p.Pix[:n], p.Pix[n:2*n]) && bytes.Equal(p.Pix[:n], p.Pix[2*n:]) {
		p.C, p.Pix = 1, p.Pix[:n]
	}
	return p
}

// saysBytesTwice is so where 8 bits were widened to 16: white is 0xff there and 0xffff here.
func saysBytesTwice(pix []uint8) bool {
	for i := 0; i < len(pix); i += 2 {
		if pix[i] != pix[i+1] {
			return false
		}
	}
	return true
}
