package dataset

import (
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"slices"
)

// An Inventory has an entry for each image of a data set: a keyed hash of what a run reads of the
// image, and one of its path. It is as private as the tags of the images.
type Inventory []byte

const (
	contentBytes = 8
	entryBytes   = contentBytes + 4
)

// TakeInventory returns d's Inventory under a key.
func TakeInventory(key []byte, d Dataset) Inventory {
	mac := hmac.New(sha256.New, key)
	all := make(Inventory, 0, entryBytes*d.Len())
	for i := range d.Len() {
		mac.Reset()
		mac.Write(words("inventory"))
		writeExample(mac, d, i)
		all = append(all, mac.Sum(nil)[:contentBytes]...)
		if o, ok := d.(*Opened); ok {
			_, _ = io.WriteString(mac, o.Path(i)) // a hash takes everything
		}
		all = append(all, mac.Sum(nil)[contentBytes:entryBytes]...)
	}
	return all
}

// AddedSince returns, in ascending order, the images that an earlier inventory does not have. Among equal
// images, such as the blank slices of two patients, the earlier one is the one that has kept its path.
func (now Inventory) AddedSince(then Inventory) (added []int) {
	for i := range len(now) / entryBytes {
		added = append(added, i)
	}
	missing := slices.Collect(slices.Chunk(then[:len(then)/entryBytes*entryBytes], entryBytes))
	for _, compared := range []int{entryBytes, contentBytes} {
		sought := map[string][]Inventory{}
		for _, entry := range missing {
			sought[string(entry[:compared])] = append(sought[string(entry[:compared])], entry)
		}
		added = slices.DeleteFunc(added, func(i int) bool {
			key := string(now[i*entryBytes:][:compared])
			if len(sought[key]) == 0 {
				return false
			}
			sought[key] = sought[key][1:]
			return true
		})
		missing = nil
		for _, entries := range sought {
			missing = append(missing, entries...)
		}
	}
	return added
}

// Without returns a data set and its units without some images, which are given in ascending order.
// Images that were drawn by code stay as they are.
func Without(d Dataset, units *Units, images []int) (Dataset, *Units) {
	o, ok := d.(*Opened)
	if !ok {
		return d, units
	}
	var kept []int
	for i := range o.Len() {
		if _, gone := slices.BinarySearch(images, i); !gone {
			kept = append(kept, i)
		}
	}
	part := o.part(kept)
	if units.withCopies != nil { // the unit that stood for its copies may be one that is left out
		return part, units.withCopies.restrictedTo(kept).WithoutCopies(part)
	}
	return part, units.restrictedTo(kept)
}
