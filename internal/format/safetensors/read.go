package safetensors

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

// Read returns the tensors of the file at path, in the order of their bytes,
// and its metadata (nil where it has none). The error names the path.
func Read(path string) ([]Tensor, map[string]string, error) { return ReadSome(path, nil) }

// ReadSome is Read for the tensors whose names are wanted, which may be of bytes, too. The
// others may be of any type.
func ReadSome(path string, wanted func(name string) bool) ([]Tensor, map[string]string, error) {
	info, err := os.Stat(path) // before it is opened: a pipe waits there for somebody to write
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("%s is not a safetensors file but a %s", path, kind(info.Mode()))
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil {
		return nil, nil, err
	}
	tensors, metadata, err := decode(bufio.NewReaderSize(f, 1<<16), info.Size(), wanted)
	if err != nil {
		return nil, nil, fmt.Errorf("%s is not a readable safetensors file: %w", path, err)
	}
	return tensors, metadata, nil
}

func kind(m os.FileMode) string {
	if m.IsDir() {
		return "folder"
	}
	return "special file"
}

// Decode is Read for a file's content.
func Decode(content []byte) ([]Tensor, map[string]string, error) {
	return decode(bytes.NewReader(content), int64(len(content)), nil)
}

// DecodeSome is ReadSome for a file's content.
func DecodeSome(content []byte, wanted func(name string) bool) ([]Tensor, map[string]string, error) {
	return decode(bytes.NewReader(content), int64(len(content)), wanted)
}

// entry is one tensor of the header.
type entry struct {
	name       string
	dtype      string
	dims       []int
	begin, end uint64 // byte range after the header
	skipped    bool
}

// decode reads a file of size bytes. No allocation is larger than what size
// allows, whatever the header claims.
func decode(r io.Reader, size int64, wanted func(string) bool) ([]Tensor, map[string]string, error) {
	header, dataSize, err := readHeader(r, size)
	if err != nil {
		return nil, nil, err
	}
	entries, metadata, err := parseHeader(header)
	if err != nil {
		return nil, nil, err
	}
	for i, e := range entries {
		if wanted != nil {
			entries[i].skipped = !wanted(e.name)
		} else if e.dtype == "U8" {
			return nil, nil, unreadable(e)
		}
	}
	if err := checkLayout(entries, dataSize); err != nil {
		return nil, nil, err
	}
	tensors := make([]Tensor, 0, len(entries))
	for _, e := range entries {
		if e.skipped {
			if _, err := io.CopyN(io.Discard, r, int64(e.end-e.begin)); err != nil {
				return nil, nil, fmt.Errorf("tensor %q: %w", e.name, err)
			}
			continue
		}
		t, err := readTensor(r, e)
		if err != nil {
			return nil, nil, err
		}
		tensors = append(tensors, t)
	}
	return tensors, metadata, nil
}

func readHeader(r io.Reader, size int64) (header []byte, dataSize uint64, err error) {
	var length [8]byte
	if size < int64(len(length)) {
		return nil, 0, fmt.Errorf("it has %d bytes and no header", size)
	}
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, 0, err
	}
	n := binary.LittleEndian.Uint64(length[:])
	rest := uint64(size) - 8
	switch {
	case string(length[:]) == "version ":
		return nil, 0, errors.New("it is a Git LFS pointer, not the weights: run 'git lfs pull' in the clone, or fetch the model with 'hf download'")
	case n > rest && (bytes.HasPrefix(length[:], []byte("PK\x03\x04")) || bytes.HasPrefix(length[:], []byte("\x80\x02\x8a\x0a"))):
		return nil, 0, errors.New("it is a PyTorch pickle (.pth) or a zip archive under this name: take the model's safetensors file")
	case n > maxHeader:
		return nil, 0, fmt.Errorf("its header claims %d bytes, more than the format's limit of %d", n, maxHeader)
	case n > rest:
		return nil, 0, fmt.Errorf("it is truncated: the header claims %d bytes and %d follow", n, rest)
	}
	header = make([]byte, n)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, 0, err
	}
	return header, rest - n, nil
}

// parseHeader returns the entries by name. The decoder refuses a name that is given twice, as the format does.
func parseHeader(header []byte) (entries []entry, metadata map[string]string, err error) {
	var object map[string]jsontext.Value
	err = json.Unmarshal(header, &object)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok && syntax.Err == jsontext.ErrDuplicateName {
		return nil, nil, fmt.Errorf("its header gives the name %q twice", syntax.JSONPointer.LastToken())
	} else if err != nil || object == nil {
		return nil, nil, errors.New("its header is not a JSON object")
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if name == metadataKey {
			if json.Unmarshal(object[name], &metadata) != nil {
				return nil, nil, errors.New("its metadata are not strings")
			}
			continue
		}
		var fields struct {
			DType   string   `json:"dtype"`
			Shape   []int    `json:"shape"`
			Offsets []uint64 `json:"data_offsets"`
		}
		if json.Unmarshal(object[name], &fields) != nil {
			return nil, nil, fmt.Errorf("its header entry of tensor %q is malformed", name)
		}
		if fields.DType == "" || fields.Shape == nil || len(fields.Offsets) != 2 {
			return nil, nil, fmt.Errorf("its header entry of tensor %q lacks dtype, shape or two data_offsets", name)
		}
		entries = append(entries, entry{name: name, dtype: fields.DType, dims: fields.Shape, begin: fields.Offsets[0], end: fields.Offsets[1]})
	}
	return entries, metadata, nil
}

// checkLayout sorts the entries by offset and checks that each has the bytes
// of its shape and that together they cover the data without gap or overlap.
func checkLayout(entries []entry, dataSize uint64) error {
	slices.SortStableFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.begin, b.begin), cmp.Compare(a.end, b.end))
	})
	var at uint64
	for _, e := range entries {
		width, n, err := e.size()
		if err != nil {
			return err
		}
		switch {
		case e.begin < at:
			return fmt.Errorf("tensor %q overlaps the one before it", e.name)
		case e.begin > at:
			return fmt.Errorf("%d unused bytes lie before tensor %q", e.begin-at, e.name)
		case e.end < e.begin || !e.skipped && e.end-e.begin != n*width:
			return fmt.Errorf("tensor %q of dimensions %v and type %s does not fit its byte range %d to %d", e.name, e.dims, e.dtype, e.begin, e.end)
		case e.end > dataSize:
			return fmt.Errorf("it is truncated: tensor %q ends at byte %d of %d", e.name, e.end, dataSize)
		}
		at = e.end
	}
	if at != dataSize {
		return fmt.Errorf("%d bytes follow the last tensor", dataSize-at)
	}
	return nil
}

// size is the bytes of an element and their number; of no matter where it is skipped.
func (e entry) size() (width, n uint64, err error) {
	if e.skipped {
		return 0, 0, nil
	}
	if width = byteWidth(e.dtype); width == 0 {
		return 0, 0, unreadable(e)
	}
	if n, err = elements(e.dims); err != nil {
		err = fmt.Errorf("tensor %q has %w", e.name, err)
	}
	return width, n, err
}

func byteWidth(dtype string) uint64 {
	switch dtype {
	case "F32":
		return 4
	case "F16", "BF16":
		return 2
	case "U8":
		return 1
	}
	return 0
}

func unreadable(e entry) error {
	return fmt.Errorf("tensor %q has type %s; F32, F16 and BF16 are read", e.name, e.dtype)
}

// readTensor reads a checked entry's bytes, which come next.
func readTensor(r io.Reader, e entry) (t Tensor, err error) {
	t = Tensor{Name: e.name, Dims: e.dims}
	if e.dtype != "U8" {
		t.Data, err = readValues(r, e)
		return t, err
	}
	t.Bytes = make([]uint8, e.end-e.begin)
	if _, err := io.ReadFull(r, t.Bytes); err != nil {
		return t, fmt.Errorf("tensor %q: %w", e.name, err)
	}
	return t, nil
}

// readValues is readTensor for numbers.
func readValues(r io.Reader, e entry) ([]float32, error) {
	width := byteWidth(e.dtype)
	data := make([]float32, (e.end-e.begin)/width)
	buffer := make([]byte, min(e.end-e.begin, 1<<16))
	for done := 0; done < len(data); {
		n := min(len(data)-done, len(buffer)/int(width))
		chunk := buffer[:n*int(width)]
		if _, err := io.ReadFull(r, chunk); err != nil {
			return nil, fmt.Errorf("tensor %q: %w", e.name, err)
		}
		convert(data[done:done+n], chunk, e.dtype)
		done += n
	}
	return data, nil
}
