package dataset

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// Derivation makes a vector of an image, such as its latent: a function of its pixels alone.
type Derivation struct {
	// Name says which function, in one line: all that decides a bit of a vector. Vectors that
	// were kept under another name are never taken.
	Name string
	Size int // of a vector
	// Compute returns the vectors of the images with these indices, at most AtOnce of them.
	Compute func(ids []int) ([][]float32, error)
	AtOnce  int
	// Progress, unless it is nil, is told how many of the vectors that were not kept are there.
	Progress func(done, of int)
}

// derivedMagic begins a file of kept vectors. A line with the derivation's name follows, and then
// of each image the hash of its pixels, its vector, and a checksum of the name and these two.
const derivedMagic = "dploda derived vectors 1\n"

// storeEvery is how much computing a killed process loses.
const storeEvery = 5 * time.Minute

// Derive returns the vector of each image. They are kept as decoded images are and are as private;
// place tells this data set from others. Those of images that are gone are not kept any longer.
func (k Kept) Derive(place string, images Dataset, how Derivation) ([][]float32, error) {
	c, h, w := images.Shape()
	d := &derived{head: fmt.Sprintf("%s%s, of %dx%dx%d\n", derivedMagic, how.Name, c, h, w), size: how.Size, vectors: make([][]float32, images.Len())}
	d.file = cache.At(k.Folder, k.Room, d.head+place, ".vectors")
	current := k.Folder == "" || d.load(images)
	var missing []int
	for i, v := range d.vectors {
		if v == nil {
			missing = append(missing, i)
		}
	}
	defer func() { // also what was computed before an error
		if !current {
			d.store()
		}
	}()
	saved, done := time.Now(), 0
	for some := range slices.Chunk(missing, how.AtOnce) {
		vectors, err := how.Compute(some)
		if err != nil {
			return nil, err
		}
		for at, i := range some {
			d.vectors[i] = vectors[at]
		}
		if current = k.Folder == ""; !current && time.Since(saved) > storeEvery {
			d.store()
			saved, current = time.Now(), true
		}
		if done += len(some); how.Progress != nil {
			how.Progress(done, len(missing))
		}
	}
	return d.vectors, nil
}

// derived are a data set's vectors and their file.
type derived struct {
	file    cache.File
	head    string
	size    int
	pixels  [][sha256.Size]byte // the hash of each image's
	vectors [][]float32         // nil: not known yet
}

func (d *derived) entrySize() int { return 2*sha256.Size + 4*d.size }

// checksum returns the checksum of an entry, which is given without its stored checksum.
func (d *derived) checksum(h hash.Hash, entry []byte) []byte {
	h.Reset()
	h.Write([]byte(d.head))
	h.Write(entry)
	return h.Sum(nil)
}

// load takes what is whole in the file, and says whether that holds nothing else.
func (d *derived) load(images Dataset) (current bool) {
	alike := map[[sha256.Size]byte][]int{}
	for i, sum := range inOrder(images.Len(), func(i int) [sha256.Size]byte { return sha256.Sum256(images.Image(i)) }) {
		d.pixels, alike[sum] = append(d.pixels, sum), append(alike[sum], i)
	}
	file, err := os.Open(d.file.Path)
	if err != nil {
		return false
	}
	defer file.Close()
	r, head := bufio.NewReader(file), make([]byte, len(d.head))
	if _, err := io.ReadFull(r, head); err != nil || string(head) != d.head {
		return false
	}
	d.file.Touch()
	h, entry, end := sha256.New(), make([]byte, d.entrySize()), d.entrySize()-sha256.Size
	for current = true; ; {
		if _, err := io.ReadFull(r, entry); err != nil {
			return current && err == io.EOF
		}
		ids := alike[[sha256.Size]byte(entry)]
		if len(ids) == 0 || !slices.Equal(d.checksum(h, entry[:end]), entry[end:]) {
			current = false
			continue
		}
		vector := make([]float32, d.size)
		_ = floatbits.Read(vector, entry[sha256.Size:end]) // it has that length
		for _, i := range ids {
			d.vectors[i] = vector
		}
	}
}

// store caches the vectors that are known.
func (d *derived) store() {
	if !d.file.Write(int64(len(d.vectors))*int64(d.entrySize()), d.write) {
		_ = os.Remove(d.file.Path) // it may hold those of images that are gone
	}
}

func (d *derived) write(f *os.File) error {
	w, h := bufio.NewWriterSize(f, 1<<20), sha256.New()
	w.WriteString(d.head)
	var entry []byte
	for i, vector := range d.vectors {
		if vector == nil {
			continue
		}
		entry = floatbits.Append(append(entry[:0], d.pixels[i][:]...), vector)
		w.Write(entry)
		w.Write(d.checksum(h, entry))
	}
	return w.Flush() // also the error of a Write
}
