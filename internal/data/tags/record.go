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
	Tags []Tag // of the images and names of the units that the run reads, ascending
	// Units say whose each image is. They are nil in a stored record that does not tell.
	Units    []Unit
	Settings []byte // a text on the run; empty in a stored record that kept none
	// Partial says that a stored record has nothing but what its run read: no other unit or file, and no path.
	Partial bool
}

// NewRecord returns the record of some units.
func NewRecord(units []Unit, settings []byte) Record {
	r := Record{Units: units, Settings: settings}
	for _, u := range units {
		if u.Unread {
			continue
		}
		for _, i := range u.Images {
			r.Tags = append(r.Tags, i.Stored)
		}
		if u.Name != (Tag{}) {
			r.Tags = append(r.Tags, u.Name)
		}
	}
	slices.SortFunc(r.Tags, compare)
	return r
}

// Names returns the tags of the units' names.
func (r Record) Names() []Tag { return r.Tags[len(Images(r.Tags)):] }

const (
	// In a file of the first format the tags ascend. In the later ones they stand unit after unit, each followed by
	// its flags: one byte in the second format, and two in the third.
	magicSorted  = "dploda image tags 1\n"
	magicPartial = "dploda image tags 2\n"
	magic        = "dploda image tags 3\n"
	frame        = len(magic) + 16 + 8 + sha256.Size // magic, version, count, and the checksum

	// block is what the length of a file is a multiple of. Coordinators copy it to one another,
	// and TLS hides no lengths: by the bytes of a tag they would tell of one image more or less.
	block = 128 << 10
)

// flags say what a tag in a file stands for. Without isName, isPath or isLikeness it is an image's.
type flags uint16

const (
	beginsUnit flags = 1 << iota
	isName
	isFlat
	isConflicting // beside beginsUnit
	isUnread      // beside beginsUnit
	countsOnce    // beside beginsUnit
	isPassedOver
	isPath     // of the image before
	isLikeness // of the image before
)

// when returns the flags if a condition holds, and else none.
func (f flags) when(condition bool) flags {
	if condition {
		return f
	}
	return 0
}

type entry struct {
	tag   Tag
	flags flags
}

// entriesOf returns the entries of a unit, which has a name or an image.
func entriesOf(u Unit) []entry {
	var all []entry
	if u.Name != (Tag{}) {
		all = append(all, entry{u.Name, isName})
	}
	for _, i := range u.Images {
		all = append(all, entry{i.Stored, isFlat.when(i.Flat) | isPassedOver.when(i.PassedOver)})
		if i.Path != (Tag{}) {
			all = append(all, entry{i.Path, isPath})
		}
		for _, tag := range i.Likenesses {
			all = append(all, entry{tag, isLikeness})
		}
	}
	all[0].flags |= beginsUnit | isConflicting.when(u.Conflicting) | isUnread.when(u.Unread) | countsOnce.when(u.CountsOnce)
	return all
}

// encode writes the magic, the version, the number of tags in eight bytes, the
// tags, the settings, zeros up to whole blocks, and a keyed checksum of all that.
func encode(key []byte, version [16]byte, r Record) []byte {
	head, count := magic, 0
	var body []byte
	if r.Units == nil {
		head = magicSorted
		count = len(r.Tags)
		for _, t := range r.Tags {
			body = append(body, t[:]...)
		}
	}
	for _, u := range r.Units {
		for _, e := range entriesOf(u) {
			body = append(body, e.tag[:]...)
			body = binary.LittleEndian.AppendUint16(body, uint16(e.flags))
			count++
		}
	}
	b := append([]byte(head), version[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(count))
	b = slices.Concat(b, body, r.Settings)
	b = append(b, make([]byte, (block-(len(b)+sha256.Size)%block)%block)...)
	return append(b, checksum(key, b)...)
}

// flagBytes has the number of bytes that follow each tag, for each format.
var flagBytes = map[string]int{magicSorted: 0, magicPartial: 1, magic: 2}

func decode(key []byte, version [16]byte, b []byte) (Record, error) {
	if err := disk.NewerVersion(b, magic); err != nil {
		return Record{}, err
	}
	head := string(b[:min(len(b), len(magic))])
	extra, known := flagBytes[head]
	if len(b) < frame || !known {
		return Record{}, errors.New("they are not image tags of this version")
	}
	body, seal := b[:len(b)-sha256.Size], b[len(b)-sha256.Size:]
	if !hmac.Equal(seal, checksum(key, body)) {
		return Record{}, errors.New("their checksum is wrong")
	}
	body = body[len(magic):]
	if [16]byte(body) != version {
		return Record{}, errors.New("they belong to another version than their name says")
	}
	count := binary.BigEndian.Uint64(body[16:])
	body = body[24:]
	width := Size + extra
	if uint64(len(body)/width) < count { // a stored file may have no zeros behind them
		return Record{}, errors.New("their number is wrong")
	}
	entries := body[:width*int(count)]
	settings := bytes.TrimRight(body[len(entries):], "\x00")
	if head != magicSorted {
		r := NewRecord(decodeUnits(entries, width), settings)
		r.Partial = head == magicPartial
		return r, nil
	}
	r := Record{Settings: settings, Partial: true}
	for entry := range slices.Chunk(entries, Size) {
		r.Tags = append(r.Tags, Tag(entry))
	}
	if !slices.IsSortedFunc(r.Tags, compare) {
		return Record{}, errors.New("they are not in order")
	}
	return r, nil
}

func decodeUnits(entries []byte, width int) []Unit {
	var units []Unit
	for raw := range slices.Chunk(entries, width) {
		var wide [2]byte
		copy(wide[:], raw[Size:])
		f := flags(binary.LittleEndian.Uint16(wide[:]))
		if f&beginsUnit != 0 || units == nil {
			units = append(units, Unit{Conflicting: f&isConflicting != 0, Unread: f&isUnread != 0, CountsOnce: f&countsOnce != 0})
		}
		u := &units[len(units)-1]
		tag := Tag(raw)
		last := len(u.Images) - 1
		switch {
		case f&isName != 0 && tag != (Tag{}):
			u.Name = tag
		case f&isPath != 0 && last >= 0:
			u.Images[last].Path = tag
		case f&isLikeness != 0 && last >= 0:
			u.Images[last].Likenesses = append(u.Images[last].Likenesses, tag)
		default:
			u.Images = append(u.Images, Image{Stored: tag, Flat: f&isFlat != 0, PassedOver: f&isPassedOver != 0})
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
