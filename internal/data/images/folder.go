package images

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/system/disk"
)

// Folder is an image folder that is being written.
type Folder struct {
	path   string // where it will be
	layout Layout
	names  []string // of the classes' folders
	encode func(i int, image []uint8) ([]byte, error)
	added  int
	twins  string // the files' extension, in a folder that has no tables
}

// Encoder makes PNG files of many images, one after another.
type Encoder struct {
	png    png.Encoder
	buffer bytes.Buffer
}

// NewEncoder returns one that compresses fast.
func NewEncoder() *Encoder {
	return &Encoder{png: png.Encoder{CompressionLevel: png.BestSpeed, BufferPool: new(buffers)}}
}

// Encode returns a file that is valid until the next call.
func (e *Encoder) Encode(m Image) ([]byte, error) { return e.encode(m.standard()) }

func (e *Encoder) encode(m image.Image) ([]byte, error) {
	e.buffer.Reset()
	err := e.png.Encode(&e.buffer, m)
	return e.buffer.Bytes(), err
}

// CreateFolder begins a folder as torchvision's ImageFolder reads it: a folder
// for each class that has images, with PNG files numbered through all classes from 000000.
// Until it is closed it lies beside its place, under a name that ends in
// disk.PartialSuffix.
func CreateFolder(path string, l Layout) (*Folder, error) {
	encoder := NewEncoder()
	return CreateFolderOf(path, l, "", func(_ int, image []uint8) ([]byte, error) {
		return encoder.Encode(Image{C: l.C, H: l.H, W: l.W, Pix: image})
	})
}

// CreateFolderOf is CreateFolder for the files that encode makes. With an extension, the folder has no tables.
func CreateFolderOf(path string, l Layout, extension string, encode func(int, []uint8) ([]byte, error)) (*Folder, error) {
	f := &Folder{path: path, layout: l, names: l.folders(), encode: encode, twins: extension}
	if err := os.RemoveAll(f.partial()); err != nil { // of one that was killed
		return nil, err
	}
	if err := os.MkdirAll(f.partial(), 0o755); err != nil {
		return nil, f.failed(err)
	}
	for class, n := range l.Counts() {
		if n == 0 { // ImageFolder refuses an empty folder
			continue
		}
		if err := os.MkdirAll(filepath.Join(f.partial(), f.names[class]), 0o755); err != nil {
			return nil, f.failed(err)
		}
	}
	return f, nil
}

// Counts are the images of each class.
func (l Layout) Counts() []int {
	counts := make([]int, len(l.Classes))
	for i := range l.Images {
		counts[l.Label(i)]++
	}
	return counts
}

func (f *Folder) partial() string { return f.path + disk.PartialSuffix }

func (f *Folder) failed(err error) error {
	return fmt.Errorf("cannot write %s: %w", f.path, errors.Join(err, os.RemoveAll(f.partial())))
}

// Add implements Writer.
func (f *Folder) Add(image []uint8) error {
	file, err := f.encode(f.added, image)
	if err == nil {
		err = f.write(f.added, file)
	}
	if err != nil {
		return f.failed(err)
	}
	f.added++
	return nil
}

func (f *Folder) write(i int, content []byte) error {
	return os.WriteFile(filepath.Join(f.partial(), f.file(i)), content, 0o644)
}

// file is the path of image i in the folder.
func (f *Folder) file(i int) string {
	return path.Join(f.names[f.layout.Label(i)], fmt.Sprintf("%06d%s", i, cmp.Or(f.twins, ".png")))
}

// Tables that may lie beside the classes' folders.
const (
	originsFile  = "origins.csv" // the folders' names need no quoting in it
	metadataFile = "metadata.jsonl"
)

// FolderTables are the files that a Folder may have beside its images.
var FolderTables = []string{originsFile, metadataFile, MetadataCSV}

// WriteTables stores the FolderTables of a layout alone.
func WriteTables(folder string, l Layout) error {
	f := &Folder{layout: l, names: l.folders()}
	return errors.Join(os.MkdirAll(folder, 0o755), f.writeOrigins(folder), f.writeMetadata(folder))
}

// writeMetadata gives Hugging Face datasets the true labels, unless the folders have them.
func (f *Folder) writeMetadata(folder string) error {
	if f.layout.Metadata != nil {
		return f.writeCSV(folder)
	}
	if slices.Equal(f.names, f.layout.Classes) || f.names[0] == "" {
		return nil
	}
	return disk.Stream(filepath.Join(folder, metadataFile), func(w io.Writer) error {
		lines := json.NewEncoder(w)
		lines.SetEscapeHTML(false)
		for i := range f.layout.Images {
			if err := lines.Encode(map[string]string{"file_name": f.file(i), "label": f.layout.Classes[f.layout.Label(i)]}); err != nil {
				return err
			}
		}
		return nil
	})
}

func (f *Folder) writeOrigins(folder string) error {
	if f.layout.Origin == nil {
		return nil
	}
	table := []byte("file,origin\n")
	for i := range f.layout.Images {
		table = fmt.Appendf(table, "%s,%s\n", f.file(i), f.layout.Origin(i))
	}
	return os.WriteFile(filepath.Join(folder, originsFile), table, 0o644)
}

// Close implements Writer.
func (f *Folder) Close() error {
	if f.added != f.layout.Images {
		return f.failed(fmt.Errorf("%d images came, not %d", f.added, f.layout.Images))
	}
	if f.twins == "" {
		if err := WriteTables(f.partial(), f.layout); err != nil {
			return f.failed(err)
		}
	}
	// Before it has its name, which says that all is there.
	if err := disk.SyncTree(f.partial()); err != nil {
		return f.failed(err)
	}
	if err := f.removeEarlier(); err != nil {
		return f.failed(err)
	}
	if _, err := disk.Merge(f.partial(), f.path); err != nil {
		return f.failed(err)
	}
	f.Abort() // the folders that a merge has emptied
	return disk.SyncFolder(filepath.Dir(f.path))
}

var imageName = regexp.MustCompile(`^(\d{6}|[1-9]\d{6,7})\.png$`)

// removeEarlier removes the images and tables of an earlier attempt, and the folders that hold nothing else.
func (f *Folder) removeEarlier() error {
	for _, class := range append(slices.Clone(f.names), "") {
		folder := filepath.Join(f.path, class)
		err := disk.RemoveNamed(folder, func(name string) bool {
			return slices.Contains(f.names, class) && imageName.MatchString(name) || class == "" && f.twins == "" && slices.Contains(FolderTables, name)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Abort implements Writer.
func (f *Folder) Abort() { _ = os.RemoveAll(f.partial()) } // the next one of this name removes it again
