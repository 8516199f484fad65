package tags

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"slices"
)

// namePrefix begins the tag of a unit's name, and sorts it behind those of images.
var namePrefix = []byte{0xff, 0xff, 0xff, 0xff}

// OfName returns the tag of a unit's name, such as a patient's number. It tells a returning patient
// whose images are all new.
func OfName(key []byte, name string) Tag {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("dploda unit name\x00" + name))
	return Tag(mac.Sum(slices.Clone(namePrefix)))
}

// OfPath returns the tag of an image's path within its data folder, by which an erased image can be named.
func OfPath(key []byte, path string) Tag {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("dploda image path\x00" + path))
	return Tag(mac.Sum(nil))
}

// Merge returns the tags of all lists in ascending order.
func Merge(lists ...[]Tag) []Tag {
	all := slices.Concat(lists...)
	slices.SortFunc(all, compare)
	return all
}

// Images returns an ascending list without its tags of names. One image in 2³² counts as a name, here
// and in any list that it is compared with.
func Images(sorted []Tag) []Tag {
	var first Tag
	copy(first[:], namePrefix)
	at, _ := slices.BinarySearchFunc(sorted, first, compare)
	return sorted[:at]
}

func compare(a, b Tag) int { return bytes.Compare(a[:], b[:]) }
