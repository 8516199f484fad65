package sampling

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// sampling is a folder into which images are drawn. They come in parts, each a
// file of the parts' folder as soon as it is whole; when none is missing they
// are joined into the formats that were asked for, and the parts go.
type sampling struct {
	*results.Sampled
	path            string
	generator       func(*results.Sampled) (*sampler.Generator, error)
	show            func(dataset.Dataset) // may be nil
	planned         int                   // the images before this call ended the sampling early
	shard           *Shard                // nil: this process draws all
	lock, shardLock *disk.Lock            // nil unless held
	statement       map[string][]byte     // the files of the run's statement, which the folder has copies of
	store           *parts.Store
	parts           *parts.Images
}

// partImages bounds a part, unless the threads need more. A stored part that has only a number
// is of this size.
const partImages = 256

// inPart is partImages, and fewer of images so large that as many would burden the memory.
func (f *sampling) inPart() int {
	if f.size() > 3*256*256 {
		return partImages / 4
	}
	return partImages
}

// save writes sample.json.
func (f *sampling) save() error { return f.Sampled.Save(f.path) }

// fingerprint ties a part to what it is a part of.
func (f *sampling) fingerprint() []byte {
	content, _ := json.Marshal(f.Sampled) // plain values: cannot fail
	return []byte(sampler.Hash(content))
}

func (f *sampling) size() int { return f.Shape[0] * f.Shape[1] * f.Shape[2] }

// newParts is the set of the images. The kept ones are cohorts of their own: where they end within a
// cohort, only its other images are missing.
func (f *sampling) newParts(g *sampler.Generator) *parts.Images {
	cohorts := func(yield func([]int) bool) {
		for _, r := range [][2]int{{0, f.Kept}, {f.Kept, f.Sample.Images}} {
			for cohort := range g.Cohorts(r[1]) {
				if from, _ := slices.BinarySearch(cohort, r[0]); from < len(cohort) && !yield(cohort[from:]) {
					return
				}
			}
		}
	}
	return &parts.Images{
		Store: f.store, Name: "from", Fingerprint: f.fingerprint(), Cohorts: cohorts, CohortLanes: parts.CohortLanes(g),
		Size: g.ImageBytes(), LabelSize: g.LabelSize(), NumberedPart: f.inPart(),
	}
}

// find takes stock of the parts that are there.
func (f *sampling) find(ctx context.Context, g *sampler.Generator, obs watch.Observer) error {
	f.parts = f.newParts(g)
	f.parts.OnPart = parts.Preview(g, filepath.Join(f.path, parts.PreviewFile), f.show, obs)
	return f.parts.Scan(ctx, obs)
}

// draw draws what is missing, or a shard's share of it, and returns how many images that was.
func (f *sampling) draw(ctx context.Context, g *sampler.Generator, obs watch.Observer) (drawn int, err error) {
	before, gaps := f.parts.Stored(), f.parts.Missing()
	if s := f.shard; s != nil {
		before, gaps = 0, f.parts.Shard(s.Index%s.Count, s.Count)
	}
	if gaps == nil {
		return 0, nil
	}
	g.Device = parts.Fit(g.Device, g, f.parts.Lanes(gaps))
	d, err := g.Compile()
	if err != nil {
		return 0, err
	}
	defer d.Close()
	m, total := watch.NewMeter(time.Now, before), before+f.parts.Count(gaps)
	lanes, streams := g.Device.Lanes(), max(1, d.Sampler.Threads)
	for cutter := parts.NewCutter(gaps, f.parts.Sizes(lanes, streams, max(f.inPart(), lanes*streams))); cutter.More(); {
		batch, began := cutter.Next(), time.Now()
		if err := f.parts.DrawParts(ctx, d, batch); err != nil {
			return drawn, err
		}
		cutter.Took(batch, time.Since(began))
		drawn += f.parts.Count(batch)
		p := watch.Progress{Stage: "sample", Done: before + drawn, Total: total, Unit: "images"}
		m.Advance(&p, 1)
		obs.Progress(p)
	}
	return drawn, nil
}

// losslessFormats hold all images.
var losslessFormats = []string{FormatNPZ, FormatRGB, FormatDPImageBench, FormatFolder, FormatParquet}

// join writes the formats from the parts and removes these.
func (f *sampling) join(ctx context.Context, g *sampler.Generator, obs watch.Observer) error {
	obs.Stage("write the images")
	out, err := disk.OpenOutput(f.path)
	if err != nil {
		return err
	}
	var list sums.List
	err = out.Prepare(func(staging string) error {
		names := f.archives(g)
		for _, format := range f.Formats {
			if format == FormatFolder || needsUnrounded(format) {
				names = append(names, formatFile[format])
			}
			if format == FormatFolder && f.Sequences != nil {
				names = append(names, images.SequencesFolder)
			}
		}
		for _, name := range names {
			if err := f.joinInto(ctx, staging, name, g); err != nil {
				return err
			}
		}
		if err := cmp.Or(writeRegions(staging, f.layout(g), f.Sampled), f.writeCard(staging, g)); err != nil {
			return err
		}
		if list, err = listStaged(f.path, staging, f.statement); err != nil {
			return err
		}
		return f.install(out, staging, g, obs)
	})
	if err != nil {
		return disk.ExplainFull(err)
	}
	if slices.Contains(f.Formats, FormatFolder) && !slices.Contains(f.Formats, FormatParquet) && slices.Max(f.layout(g).Counts()) > hubFolderFiles {
		obs.Note(fmt.Sprintf("the Hugging Face Hub takes at most %s files in a folder: to upload these images, give the same command with --format %s", terminal.Grouped(hubFolderFiles), FormatParquet))
	}
	_ = os.Remove(filepath.Join(f.path, parts.PreviewFile)) // first, since one in a complete folder is somebody else's
	f.Complete, f.Kept = true, 0
	final, err := jsonfile.Encode(f.Sampled)
	if err != nil {
		return err
	}
	list[results.SampledFile] = sha256.Sum256(final) // saving it completes the folder, so the list comes first
	if err := writeList(f.path, list); err != nil {
		return err
	}
	if err := f.save(); err != nil {
		return err
	}
	return f.removeParts()
}

// writeRegions stages what goes with the folder of images, and needs no pixels.
func writeRegions(staging string, l images.Layout, s *results.Sampled) error {
	writers := map[string]func(string, images.Layout) error{FormatFolder: images.WriteRegions, FormatCOCO: images.WriteCOCO, FormatYOLO: images.WriteYOLO}
	for _, format := range s.Formats {
		if write := writers[format]; write != nil && !s.Regions.Empty() {
			if err := write(staging, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeCard stages the data set card, if Hugging Face datasets reads one of the formats.
func (f *sampling) writeCard(staging string, g *sampler.Generator) error {
	card := results.DatasetCard{Run: f.Run, TestMode: f.TestMode, Classes: f.Classes, Label: g.Class, Origins: f.Origins(), Public: f.PublicImages, Notes: append(g.Notes(), f.Conditions()...)}
	card.Metadata, card.Regions, card.Proportional, card.Prompts = g.Metadata(), f.Regions, f.Proportional, g.Adapter.Spec.Prompts
	card.Sequences = f.Sequences
	if f.Sample.Unrounded {
		card.Notes = append(card.Notes, aboutLevels(f.Sampled))
	}
	if slices.Contains(f.Formats, FormatParquet) {
		card.Parquet = parquetFile
	} else if !slices.Contains(f.Formats, FormatFolder) {
		return nil
	}
	card.Statement = string(f.statement[results.StatementTextFile])
	text, err := card.Text()
	if err != nil {
		return err
	}
	return disk.Write(filepath.Join(staging, results.DatasetCardFile), text)
}

func (f *sampling) layout(g *sampler.Generator) images.Layout {
	n := f.Sample.Images
	return images.Layout{Images: n, C: f.Shape[0], H: f.Shape[1], W: f.Shape[2], Classes: f.Classes, Label: g.Class, Origin: g.Origins(n), Metadata: g.Metadata(), Regions: g.Regions()}
}

func (f *sampling) joinInto(ctx context.Context, staging, name string, g *sampler.Generator) error {
	layout, pixels := f.layout(g), g.Rounded
	if name == png16Folder || name == dicomFolder {
		pixels = slices.Clip
	}
	var soft []float32 // writers ask for them after the last image
	if g.LabelSize() > 0 {
		layout.Probabilities = func(i int) []float32 { return soft[i*g.LabelSize():][:g.LabelSize()] }
	}
	return writeImages(filepath.Join(staging, name), layout, f.Sampled, func(add func([]uint8) error) (err error) {
		soft, err = f.parts.Each(ctx, func(image []uint8) error { return add(pixels(image)) })
		if err == nil && g.LabelSize() > 0 {
			g.Balance(soft)
		}
		return err
	})
}

// writeImages stores the images that each adds, in the format that has the path's name.
func writeImages(path string, l images.Layout, s *results.Sampled, each func(add func(image []uint8) error) error) (err error) {
	var w images.Writer
	switch filepath.Base(path) {
	case parquetFile:
		return writeParquet(path, l, each)
	case gridFile:
		return writeGrid(path, l, s, each)
	case png16Folder, dicomFolder:
		w, err = createUnrounded(path, l, s)
	case images.SequencesFolder:
		w, err = images.CreateSequences(path, l, s.Sequences)
	case labelsFile:
		w, err = images.CreateLabels(path, l)
	case rgbFile:
		w, err = images.CreateRGB(path, l)
	case benchFile:
		w, err = images.CreateDPImageBench(path, l)
	case imagesFolder:
		w, err = images.CreateFolder(path, l)
	default:
		w, err = images.CreateNPZ(path, l)
	}
	if err != nil {
		return err
	}
	return images.WriteAll(w, each)
}

// GridColumns is how many images of a class a picture shows.
const GridColumns = sampler.GridColumns

// writeGrid draws the first images of each class.
func writeGrid(path string, l images.Layout, s *results.Sampled, each func(add func(image []uint8) error) error) error {
	rows, i := make([][]images.Image, len(s.Classes)), 0
	if err := each(func(image []uint8) error {
		if k := l.Label(i); len(rows[k]) < GridColumns {
			rows[k] = append(rows[k], l.Regions.Outlined(i, images.Image{C: l.C, H: l.H, W: l.W, Pix: slices.Clone(image)}))
		}
		i++
		return nil
	}); err != nil {
		return err
	}
	panel := images.Panel{Title: fmt.Sprintf("%s, %d steps", s.Sample.Sampler, s.Sample.Steps)}
	classes, names := images.Legible(s.Classes), []string(nil)
	for k, row := range rows { // classes that were not asked for have no row
		if len(row) > 0 {
			panel.Rows, names = append(panel.Rows, row), append(names, classes[k])
		}
	}
	return images.Grid{Title: s.Run + ": " + s.Origins().Kind() + " images", RowLabels: names, Scale: 2, Panels: []images.Panel{panel}}.Write(path)
}
