package codec

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/codec/jpeg2000"
)

// dicomVolume is the frames of a file in their stored order.
func dicomVolume(content []byte, m *lease) (volume, error) {
	f, err := readDICOM(content, m)
	if err != nil {
		return volume{}, err
	}
	n, _ := strconv.Atoi(dicomText(f.facts[dicomFrames]))
	n = max(n, 1)
	shared, perFrame := f.elements(f.facts[dicomSharedFacts]), f.elements(f.facts[dicomFrameFacts])
	delete(f.facts, dicomFrames)
	delete(f.facts, dicomSharedFacts)
	if err := f.check(); err != nil {
		return volume{}, err
	}
	for _, item := range shared {
		f.applyGroups(item)
	}
	pixels, err := f.frames(n)
	return volume{n, sha256.Sum256(f.pixels), func(i int) (Image, error) {
		frame := *f
		if frame.facts, frame.pixels = maps.Clone(f.facts), pixels(i); i < len(perFrame) {
			frame.applyGroups(perFrame[i])
		}
		return frame.decode(m)
	}}, err
}

// elements are the items of a sequence, or the elements of an item, up to any damage.
func (f *dicomFile) elements(value []byte) (all []dicomElement) {
	for r := (dicomReader{value, f.order, f.implicit}); ; {
		e, err := r.next()
		if err == nil && e.open {
			e.value, err = r.contents(e)
		}
		if err != nil {
			return all
		}
		all = append(all, e)
	}
}

// applyGroups takes the rescaling and the window from the functional groups of an enhanced image
// (PS3.3, sections C.7.6.16.2.9 and C.7.6.16.2.10).
func (f *dicomFile) applyGroups(groups dicomElement) {
	for _, group := range f.elements(groups.value) {
		if group.tag != dicomFrameValues && group.tag != dicomFrameWindow {
			continue
		}
		for _, item := range f.elements(group.value) {
			for _, e := range f.elements(item.value) {
				if e.tag >= dicomCentre && e.tag <= dicomFunction || e.tag == dicomWindowTable {
					f.facts[e.tag] = e.value
				}
			}
		}
	}
}

// frames cuts the pixel data into n frames.
func (f *dicomFile) frames(n int) (func(i int) []byte, error) {
	if n == 1 {
		return func(int) []byte { return f.pixels }, nil
	}
	if f.isNative() {
		size := f.number(dicomRows) * f.number(dicomColumns) * f.number(dicomSamples) * f.number(dicomAllocated) / 8
		if f.photometric() == "YBR_FULL_422" {
			size = size / 3 * 2
		}
		if n > len(f.pixels)/size {
			return nil, errTruncated
		}
		f.swapWords()
		return func(i int) []byte { return f.pixels[i*size:][:size] }, nil
	}
	starts := f.frameStarts(n)
	if len(starts) != n {
		return nil, errors.New("is a DICOM file whose compressed frames cannot be told apart: " + unpackDICOM)
	}
	starts = append(starts, len(f.pixels))
	return func(i int) []byte { return f.pixels[starts[i]:starts[i+1]] }, nil
}

// frameStarts are the offsets in pixels of the fragments that begin a frame (PS3.5, section A.4).
// Without an offset table, these are the ones that begin like a JPEG or JPEG 2000 stream.
func (f *dicomFile) frameStarts(n int) (starts []int) {
	if len(f.fragments) == 0 {
		return nil
	}
	table, fragments, at := f.fragments[0], f.fragments[1:], 0
	for i, fragment := range fragments {
		begins := bytes.HasPrefix(fragment, []byte("\xff\xd8\xff")) || bytes.HasPrefix(fragment, []byte(jpeg2000.Magic))
		if len(table)/4 == n { // its offsets count the fragments' headers, too
			begins = len(starts) < n && int(binary.LittleEndian.Uint32(table[4*len(starts):])) == at+8*i
		}
		if begins || len(fragments) == n {
			starts = append(starts, at)
		}
		at += len(fragment)
	}
	return starts
}

// swapWords puts samples of 8 bits in order that were stored as big-endian words.
func (f *dicomFile) swapWords() {
	if f.words && f.syntax == dicomBigEndian && f.number(dicomAllocated) == 8 {
		for pair := range slices.Chunk(f.pixels, 2) {
			slices.Reverse(pair)
		}
		f.words = false
	}
}
