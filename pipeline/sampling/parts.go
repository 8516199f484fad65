package sampling

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/format/images"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/pipeline/internal/parts"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/watch"
)

// sampling is a folder into which images are drawn. They come in parts, each a
// file of the parts' folder as soon as it is whole; when none is missing they
// are joined into the formats that were asked for, and the parts go.
type sampling struct {
	*results.Sampled
	path     string
	complete bool
	lock     *disk.Lock // nil when complete
	parts    *parts.Images
}

// partImages bounds a part, unless the threads need more. Releases up to 6cf3527 made all parts
// of this size, and numbered them.
const partImages = 256

// inPart is partImages, and fewer of images so large that as many would burden the memory.
func (f *sampling) inPart() int {
	if f.size() > 3*256*256 {
		return partImages / 4
	}
	return partImages
}

func (f *sampling) close() {
	if f.lock != nil {
		f.lock.Close()
		f.lock = nil
	}
}

// save writes sample.json.
func (f *sampling) save() error { return f.Sampled.Save(f.path) }

// sameAs refuses a folder where something else was drawn, and says what.
func (f *sampling) sameAs(known *results.Sampled) error {
	was, is := *known, *f.Sampled
	was.Complete, is.Complete = false, false
	key, a, b := difference(reflect.ValueOf(was), reflect.ValueOf(is))
	if key == "" {
		return nil
	}
	return fmt.Errorf("%s was begun with %s %s, not %s: give the command that began it, or choose another folder with --out", f.path, key, a, b)
}

// difference is the first key in which two structs differ, with its values as
// JSON; "" if they do not.
func difference(a, b reflect.Value) (key string, was, is []byte) {
	for i := range a.NumField() {
		x, y := a.Field(i), b.Field(i)
		switch {
		case reflect.DeepEqual(x.Interface(), y.Interface()):
		case x.Kind() == reflect.Struct:
			return difference(x, y)
		default:
			was, _ = json.Marshal(x.Interface()) // plain values: cannot fail
			is, _ = json.Marshal(y.Interface())
			return a.Type().Field(i).Tag.Get("json"), was, is
		}
	}
	return "", nil, nil
}

// fingerprint ties a part to what it is a part of.
func (f *sampling) fingerprint() []byte {
	content, _ := json.Marshal(f.Sampled) // plain values: cannot fail
	return []byte(sampler.Hash(content))
}

func (f *sampling) size() int { return f.Shape[0] * f.Shape[1] * f.Shape[2] }

// find takes stock of the parts that are there.
func (f *sampling) find(ctx context.Context, g *sampler.Generator, obs watch.Observer) error {
	store, err := parts.Open(filepath.Join(f.path, partsFolder))
	if err != nil {
		return err
	}
	f.parts = &parts.Images{Store: store, Name: "from", Fingerprint: f.fingerprint(), Cohorts: g.Cohorts(f.Sample.Images), Size: f.size(), LabelSize: g.LabelSize(), ReleasedPart: f.inPart()}
	return f.parts.Scan(ctx, obs)
}

// draw draws what is missing and returns how many images that was.
func (f *sampling) draw(ctx context.Context, g *sampler.Generator, obs watch.Observer) (drawn int, err error) {
	before := f.parts.Stored()
	if before == f.Sample.Images {
		return 0, nil
	}
	d, err := g.Compile()
	if err != nil {
		return 0, err
	}
	m := watch.NewMeter(time.Now, before)
	lanes, threads := g.Device.Lanes(), max(1, d.Sampler.Threads)
	for cutter := f.parts.Cutter(lanes, threads, max(f.inPart(), lanes*threads)); cutter.More(); {
		part, began := cutter.Next(1), time.Now()
		pixels, labels, err := parts.Draw(ctx, d, f.parts.Indices(part))
		if err == nil {
			err = f.parts.Put(ctx, part, pixels, labels)
		}
		if err != nil {
			return drawn, err
		}
		cutter.Took(part, time.Since(began))
		drawn += len(pixels) / f.size()
		p := watch.Progress{Stage: "sample", Done: before + drawn, Total: f.Sample.Images, Unit: "images"}
		m.Advance(&p, 1)
		obs.Progress(p)
	}
	return drawn, nil
}

// join writes the formats from the parts and removes these.
func (f *sampling) join(ctx context.Context, g *sampler.Generator, obs watch.Observer) error {
	obs.Stage("write the images")
	for _, format := range []string{FormatNPZ, FormatRGB, FormatDPImageBench, FormatFolder, FormatParquet, FormatGrid} {
		if !slices.Contains(f.Formats, format) {
			continue
		}
		if err := f.joinInto(ctx, format, g); err != nil {
			return disk.ExplainFull(err)
		}
	}
	folder, packed := slices.Contains(f.Formats, FormatFolder), slices.Contains(f.Formats, FormatParquet)
	if folder && !packed && slices.Max(f.layout(g).Counts()) > hubFolderFiles {
		obs.Note(fmt.Sprintf("the Hugging Face Hub takes at most %s files in a folder: to upload these images, draw them with --format %s", terminal.Grouped(hubFolderFiles), FormatParquet))
	}
	if folder || packed {
		card := results.DatasetCard{Run: f.Run, TestMode: f.TestMode, Classes: f.Classes, Label: g.Class, Origins: f.Origins(), Public: f.PublicImages, Notes: g.Notes()}
		if packed {
			card.Parquet = parquetFile
		}
		if err := card.Write(f.path); err != nil {
			return err
		}
	}
	f.Complete = true
	if err := f.save(); err != nil {
		return err
	}
	f.close() // Windows deletes no open file
	return os.RemoveAll(filepath.Join(f.path, partsFolder))
}

func (f *sampling) layout(g *sampler.Generator) images.Layout {
	n := f.Sample.Images
	return images.Layout{Images: n, C: f.Shape[0], H: f.Shape[1], W: f.Shape[2], Classes: f.Classes, Label: g.Class, Origin: g.Origins(n)}
}

func (f *sampling) joinInto(ctx context.Context, format string, g *sampler.Generator) error {
	path, layout := filepath.Join(f.path, formatFile[format]), f.layout(g)
	if format == FormatParquet {
		return writeParquet(path, layout, func(add func([]uint8) error) error {
			_, err := f.parts.Each(ctx, add)
			return err
		})
	}
	var soft []float32 // writers ask for them after the last image
	if g.LabelSize() > 0 {
		layout.Probabilities = func(i int) []float32 { return soft[i*g.LabelSize():][:g.LabelSize()] }
	}
	var w images.Writer
	var err error
	switch format {
	case FormatNPZ:
		w, err = images.CreateNPZ(path, layout)
	case FormatRGB:
		w, err = images.CreateRGB(path, layout)
	case FormatDPImageBench:
		w, err = images.CreateDPImageBench(path, layout)
	case FormatFolder:
		w, err = images.CreateFolder(path, layout)
	case FormatGrid:
		w = &gridWriter{Sampled: f.Sampled, path: path, class: g.Class, rows: make([][]images.Image, len(f.Classes))}
	}
	if err != nil {
		return err
	}
	defer w.Abort()
	if soft, err = f.parts.Each(ctx, w.Add); err != nil {
		return err
	}
	if g.LabelSize() > 0 {
		g.Balance(soft)
	}
	return w.Close()
}

// GridColumns is how many images of a class a picture shows.
const GridColumns = sampler.GridColumns

// gridWriter is an images.Writer that keeps the first images of each class.
type gridWriter struct {
	*results.Sampled
	path  string
	class func(i int) int
	added int
	rows  [][]images.Image
}

func (w *gridWriter) Add(image []uint8) error {
	k := w.class(w.added)
	if len(w.rows[k]) < GridColumns {
		w.rows[k] = append(w.rows[k], images.Image{C: w.Shape[0], H: w.Shape[1], W: w.Shape[2], Pix: slices.Clone(image)})
	}
	w.added++
	return nil
}

func (w *gridWriter) Close() error {
	panel := images.Panel{Title: fmt.Sprintf("%s, %d steps", w.Sample.Sampler, w.Sample.Steps)}
	classes, names := images.Legible(w.Classes), []string(nil)
	for k, row := range w.rows { // classes that were not asked for have no row
		if len(row) > 0 {
			panel.Rows, names = append(panel.Rows, row), append(names, classes[k])
		}
	}
	return images.Grid{Title: w.Run + ": " + w.Origins().Kind() + " images", RowLabels: names, Scale: 2, Panels: []images.Panel{panel}}.Write(w.path)
}

func (w *gridWriter) Abort() {}
