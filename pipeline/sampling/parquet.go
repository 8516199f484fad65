package sampling

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/system/disk"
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

// orderedGroup keeps the order of its fields, which parquet.Group would sort.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

func (g orderedGroup) Fields() []parquet.Field { return g.fields }

// parquetSchema also returns the features for datasets. Several labels take the place of the column label.
func parquetSchema(l images.Layout) (*parquet.Schema, map[string]any) {
	schema, features := parquet.SchemaOf(parquetRow{}), map[string]any{"image": map[string]any{"_type": "Image"}}
	fields := schema.Fields()[:2:2]
	add := func(name string, node parquet.Node, feature any) {
		fields, features[name] = append(fields, parquet.Group{name: parquet.Optional(node)}.Fields()...), feature
	}
	if l.Metadata == nil {
		features["label"] = map[string]any{"_type": "ClassLabel", "names": l.Classes}
	} else {
		fields = fields[:1:1]
		types := l.Metadata.Types()
		for j, name := range l.Metadata.Header() {
			node := map[string]parquet.Node{"string": parquet.String(), "int64": parquet.Int(64), "float64": parquet.Leaf(parquet.DoubleType), "bool": parquet.Leaf(parquet.BooleanType)}[types[j]]
			add(name, node, map[string]any{"_type": "Value", "dtype": types[j]})
		}
	}
	if r := l.Regions; r != nil {
		if !r.Boxes {
			add("mask", fields[0], features["image"])
		}
		list := func(node parquet.Node) parquet.Node { return parquet.Optional(parquet.List(node)) }
		sequence := func(feature any) any { return map[string]any{"_type": "Sequence", "feature": feature} }
		number := parquet.Optional(parquet.Int(64))
		add("objects", parquet.Group{"bbox": list(list(number)), "category": list(number)}, map[string]any{
			"bbox":     sequence(sequence(map[string]any{"_type": "Value", "dtype": "int64"})),
			"category": sequence(map[string]any{"_type": "ClassLabel", "names": r.Kinds}),
		})
	}
	return parquet.NewSchema(schema.Name(), orderedGroup{fields: fields}), features
}

// parquetValues are image i's row, up to its regions.
func parquetValues(schema *parquet.Schema, l images.Layout, i int, png []byte) parquet.Row {
	path, cells := fmt.Sprintf("%06d.png", i), []string{strconv.Itoa(l.Label(i))}
	if l.Origin != nil {
		path = l.Origin(i) + "-" + path
	}
	if l.Metadata != nil {
		cells = l.Cells(i)
	}
	row := parquet.Row{parquet.ValueOf(bytes.Clone(png)).Level(0, 2, 0), parquet.ValueOf(path).Level(0, 2, 1)}
	for j, field := range schema.Fields()[1:][:len(cells)] {
		value := parquet.ValueOf(cells[j])
		switch field.Type().Kind() { // every value of the column fits its type
		case parquet.Int64:
			n, _ := strconv.ParseInt(cells[j], 10, 64)
			value = parquet.Int64Value(n)
		case parquet.Double:
			x, _ := strconv.ParseFloat(cells[j], 64)
			value = parquet.DoubleValue(x)
		case parquet.Boolean:
			value = parquet.BooleanValue(strings.EqualFold(cells[j], "true"))
		}
		row = append(row, value.Level(0, 1, len(row)))
	}
	return row
}

// appendRegions completes image i's row. Each value says how many of its optional and repeated levels are there, and at which it repeats.
func appendRegions(row parquet.Row, l images.Layout, i int, encoder *images.Encoder) (parquet.Row, error) {
	a := l.Regions.Annotation(i)
	if !l.Regions.Boxes {
		png, err := encoder.EncodeMask(a, len(l.Regions.Kinds))
		if err != nil {
			return nil, err
		}
		row = append(row, parquet.ValueOf(bytes.Clone(png)).Level(0, 2, len(row)), row[1].Level(0, 2, len(row)+1))
	}
	bbox, category := len(row), len(row)+1
	if len(a.Objects) == 0 {
		return append(row, parquet.NullValue().Level(0, 2, bbox), parquet.NullValue().Level(0, 2, category)), nil
	}
	for j, o := range a.Objects {
		repeats := min(j, 1)
		for _, n := range l.BBox(o.Box) {
			row, repeats = append(row, parquet.Int64Value(int64(n)).Level(repeats, 6, bbox)), 2
		}
	}
	for j, o := range a.Objects {
		row = append(row, parquet.Int64Value(int64(o.Kind)).Level(min(j, 1), 4, category))
	}
	return row, nil
}

// writeParquet stores the images that each hands to its argument.
func writeParquet(path string, l images.Layout, each func(add func(image []uint8) error) error) error {
	schema, features := parquetSchema(l)
	info, err := json.Marshal(map[string]any{"info": map[string]any{"features": features}})
	if err != nil {
		return err
	}
	return disk.Stream(path, func(file io.Writer) error {
		w := parquet.NewWriter(file, schema,
			parquet.KeyValueMetadata("huggingface", string(info)), parquet.MaxRowsPerRowGroup(rowGroupImages), parquet.SkipPageBounds("image", "bytes"), parquet.SkipPageBounds("mask", "bytes"))
		encoder, i := images.NewEncoder(), 0
		err := each(func(image []uint8) error {
			png, err := encoder.Encode(images.Image{C: l.C, H: l.H, W: l.W, Pix: image})
			if err != nil {
				return err
			}
			row := parquetValues(schema, l, i, png)
			if l.Regions != nil {
				row, err = appendRegions(row, l, i, encoder)
			}
			if err == nil {
				_, err = w.WriteRows([]parquet.Row{row})
			}
			i++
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
	type imageRow struct {
		Image *parquetImage `parquet:"image"`
	}
	r := parquet.NewGenericReader[imageRow](file)
	defer r.Close()
	for i := range l.Images {
		var row [1]imageRow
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
