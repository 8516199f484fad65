package safetensors

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"sort"

	"github.com/dploda/dploda/internal/system/disk"
)

// Write stores the tensors as F32, F16 or U8 at path, sorted by name and those of bytes last, with metadata (may
// be nil). The file appears whole or not at all and is durable on return.
// Equal arguments, in any order, give equal bytes.
func Write(path string, tensors []Tensor, metadata map[string]string) error {
	return disk.Stream(path, func(w io.Writer) error { return encode(w, tensors, metadata) })
}

// entryRoom is about what a tensor takes in the header beside its name.
const entryRoom = 96

// Encode returns the bytes that Write stores.
func Encode(tensors []Tensor, metadata map[string]string) ([]byte, error) {
	size := 0
	for _, t := range tensors {
		size += int(t.width())*(len(t.Data)+len(t.Bytes)) + len(t.Name) + entryRoom
	}
	var b bytes.Buffer
	b.Grow(size) // or a base's megabytes are copied at every doubling
	if err := encode(&b, tensors, metadata); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// Digest returns the SHA-256 of what Encode returns without metadata, and holds no copy of the tensors.
func Digest(tensors []Tensor) ([]byte, error) {
	h := sha256.New()
	err := encode(h, tensors, nil)
	return h.Sum(nil), err
}

func encode(w io.Writer, tensors []Tensor, metadata map[string]string) error {
	sorted := append([]Tensor(nil), tensors...)
	sort.Slice(sorted, func(i, j int) bool {
		a, b := sorted[i], sorted[j]
		if (a.Bytes == nil) != (b.Bytes == nil) {
			return a.Bytes == nil // or numbers would begin at odd places
		}
		return a.Name < b.Name
	})
	header, err := encodeHeader(sorted, metadata)
	if err != nil {
		return err
	}
	if _, err := w.Write(header); err != nil {
		return err
	}
	buffer := make([]byte, 0, 1<<14)
	for _, t := range sorted {
		if _, err := w.Write(t.Bytes); err != nil {
			return err
		}
		for data := t.Data; len(data) > 0; {
			n := min(len(data), cap(buffer)/4)
			buffer = buffer[:0]
			for _, v := range data[:n] {
				if t.Half {
					buffer = binary.LittleEndian.AppendUint16(buffer, toFloat16(v))
					continue
				}
				buffer = binary.LittleEndian.AppendUint32(buffer, math.Float32bits(v))
			}
			if _, err := w.Write(buffer); err != nil {
				return err
			}
			data = data[n:]
		}
	}
	return nil
}

// encodeHeader is the length and the JSON, padded with spaces so that the
// data begin at a multiple of 8 bytes, as the Python library writes it.
func encodeHeader(sorted []Tensor, metadata map[string]string) ([]byte, error) {
	var b bytes.Buffer
	b.Write(make([]byte, 8))
	b.WriteByte('{')
	if len(metadata) > 0 {
		b.WriteString(quote(metadataKey) + ":" + quote(metadata))
	}
	var at uint64
	for i, t := range sorted {
		if err := check(t, i > 0 && sorted[i-1].Name == t.Name); err != nil {
			return nil, err
		}
		if i > 0 || len(metadata) > 0 {
			b.WriteByte(',')
		}
		dims := append([]int{}, t.Dims...) // a scalar's shape is [], not null
		shape, err := json.Marshal(dims)
		if err != nil {
			return nil, err
		}
		dtype := map[uint64]string{4: "F32", 2: "F16", 1: "U8"}[t.width()]
		end := at + t.width()*uint64(len(t.Data)+len(t.Bytes))
		fmt.Fprintf(&b, `%s:{"dtype":"%s","shape":%s,"data_offsets":[%d,%d]}`, quote(t.Name), dtype, shape, at, end)
		at = end
	}
	b.WriteByte('}')
	for b.Len()%8 != 0 {
		b.WriteByte(' ')
	}
	header := b.Bytes()
	if len(header)-8 > maxHeader {
		return nil, errors.New("the names and metadata exceed the format's header limit")
	}
	binary.LittleEndian.PutUint64(header, uint64(len(header)-8))
	return header, nil
}

// width is the bytes of an element.
func (t Tensor) width() uint64 {
	switch {
	case t.Bytes != nil:
		return 1
	case t.Half:
		return 2
	}
	return 4
}

func check(t Tensor, duplicate bool) error {
	n, err := elements(t.Dims)
	switch {
	case err != nil:
		return fmt.Errorf("tensor %q has %w", t.Name, err)
	case n != uint64(len(t.Data)+len(t.Bytes)) || t.Data != nil && t.Bytes != nil:
		return fmt.Errorf("tensor %q has %d values, not those of its dimensions %v", t.Name, len(t.Data)+len(t.Bytes), t.Dims)
	case t.Name == metadataKey:
		return fmt.Errorf("no tensor can have the name %q", metadataKey)
	case duplicate:
		return fmt.Errorf("two tensors have the name %q", t.Name)
	}
	return nil
}

// quote is a JSON string, or an object with its keys sorted, without the escapes that are for HTML only.
func quote[T string | map[string]string](s T) string {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(s); err != nil {
		panic(err) // strings always encode
	}
	return string(bytes.TrimSuffix(b.Bytes(), []byte("\n")))
}
