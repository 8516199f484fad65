package tags

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/system/disk"
)

// Record is what a state folder keeps of the data that one run has read.
type Record struct {
	Tags []Tag // of the images and of the units' names, ascending
	// Units say whose each image is. They are nil in a stored record that does not tell.
	Units    []Unit
	Settings []byte // a text on the run; empty in a stored record that kept none
}

// NewRecord returns the record of some units.
func NewRecord(units []Unit, settings []byte) Record {
	r := Record{Units: units, Settings: settings}
	for _, u := range units {
		r.Tags = append(r.Tags, u.stored()...)
		if u.Name != (Tag{}) {
			r.Tags = append(r.Tags, u.Name)
		}
	}
	slices.SortFunc(r.Tags, compare)
	return r
}

// names returns the tags of the units' names.
func (r Record) names() []Tag { return r.Tags[len(Images(r.Tags)):] }

const (
	// In a file of the first format the tags ascend. In one of the second they stand unit after unit, each followed by
	// a byte of flags.
	magicSorted = "dploda image tags 1\n"
	magic       = "dploda image tags 2\n"
	frame       = len(magic) + 16 + 8 + sha256.Size // magic, version, count, and the checksum

	// block is what the length of a file is a multiple of. Coordinators copy it to one another,
	// and TLS hides no lengths: by 17 bytes a tag they would tell of one image more or less.
	block = 64 << 10
)

const (
	beginsUnit = 1 << iota
	isName
	isFlat
	isConflicting // beside beginsUnit
)

// encode writes the magic, the version, the number of tags in eight bytes, the
// tags, the settings, zeros up to whole blocks, and a keyed checksum of all that.
func encode(key []byte, version [16]byte, r Record) []byte {
	b := []byte(magic)
	if r.Units == nil {
		b = []byte(magicSorted)
	}
	b = binary.BigEndian.AppendUint64(append(b, version[:]...), uint64(len(r.Tags)))
	if r.Units == nil {
		for _, t := range r.Tags {
			b = append(b, t[:]...)
		}
	}
	for _, u := range r.Units {
		firstFlags := len(b) + Size // a unit has a name or an image
		if u.Name != (Tag{}) {
			b = append(append(b, u.Name[:]...), isName)
		}
		for _, i := range u.Images {
			if b = append(append(b, i.Stored[:]...), 0); i.Flat {
				b[len(b)-1] = isFlat
			}
		}
		if b[firstFlags] |= beginsUnit; u.Conflicting {
			b[firstFlags] |= isConflicting
		}
	}
	b = append(b, r.Settings...)
	b = append(b, make([]byte, (block-(len(b)+sha256.Size)%block)%block)...)
	return append(b, checksum(key, b)...)
}

func decode(key []byte, version [16]byte, b []byte) (r Record, _ error) {
	if err := disk.NewerVersion(b, magic); err != nil {
		return r, err
	}
	width := Size + 1
	if bytes.HasPrefix(b, []byte(magicSorted)) {
		width = Size
	}
	if len(b) < frame || width != Size && !bytes.HasPrefix(b, []byte(magic)) {
		return r, errors.New("they are not image tags of this version")
	}
	body, seal := b[:len(b)-sha256.Size], b[len(b)-sha256.Size:]
	if !hmac.Equal(seal, checksum(key, body)) {
		return r, errors.New("their checksum is wrong")
	}
	body = body[len(magic):]
	if [16]byte(body) != version {
		return r, errors.New("they belong to another version than their name says")
	}
	count, body := binary.BigEndian.Uint64(body[16:]), body[24:]
	if uint64(len(body)/width) < count { // earlier versions wrote no zeros behind them
		return r, errors.New("their number is wrong")
	}
	entries := body[:width*int(count)]
	r.Settings = bytes.TrimRight(body[len(entries):], "\x00")
	if width != Size {
		return NewRecord(decodeUnits(entries), r.Settings), nil
	}
	for entry := range slices.Chunk(entries, Size) {
		r.Tags = append(r.Tags, Tag(entry))
	}
	if !slices.IsSortedFunc(r.Tags, compare) {
		return Record{}, errors.New("they are not in order")
	}
	return r, nil
}

func decodeUnits(entries []byte) (units []Unit) {
	for entry := range slices.Chunk(entries, Size+1) {
		flags := entry[Size]
		if flags&beginsUnit != 0 || units == nil {
			units = append(units, Unit{Conflicting: flags&isConflicting != 0})
		}
		if u := &units[len(units)-1]; flags&isName != 0 && Tag(entry) != (Tag{}) {
			u.Name = Tag(entry)
		} else {
			u.Images = append(u.Images, Image{Stored: Tag(entry), Flat: flags&isFlat != 0})
		}
	}
	return units
}

// checksum is keyed apart from the tags, which begin otherwise.
func checksum(key, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("dploda tags file\x00"))
	mac.Write(body)
	return mac.Sum(nil)
}
