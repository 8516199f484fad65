// Package bases is a public base as the files of a folder: the manifest by whose
// hash a job names it, the pieces in which it travels, and a cache of folders made
// of them. It knows no model and no network.
package bases

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Prefix is in the config of a cluster's job before the hash of its base.
const Prefix = "sha256:"

// Limits of a base.
const (
	PieceSize     = 1 << 20 // bytes of every piece of a file but its last
	MaxSize       = 4 << 30 // bytes of the weights
	maxSmall      = 1 << 20 // bytes of every other file
	maxVocabulary = 8 << 20 // bytes of a tokenizer's large files
	// MaxManifest is more than the manifest of the largest base has.
	MaxManifest = 512 << 10
)

// The weights of a base, and those of the guide's encoder, which travels as a base does. A manifest needs one of them.
const (
	networkFile     = "diffusion_pytorch_model.safetensors"
	transformerFile = "model.safetensors"
)

// ShareFile is an archive of a run's released files. It travels as a base does, alone in its manifest.
const ShareFile = "share.tar"

// LicenceFile holds the licence of a base. Its name says that, in a share, it is not the licence of the images.
const LicenceFile = "LICENSE-BASE.txt"

// files lists the files that a base may have, and the most bytes of each. No other name is ever read, sent or written.
var files = []struct {
	name     string
	most     int64
	required bool
}{
	{LicenceFile, maxSmall, false},
	{"config.json", maxSmall, true},
	{networkFile, MaxSize, false},
	{"dploda.json", maxSmall, false},
	{"encoder.safetensors", 256 << 20, false},
	{transformerFile, MaxSize, false},
	{"preprocessor_config.json", maxSmall, false},
	{"public.safetensors", 512 << 20, false},
	{"scheduler_config.json", maxSmall, false},
	{ShareFile, MaxSize, false},
	{"text_encoder/config.json", maxSmall, false},
	{"text_encoder/model.safetensors", 3 << 29, false},
	{"tokenizer/added_tokens.json", maxSmall, false},
	{"tokenizer/merges.txt", maxVocabulary, false},
	{"tokenizer/special_tokens_map.json", maxSmall, false},
	{"tokenizer/tokenizer.json", maxVocabulary, false},
	{"tokenizer/tokenizer_config.json", maxSmall, false},
	{"tokenizer/vocab.json", maxVocabulary, false},
	{"vae/config.json", maxSmall, false},
	{"vae/diffusion_pytorch_model.safetensors", 1 << 30, false},
}

// Hash is a SHA-256 hash.
type Hash [32]byte

func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Name is what a job's config calls the base.
func (h Hash) Name() string { return Prefix + h.String() }

// ParseName is the inverse of Name; false is another kind of name.
func ParseName(name string) (Hash, bool, error) {
	digits, ok := strings.CutPrefix(name, Prefix)
	if !ok {
		return Hash{}, false, nil
	}
	h, ok := parseHash(digits)
	if !ok {
		return Hash{}, true, fmt.Errorf("base %.80q is not %s and 64 hexadecimal digits in small letters", name, Prefix)
	}
	return h, true, nil
}

func parseHash(digits string) (h Hash, ok bool) {
	b, err := hex.DecodeString(digits)
	if err != nil || len(b) != len(h) || strings.ToLower(digits) != digits {
		return h, false
	}
	return Hash(b), true
}

// File is one file of a base.
type File struct {
	Name   string
	Size   int64  // bytes
	Pieces []Hash // of PieceSize bytes each but the last
}

// Manifest is what a base consists of, in ascending order of names.
type Manifest struct{ Files []File }

const manifestMagic = "dploda base 1"

// Encode returns the manifest's one spelling, whose hash names the base.
func (m Manifest) Encode() []byte {
	var b bytes.Buffer
	fmt.Fprintln(&b, manifestMagic)
	for _, f := range m.Files {
		fmt.Fprintln(&b, f.Name, f.Size)
		for _, h := range f.Pieces {
			fmt.Fprintln(&b, h)
		}
	}
	return b.Bytes()
}

// Hash names the base.
func (m Manifest) Hash() Hash { return sha256.Sum256(m.Encode()) }

// Size is the bytes of all files.
func (m Manifest) Size() (n int64) {
	for _, f := range m.Files {
		n += f.Size
	}
	return n
}

// Pieces are the hashes of all pieces, in order.
func (m Manifest) Pieces() (list []Hash) {
	for _, f := range m.Files {
		list = append(list, f.Pieces...)
	}
	return list
}

// Parse reads what Encode wrote and nothing else. It takes no name but those of a
// base's files.
func Parse(text []byte) (Manifest, error) {
	m, err := parse(text)
	if err != nil {
		return Manifest{}, fmt.Errorf("this is not the manifest of a base: %w", err)
	}
	return m, nil
}

func parse(text []byte) (m Manifest, err error) {
	if len(text) > MaxManifest {
		return m, fmt.Errorf("it has %d bytes, %d are allowed", len(text), MaxManifest)
	}
	body, ok := strings.CutPrefix(string(text), manifestMagic+"\n")
	if !ok {
		return m, errors.New("it does not begin as one of this version")
	}
	for line := range strings.Lines(body) {
		line = strings.TrimSuffix(line, "\n")
		name, digits, header := strings.Cut(line, " ")
		if !header {
			h, ok := parseHash(line)
			if !ok || len(m.Files) == 0 {
				return m, fmt.Errorf("%.70q is not the hash of a piece", line)
			}
			last := &m.Files[len(m.Files)-1]
			last.Pieces = append(last.Pieces, h)
			continue
		}
		size, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return m, fmt.Errorf("%.70q is not a file's size in bytes", digits)
		}
		m.Files = append(m.Files, File{Name: name, Size: size})
	}
	if err := m.check(); err != nil {
		return m, err
	}
	if !bytes.Equal(m.Encode(), text) {
		return m, errors.New("it is not written as this version writes it")
	}
	return m, nil
}

// check holds names, order, sizes and numbers of pieces.
func (m Manifest) check() error {
	at, share := 0, len(m.Files) == 1 && m.Files[0].Name == ShareFile
	for _, f := range m.Files {
		for at < len(files) && files[at].name != f.Name && (share || !files[at].required) {
			at++
		}
		if at == len(files) || files[at].name != f.Name || f.Name == ShareFile && !share {
			return fmt.Errorf("a base has no file %.80q at this place", f.Name)
		}
		if f.Size < 1 || f.Size > files[at].most {
			return fmt.Errorf("%s has %d bytes; 1 to %d are allowed", f.Name, f.Size, files[at].most)
		}
		if want := (f.Size + PieceSize - 1) / PieceSize; int64(len(f.Pieces)) != want {
			return fmt.Errorf("the number of %s's pieces: %d, not %d", f.Name, want, len(f.Pieces))
		}
		at++
	}
	for ; at < len(files); at++ {
		if files[at].required {
			return fmt.Errorf("%s is missing", files[at].name)
		}
	}
	if !share && !slices.ContainsFunc(m.Files, func(f File) bool { return f.Name == networkFile || f.Name == transformerFile }) {
		return fmt.Errorf("%s is missing", networkFile)
	}
	return nil
}

// length is how many bytes piece k of the file has.
func (f File) length(k int) int64 { return min(PieceSize, f.Size-int64(k)*PieceSize) }
