package dataset

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// Kept is the cache: a folder in which Open stores what it has made of image files, so that those
// are not decoded again that have not changed. What lies there is as private as the images. Several
// processes may share it; nothing is lost with it but time.
type Kept struct {
	Folder string // "": there is no cache
	// Key is the one that Tags will be asked with; nil: it is not known, and so no tags are cached.
	Key []byte
	// Room tells how many bytes the disk of a folder has left.
	Room func(folder string) (uint64, error)
}

// cacheKey is all that decides what is made of a listing's files, beside the files.
type cacheKey string

func (k Kept) file(key cacheKey) cache.File {
	return cache.At(k.Folder, k.Room, string(key), ".images")
}

// eachImage reads the files of a listing on all cores, and yields each with each of its images.
func eachImage[T any](l *layout.Listing, progress func(done, of int), read func(datadir.File) []T) iter.Seq2[datadir.File, T] {
	return func(yield func(datadir.File, T) bool) {
		depth := prefetch
		if l.Volumes { // each gives many images
			depth = decoders()
		}
		for i, images := range prefetched(len(l.Images), depth, func(i int) []T { return read(l.Images[i]) }) {
			if progress != nil {
				progress(i+1, len(l.Images))
			}
			for _, image := range images {
				if !yield(l.Images[i], image) {
					return
				}
			}
		}
	}
}

// readThrough returns what is cached of a file's images or else what is computed of them, with the
// file's ID, from which sliceID derives those under which they may be cached. only is as in codec.Input.
func readThrough[T any](key cacheKey, l *layout.Listing, f datadir.File, s codec.Slices, only []int, cached func(cache.ID) (T, bool), compute func(codec.Image) (T, error)) ([]T, cache.ID, error) {
	var all []T
	var id cache.ID
	file, err := l.OpenFile(f)
	if err != nil {
		return nil, id, err
	}
	defer file.Close()
	in, err := codec.Input{File: file}.WithHeader(l.FS, f.Path)
	if err != nil {
		return nil, id, err
	}
	in.Only = only
	sequences, err := sequencesOf(f.Path, s)
	if err != nil {
		return nil, id, err
	}
	identify := func() cache.ID {
		info, err := file.Stat()
		if err != nil {
			return cache.ID{}
		}
		own := datadir.VersionOf(info)
		others := versionOfSequences(l.FS, sequences)
		if own == "" || others == "" {
			return cache.ID{}
		}
		return sha256.Sum256(fmt.Appendf(nil, "%s%s\x00%q %s %v %x %v %s", cache.Magic, key, f.Path, own, s, in.Header, only, others))
	}
	id = identify()
	for i := range max(s.Count*len(s.Planes()), 1) {
		if v, ok := cached(sliceID(id, i, true)); ok {
			return append(all, v), id, nil
		}
		v, ok := cached(sliceID(id, i, false))
		if !ok {
			break
		}
		all = append(all, v)
	}
	if sequences != nil {
		all, err = useSequences(l, sequences, s, only, compute)
	} else {
		all, err = codec.UseSlices(in, s, compute)
	}
	if identify() != id { // it changed meanwhile
		id = cache.ID{}
	}
	return all, id, err
}

// sliceID identifies image i of a file. The last one is marked, so that a damaged cache cannot
// shorten a volume.
func sliceID(file cache.ID, i int, last bool) cache.ID {
	if file == (cache.ID{}) {
		return file
	}
	return sha256.Sum256(fmt.Append(file[:], i, last))
}

// The flags of a cache's entry.
const (
	flagUnrotated  = 1 << iota // only Transform.Upright turns the image upright
	flagRare                   // it has codec.Image.Uncorrected pixels
	_                          // which caches may have set
	flagPartial                // the file holds further volumes
	flagVolume                 // it is the first slice that is read of a file with several
	flagMask                   // it looks like a segmentation mask
	flagContinuous             // it has continuous tones, as a photograph or a scan
	flagBlanked                // the window leaves nothing to see of it; only OpenUnlabelled finds this
)

// decoded is an image after its transform, or why it cannot be used.
type decoded struct {
	codec.Image
	cache.Entry
	offset int64 // of its pixels in the cache's file; 0: a miss
	err    error

	annotation annotation.Packed // which is not cached
	chosen     []int             // the slices that its file's masks have chosen; nil: evenly spaced ones
}

// imageCache is what was cached of a listing's images, and what is to be.
type imageCache struct {
	source  Source
	key     cacheKey
	mark    [sha256.Size]byte // keyMark of the tags' key
	before  cache.Images
	entries []cache.Entry
	missed  bool
}

func (s Source) openCache(l *layout.Listing, split Split) *imageCache {
	key := cacheKey(fmt.Sprintf("%#v", []any{l.Where, s.Layout, s.Transform, split}))
	return &imageCache{source: s, key: key, mark: keyMark(s.Kept.Key), before: s.Kept.file(key).OpenImages(), entries: make([]cache.Entry, 0, len(l.Images))}
}

func (c *imageCache) decode(l *layout.Listing, f datadir.File, only []int) []decoded {
	all, id, err := readThrough(c.key, l, f, c.source.Layout.Slices, only, c.find, c.source.transformed)
	if err != nil {
		return []decoded{{err: err}}
	}
	for i := range all {
		all[i].ID = sliceID(id, i, i == len(all)-1)
	}
	return all
}

// find gives who has a key only images with tags under it.
func (c *imageCache) find(id cache.ID) (d decoded, ok bool) {
	if c.source.Kept.Key == nil || c.mark == c.before.Key {
		d.C, d.H, d.W = c.before.C, c.before.H, c.before.W
		d.Entry, d.Pix, d.offset, ok = c.before.Find(id)
	}
	return d, ok
}

// add notes an image that Open has taken.
func (c *imageCache) add(d decoded) {
	c.entries, c.missed = append(c.entries, d.Entry), c.missed || d.offset == 0
}

// tags returns the tags of the images that were added, or nil if their key is not known.
func (c *imageCache) tags() [][16]byte {
	if c.source.Kept.Key == nil {
		return nil
	}
	tags := make([][16]byte, len(c.entries))
	for i, e := range c.entries {
		tags[i] = e.Tag
	}
	return tags
}

// store caches the images that were added, and none that is gone.
func (c *imageCache) store(images *builder) {
	file := c.source.Kept.file(c.key)
	switch tagged := c.before.Key != keyMark(nil); {
	case len(c.entries) == 0:
	case !c.missed && len(c.entries) == c.before.Len(), tagged && c.source.Kept.Key == nil:
		file.Touch()
	default:
		file.WriteImages(cache.Header{C: images.first.C, H: images.first.H, W: images.first.W, Key: c.mark}, c.entries, images.image)
	}
}

// keyMark tells keys apart, and nothing else of them.
func keyMark(key []byte) (mark [sha256.Size]byte) {
	if key == nil {
		return mark
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("dploda kept images\x00"))
	return [sha256.Size]byte(mac.Sum(nil))
}
