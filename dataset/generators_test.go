package dataset

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"image"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/data/testfiles/workbook"
)

// generators returns the generators of test files for TestOneUnitChangesNoOther, by the names in registeredReaders.
func generators(t *testing.T) map[string]generator {
	all := map[string]generator{
		"annotations/masks": ownFiles("masks", ".png", "1", func(t *testing.T, s example) []byte { return testfiles.PNG(t, s.mask()) }),
		"annotations/npy":   ownFiles("npy", ".npy", "1", func(_ *testing.T, s example) []byte { return npyFile(npyDictOf("|u1", "32, 32"), s.mask().Pix...) }),
		"annotations/yolo": ownFiles("yolo", ".txt", "0", func(_ *testing.T, s example) []byte {
			return fmt.Appendln(nil, 0, float64(s.n+4)/32, 0.5, 0.25, 0.25)
		}),
		"annotations/voc": ownFiles("voc", ".xml", "spot", func(_ *testing.T, s example) []byte {
			return fmt.Appendf(nil, "<annotation><object><name>spot</name><bndbox><xmin>%d</xmin><ymin>3</ymin><xmax>30</xmax><ymax>9</ymax></bndbox></object></annotation>", s.n+1)
		}),
		"annotations/coco":  {len(cocoSpoilers) - 1, writeCOCO},
		"annotations/table": {len(cellSpoilers) - 1, writeBoxTable},
		"annotations/npz":   {2, writeNPZ},
		"archive/zip":       packed(".zip", func(t testing.TB, files map[string][]byte) []byte { return testfiles.Zip(t, zip.Store, files) }),
		"archive/tar":       packed(".tar", testfiles.Tar),
		"archive/tar.gz":    packed(".tar.gz", func(t testing.TB, files map[string][]byte) []byte { return testfiles.Gzip(testfiles.Tar(t, files)) }),
		"archive/parquet":   {2, writeShard},
		"kind/npz":          {2, writeNPZ},
		"kind/idx":          {1, writeStack(KindIdx)},
		"kind/cifar":        {1, writeStack(KindCIFAR)},
		"kind/strip":        {1, writeStack(KindStrip)},
	}
	maps.Copy(all, unitGenerators)
	for name := range tableWriters {
		all["table/"+name] = generator{len(cellSpoilers) - 1, writeLabels(name)}
	}
	samples := map[string][][]byte{}
	add := func(file []byte) {
		name := codec.FormatOf(fstest.MapFS{"a": {Data: file}}, "a").Name
		samples[name] = append(samples[name], file)
	}
	goldenFiles(t, func(_ string, _ Transform, _ int, _ codec.Image, file []byte) { add(file) })
	add([]byte("P2 2 2 255 1 2 3 4"))
	add([]byte("P6 1 2 255 abcdef"))
	add(nifti(3, false, func(x, y, z int) uint8 { return uint8(x * y * z) }))
	for name, files := range samples {
		all["image/"+name] = imageFiles(files, files)
	}
	// These are only recognised, and refused.
	for _, head := range []string{"IIRO", "....ftypheic", "....ftypavif", "\xff\x0a", "8BPS", "%PDF-", "\x76\x2f\x31\x01"} {
		all["image/"+codec.FormatOf(fstest.MapFS{"a": {Data: []byte(head)}}, "a").Name] = imageFiles(samples["a PNG file"], [][]byte{[]byte(head + "........")})
	}
	return all
}

func (s example) pixels() *image.Gray { return spot(32, 32, image.Rect(0, 0, 32, 32), uint8(10+s.n)) }
func (s example) mask() *image.Gray   { return spot(32, 32, image.Rect(s.n, 2, s.n+8, 9), 1) }
func (s example) class() string       { return ab[s.n%2] }

// spelt is its path as a record has it: whole, within the folder of images, on another machine, or its name alone.
func (s example) spelt(variant int) string {
	return []string{"a/" + s.path, s.path, "/mnt/a/" + s.path, path.Base(s.path)}[variant%4]
}

// spoilt is a file of its own after one of three spoilers.
func (s example) spoilt(content []byte) []byte {
	changed := slices.Clone(content)
	for i := len(changed) * 2 / 3; i < len(changed); i += 5 {
		changed[i] ^= 0x5a
	}
	return [][]byte{content, content[:len(content)*3/4], changed, {}}[s.spoil]
}

// imagesOf lie in the folder a, which is their class unless a table gives one.
func imagesOf(t *testing.T, all []example) (map[string][]byte, Source) {
	files := map[string][]byte{}
	for _, s := range all {
		if content := testfiles.PNG(t, s.pixels()); s.damaged {
			files["a/"+s.path] = content[:40]
		} else if !s.gone {
			files["a/"+s.path] = content
		}
	}
	return files, Source{Layout: layout.Layout{Split: layout.Split{Train: "."}, Paths: "CLASS/**", Ignore: []string{"notes"}}}
}

func spots(format, value string, variant int, places ...annotation.Place) *annotation.Spec {
	return &annotation.Spec{Format: format, Places: places, Kinds: []string{"spot"}, Values: []string{value}, Missing: annotation.Empty,
		Boxes: format == "voc" || format == "table", ByName: annotation.Shared(format) && variant%3 == 2}
}

func ownFiles(format, ending, value string, content func(*testing.T, example) []byte) generator {
	return generator{3, func(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
		files, source := imagesOf(t, all)
		at, name := "notes/**/NAME", func(s example) string { return s.path }
		if variant%2 == 1 {
			at, name = "notes/NAME", func(s example) string { return path.Base(s.path) }
		}
		for _, s := range all {
			if file := "notes/" + annotation.Stem(name(s)) + ending; !s.bare && (s.stray || files[file] == nil) {
				files[file] = s.spoilt(content(t, s))
			}
		}
		source.Annotations = spots(format, value, variant, annotation.Place{Images: "a/**/NAME", At: at})
		return files, source, Grouping{}
	}}
}

// cocoSpoilers change a stray's entries, in which ID stands for its id.
var cocoSpoilers = []struct{ old, new string }{
	{}, {`"id": ID`, `"id": 2`}, {`ID`, `2`}, {`ID`, `3.0`}, {`ID`, `"5"`}, {`"id": ID,`, ``}, {`"image_id": ID,`, ``},
	{`"width": 32`, `"width": [32]`}, {`"width": 32`, `"width": 64`}, {`"width": 32`, `"width": NaN`}, {`"width": 32`, `"width": 32,`},
	{`{"image_id"`, `7, {"image_id"`}, {`"bbox": [`, `"bbox": [0.1, 0.1, 0.2, 0.2], "x": [`}, {`"bbox"`, `"bbox_mode": 0, "bbox"`},
	{`"category_id": 1`, `"category_id": 8`}, {`{"id": 9,`, `{"id": 1,`}, {`"name": "own"`, `"name": "spot"`}, {`"name": "own"`, "\"name\": \"\xf1\xea\""},
	{`"file_name": "`, `"file_name": 5, "x": "`}, {`"bbox"`, `"segmentation": {"size": [2, 2], "counts": "zz"}, "bbox"`},
}

// writeCOCO has one file, or two: for the same images, or of which the first is for one folder.
func writeCOCO(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	files, source := imagesOf(t, all)
	var places []annotation.Place
	apart := variant%4 == 3
	for part, parts := 0, 1+variant%2; part < parts; part++ {
		lists := [3][]string{2: {`{"id": 1, "name": "spot"}`}}
		for _, s := range all {
			own := s.n % parts
			if apart {
				own = map[bool]int{false: 1}[s.stray || s.unit == "p0"]
			}
			if own != part || s.bare && variant%3 == 0 {
				continue
			}
			for i, entry := range []string{
				fmt.Sprintf(`{"id": ID, "file_name": %q, "width": 32, "height": 32}`, s.spelt(variant/2)),
				fmt.Sprintf(`{"image_id": ID, "category_id": 1, "bbox": [%d, 2, 8, 7]}`, s.n), `{"id": 9, "name": "own"}`,
			} {
				if spoiler := cocoSpoilers[s.spoil]; i == 0 || i == 1 && !s.bare || s.stray {
					lists[i] = append(lists[i], strings.ReplaceAll(strings.Replace(entry, spoiler.old, spoiler.new, 1), "ID", fmt.Sprint(s.n)))
				}
			}
		}
		name := fmt.Sprintf("%d.json", part)
		files[name] = fmt.Appendf(nil, `{"images": [%s], "annotations": [%s], "categories": [%s]}`, strings.Join(lists[0], ","), strings.Join(lists[1], ","), strings.Join(lists[2], ","))
		places = append(places, annotation.Place{Images: map[bool]string{false: "**", true: "a/p0/**"}[apart && part == 0], At: name})
	}
	source.Annotations = spots("coco", "spot", variant, places...)
	return files, source, Grouping{}
}

// cellSpoilers are the last cells of a stray's first and second row.
var cellSpoilers = [][2]string{
	{"ok", "ok"}, {`"see`, `2"`}, {`"`, `"`}, {`"see`, "ok"}, {"a,b,c", "ok"}, {";;;;;;;;;;;;", ";;;;;;;;;;;;"}, {"\xf1\xea", "ok"},
	{"\"a\nb\"", "ok"}, {"a\rb", "ok"}, {"\x00", "ok"}, {`[1, 2]`, `{"a": 1}`}, {`NaN`, `}`},
}

func (s example) note() string { return cellSpoilers[s.spoil][s.n%2] }

// tableWriters put cells into a file as a careless script would. The first row has the names of the columns.
var tableWriters = map[string]func(*testing.T, [][]string) (ending string, content []byte){
	"csv":  func(_ *testing.T, rows [][]string) (string, []byte) { return ".csv", lines(rows, ",") },
	"list": func(_ *testing.T, rows [][]string) (string, []byte) { return ".txt", lines(rows[1:], " ") },
	"counted": func(_ *testing.T, rows [][]string) (string, []byte) {
		return ".txt", fmt.Appendf(nil, "%d\n%s", len(rows)-1, lines(rows, " "))
	},
	"json": func(_ *testing.T, rows [][]string) (string, []byte) {
		return ".json", []byte("[" + strings.Join(objects(rows), ",\n") + "]")
	},
	"jsonl": func(_ *testing.T, rows [][]string) (string, []byte) {
		return ".jsonl", []byte(strings.Join(objects(rows), "\n"))
	},
	"xlsx": func(t *testing.T, rows [][]string) (string, []byte) {
		cells := make([][]any, len(rows))
		for i, row := range rows {
			for _, cell := range row {
				cells[i] = append(cells[i], cell)
			}
		}
		return ".xlsx", workbook.Of(t, cells)
	},
	"parquet": func(t *testing.T, rows [][]string) (string, []byte) {
		columns, records := parquet.Group{}, []map[string]any{}
		for _, row := range rows[1:] {
			record := map[string]any{}
			for i, name := range rows[0] {
				columns[name], record[name] = parquet.String(), row[i]
			}
			records = append(records, record)
		}
		return ".parquet", parquetOf(t, records, parquet.NewSchema("rows", columns))
	},
}

func parquetOf[T any](t *testing.T, rows []T, options ...parquet.WriterOption) []byte {
	var b bytes.Buffer
	if err := parquet.Write(&b, rows, options...); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func lines(rows [][]string, separator string) (text []byte) {
	for _, row := range rows {
		text = fmt.Appendln(text, strings.Join(row, separator))
	}
	return text
}

// objects leave a note as it is where it may pass for JSON.
func objects(rows [][]string) (all []string) {
	for _, row := range rows[1:] {
		var members []string
		for i, cell := range row {
			value, _ := json.Marshal(cell)
			if strings.IndexAny(cell, `[{}N"`) == 0 {
				value = []byte(cell)
			}
			members = append(members, fmt.Sprintf("%q: %s", rows[0][i], value))
		}
		all = append(all, "{"+strings.Join(members, ", ")+"}")
	}
	return all
}

// writeBoxTable has two rows for most images, so that a stray may hide one of them.
func writeBoxTable(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	files, source := imagesOf(t, all)
	rows := [][]string{{"image", "kind", "l", "t", "r", "b", "note"}}
	for _, top := range []string{"2", "12"} {
		for _, s := range all {
			if !s.bare && (!s.stray || top == "2") {
				rows = append(rows, []string{s.spelt(variant), "spot", fmt.Sprint(s.n), top, "30", "20", s.note()})
			}
		}
	}
	ending, content := tableWriters[[]string{"csv", "csv", "json", "csv", "jsonl", "parquet"}[variant%6]](t, rows)
	files["notes/boxes"+ending] = content
	source.Annotations = spots("table", "spot", variant, annotation.Place{Images: "**", At: "notes/boxes" + ending})
	source.Annotations.Columns = annotation.Columns{Image: "image", Kind: "kind", Box: []string{"l", "t", "r", "b"}, Form: annotation.Corners}
	return files, source, Grouping{}
}

// writeLabels has a table with classes and units, and in turn nothing else, a row for each item of a list, or a joined table.
func writeLabels(format string) func(*testing.T, []example, int) (map[string][]byte, Source, Grouping) {
	return func(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
		files, source := imagesOf(t, all)
		rows, more := [][]string{{"image_id", "label", "unit", "item", "note"}}, [][]string{{"unit", "sex", "remark", "note"}}
		for _, item := range []string{"x", "y"}[:1+variant%3%2] {
			for _, s := range all {
				rows = append(rows, []string{s.spelt(variant / 3), s.class(), s.unit, item, map[string]string{"x": s.note(), "y": "ok"}[item]})
			}
		}
		y, grouping := &source.Layout, Grouping{Column: "unit"}
		y.Paths, y.Ignore, y.Table = "", nil, layout.Table{Image: "image_id", Label: "label", Match: "name", Version: 2}
		switch {
		case format == "list":
			for i, s := range all {
				rows[i+1] = []string{s.spelt(variant), map[bool]string{false: s.class(), true: s.note()}[s.spoil > 0]}
			}
			rows, y.Table.Image, y.Table.Label, y.Table.NoHeader, y.Table.Separator, grouping = rows[:1+len(all)], "1", "2", true, " ", Grouping{}
		case variant%3 == 1:
			source.Layout.Attributes = attributes.Columns{{Name: "item", Kind: attributes.Items, Separator: "|", Values: []string{"x", "y"}}}
		case variant%3 == 2:
			for i, s := range all {
				more, rows[i+1][4] = append(more, []string{s.unit, "f", "none", s.note()}), "ok"
			}
			if more[0][3] = "comment"; format == "counted" {
				more[0][0] = "image_id"
			}
			ending, content := tableWriters[format](t, more)
			files["more"+ending], y.Join = content, []layout.Join{{File: "more" + ending, Key: more[0][:1], To: []string{"unit"}}}
			source.Layout.Attributes = attributes.Columns{{Name: "sex", Kind: attributes.Category, Values: []string{"f", "m"}}}
		}
		ending, content := tableWriters[format](t, rows)
		if y.Table.File, files["t"+ending] = "t"+ending, content; grouping.Column != "" {
			grouping.File = y.Table.File
		}
		return files, source, grouping
	}
}

// packed has images and YOLO files in an archive for each unit, where they may hide each other if these are merged, or in
// one for all. There a stray may lie outside the folder that holds all others, or tip the share of images with sidecars.
func packed(ending string, pack func(testing.TB, map[string][]byte) []byte) generator {
	return generator{3, func(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
		members, files := map[string]map[string][]byte{}, map[string][]byte{}
		_, source := imagesOf(t, nil)
		y, place := &source.Layout, annotation.Place{Images: "a/**/NAME", At: "notes/NAME"}
		switch y.Archives = []string{"merge", "folders", "", ""}[variant%4]; variant % 4 {
		case 1:
			y.Paths, place = "*/CLASS/**", annotation.Place{Images: "*/a/**/NAME", At: "*/notes/NAME"}
		case 2:
			y.Paths = "**/CLASS/*/*"
		case 3:
			y.Paths, y.Ignore, place = "**/CLASS/*/*", []string{"*.txt", "*.jsonl"}, annotation.Place{Images: "**/NAME", At: "**/NAME"}
		}
		for _, s := range all {
			name, root, note := strings.Replace(s.unit, "late", "z", 1), "", "notes/"+path.Base(s.path)
			if y.Archives == "" {
				name, root = "all", map[bool]string{false: "export/"}[s.stray && variant%4 == 2]
			}
			if members[name] == nil {
				members[name] = map[string][]byte{}
			}
			if y.Archives == "" && !s.stray {
				members[name][root+"b/readme.md"] = nil
			}
			if image, _ := imagesOf(t, []example{s}); !s.gone {
				members[name][root+"a/"+s.path] = image["a/"+s.path]
			}
			if variant%4 == 3 {
				note = "a/" + s.path
			}
			if s.n < 4 || s.stray {
				members[name][root+annotation.Stem(note)+".txt"] = s.spoilt(fmt.Appendln(nil, 0, float64(s.n+4)/32, 0.5, 0.25, 0.25))
			}
		}
		for name, own := range members {
			files[name+ending] = pack(t, own)
		}
		source.Annotations = spots("yolo", "0", variant, place)
		return files, source, Grouping{}
	}}
}

// writeShard has a row for each image, with its class, mask and boxes.
func writeShard(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	type row struct {
		Image   []byte `parquet:"image"`
		Mask    []byte `parquet:"mask"`
		Label   string `parquet:"label"`
		Objects struct {
			BBox [][]int64 `parquet:"bbox,list"`
		} `parquet:"objects"`
	}
	var rows []row
	for _, s := range all {
		r := row{Image: testfiles.PNG(t, s.pixels()), Mask: s.spoilt(testfiles.PNG(t, s.mask())), Label: s.class()}
		if s.damaged {
			r.Image, r.Label = r.Image[:40], ""
		}
		if !s.bare {
			r.Objects.BBox = [][]int64{[]int64{int64(s.n), 2, 8, 7}[:4-s.spoil], {1, 1, 4, 4}}
		}
		rows = append(rows, r)
	}
	source := Source{Layout: layout.Layout{Archives: "folders", Split: layout.Split{Train: "."}, Table: layout.Table{File: "samples.jsonl", Image: "image", Label: "label", Match: layout.Exact}}}
	if source.Annotations = spots("masks", "1", 0, annotation.Place{Images: "**/NAME", At: "**/.mask/NAME"}); variant%2 == 1 {
		source.Annotations = spots("table", "", 0, annotation.Place{Images: "**", At: "samples.jsonl"})
		source.Annotations.Columns = annotation.Columns{Image: "image", Box: []string{annotation.ObjectBoxes}, Form: annotation.Size}
	}
	return map[string][]byte{"train.parquet": parquetOf(t, rows)}, source, Grouping{}
}

// writeNPZ has pixels as fractions, which a stray's may exceed, with masks or boxes.
func writeNPZ(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	var pixels, labels, masks, boxes, owners []byte
	for i, s := range all {
		for _, v := range s.pixels().Pix {
			pixels = binary.LittleEndian.AppendUint32(pixels, math.Float32bits(float32(v)/[]float32{255, 1, 255}[s.spoil]))
		}
		labels, masks = append(labels, uint8(s.n%2)), append(masks, s.mask().Pix...)
		boxes, owners = append(boxes, uint8(s.n), 2, uint8(30+50*s.spoil), 9), append(owners, uint8(i))
	}
	array := func(kind, shape string, data []byte) []byte {
		return npyFile(npyDictOf(kind, fmt.Sprint(len(all), ",", shape)), data...)
	}
	source := Source{Kind: KindNPZ, Annotations: spots("npz", []string{"1", "0"}[variant%2], 0, annotation.Place{Images: "images", At: []string{"masks", "boxes"}[variant%2]})}
	source.Annotations.Boxes = variant%2 == 1
	return map[string][]byte{"train.npz": npzOf(t, map[string][]byte{
		"images": array("<f4", "32, 32", pixels), "labels": array("|u1", "", labels), "masks": array("|u1", "32, 32", masks),
		"boxes": array("|u1", "4", boxes), "box_images": array("|u1", "", owners), "box_kinds": array("|u1", "", make([]byte, len(all))),
	})}, source, Grouping{}
}

// writeStack is for the kinds in which a stray can spoil only its label.
func writeStack(kind string) func(*testing.T, []example, int) (map[string][]byte, Source, Grouping) {
	return func(t *testing.T, all []example, _ int) (map[string][]byte, Source, Grouping) {
		var pixels, labels, batch []byte
		for _, s := range all {
			label := uint8(s.n%2 + 5*s.spoil)
			pixels, labels, batch = append(pixels, s.pixels().Pix...), append(labels, label), append(append(batch, label), bytes.Repeat(s.pixels().Pix, 3)...)
		}
		n := uint32(len(all))
		return map[string]map[string][]byte{
			KindIdx:   {"train-images-idx3-ubyte": idxFile(8, []uint32{n, 32, 32}, pixels...), "train-labels-idx1-ubyte": idxFile(8, []uint32{n}, labels...)},
			KindCIFAR: {"data_batch_1.bin": batch},
			KindStrip: {"train.png": testfiles.PNG(t, &image.Gray{Pix: pixels, Stride: 32, Rect: image.Rect(0, 0, 32, 32*len(all))}), "train-labels-idx1-ubyte": idxFile(8, []uint32{n}, labels...)},
		}[kind], Source{Kind: kind}, Grouping{}
	}
}

// imageFiles decodes a stray's files between the others, whose decoders reuse memory.
func imageFiles(regular, stray [][]byte) generator {
	return generator{3, func(_ *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
		files := map[string][]byte{}
		for _, s := range all {
			from := map[bool][][]byte{false: regular, true: stray}[s.stray]
			files[fmt.Sprintf("%s/%d-%d.png", s.class(), s.n%4, s.n)] = s.spoilt(from[(8*variant+s.n)%len(from)])
		}
		return files, Source{Layout: layout.Layout{Split: layout.Split{Train: "."}, Slices: codec.Slices{Count: map[bool]int{true: 2}[bytes.HasPrefix(regular[0], []byte("\x1f\x8b"))]}},
			Transform: Transform{Window: Window{Own: WindowMinMax}, Background: Black, Channels: RGB, Resize: [2]int{5, 7}}}, Grouping{}
	}}
}
