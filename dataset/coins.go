package dataset

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
)

// Coins returns a number in [0, 1) for each unit: a keyed hash of the multiset of its images'
// pixels. It depends on no other unit and on no order. So two data sets that differ in one unit
// are divided into parts that differ in that unit at most, even for who knows the key; coins by
// a unit's number would all move when one is taken out. Labels are left out, so that an image
// which is there twice falls on one side.
func Coins(key []byte, d Dataset, units *Units) []float64 {
	mac := hmac.New(sha256.New, key)
	image := words("coin of an image")
	coins := make([]float64, units.Len())
	var tag [sha256.Size]byte
	for u := range coins {
		var sum [4]uint64
		for _, i := range units.Images(u) {
			mac.Reset()
			mac.Write(image)
			mac.Write(d.Image(int(i)))
			add(&sum, mac.Sum(tag[:0]))
		}
		mac.Reset()
		mac.Write(words("coin of a unit", sum[:]...))
		coins[u] = float64(binary.LittleEndian.Uint64(mac.Sum(tag[:0]))>>11) * 0x1p-53
	}
	return coins
}

// Select returns the units that keep accepts, numbered anew in their order. Their images keep
// their indices.
func (u *Units) Select(keep func(unit int) bool) *Units {
	some := &Units{starts: []uint32{0}}
	for unit := range u.Len() {
		if keep(unit) {
			some.images = append(some.images, u.Images(unit)...)
			some.starts = append(some.starts, uint32(len(some.images)))
		}
	}
	return some
}

// Repeated returns the units in a cycle, until there are at least n.
func (u *Units) Repeated(n int) *Units {
	if u.Len() == 0 || u.Len() >= n {
		return u
	}
	all := &Units{starts: []uint32{0}}
	for unit := range n {
		all.images = append(all.images, u.Images(unit%u.Len())...)
		all.starts = append(all.starts, uint32(len(all.images)))
	}
	return all
}
