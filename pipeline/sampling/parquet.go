package sampling

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/format/images"
	"github.com/dploda/dploda/internal/storage/disk"
)

// FormatParquet is samples.parquet: all images in one file, as Hugging Face datasets stores them.
const FormatParquet = "parquet"

const (
	parquetFile = "samples.parquet"
	// hubFolderFiles is the most files that the Hugging Face Hub takes in one folder.
	hubFolderFiles = 10_000
	// rowGroupImages is what datasets uses for images: its viewer reads whole row groups.
	rowGroupImages = 100
)

// parquetRow has optional columns, since datasets ignores the stored features of required ones.
type parquetRow struct {
	Image *parquetImage `parquet:"image"`
	Label *int64        `parquet:"label"`
}

type parquetImage struct {
	Bytes []byte `parquet:"bytes,optional,plain"`
	Path  string `parquet:"path,optional"` // names the origin too, unless all images are drawn
}

// writeParquet stores the images that each hands to its argument.
func writeParquet(path string, l images.Layout, each func(add func(image []uint8) error) error) error {
	schema, err := json.Marshal(map[string]any{"info": map[string]any{"features": map[string]any{
		"image": map[string]any{"_type": "Image"},
		"label": map[string]any{"_type": "ClassLabel", "names": l.Classes},
	}}})
	if err != nil {
		return err
	}
	return disk.Stream(path, func(file io.Writer) error {
		w := parquet.NewGenericWriter[parquetRow](file,
			parquet.KeyValueMetadata("huggingface", string(schema)), parquet.MaxRowsPerRowGroup(rowGroupImages), parquet.SkipPageBounds("image", "bytes"))
		encoder, i := images.NewEncoder(), 0
		err := each(func(image []uint8) error {
			png, err := encoder.Encode(images.Image{C: l.C, H: l.H, W: l.W, Pix: image})
			if err != nil {
				return err
			}
			label := int64(l.Label(i))
			row := parquetRow{&parquetImage{bytes.Clone(png), fmt.Sprintf("%06d.png", i)}, &label}
			if l.Origin != nil {
				row.Image.Path = l.Origin(i) + "-" + row.Image.Path
			}
			i++
			_, err = w.Write([]parquetRow{row})
			return err
		})
		if err != nil {
			return err
		}
		return w.Close()
	})
}

// readParquet visits the images that writeParquet stored.
func readParquet(path string, l images.Layout, visit func(image []uint8) error) (err error) {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	defer func() { // the library's way to refuse a damaged file
		if cause := recover(); cause != nil {
			err = fmt.Errorf("it is damaged: %v", cause)
		}
	}()
	r := parquet.NewGenericReader[parquetRow](file)
	defer r.Close()
	for i := range l.Images {
		var row [1]parquetRow
		if n, _ := r.Read(row[:]); n == 0 || row[0].Image == nil {
			return fmt.Errorf("image %d is missing or damaged", i)
		}
		image, err := l.DecodePNG(row[0].Image.Bytes)
		if err == nil {
			err = visit(image)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
