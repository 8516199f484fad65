package sampling

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// isJoined reports whether a pool writes a format for all runs together. Any other needs more than
// 8-bit pixels, and stays in each run's folder.
func isJoined(format string) bool {
	return slices.Contains(losslessFormats, format) || format == FormatGrid || format == FormatCOCO || format == FormatYOLO
}

// begin writes the plan and the statement into a new folder, and refuses one with anything but this plan.
func (r *PoolReport) begin() error {
	plan, err := json.MarshalIndent(r.Pool, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(r.Out, poolFile)
	switch earlier, err := os.ReadFile(path); {
	case errors.Is(err, fs.ErrNotExist):
		entries, _ := disk.Entries(r.Out) // else MkdirAll says what is wrong
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !strings.HasPrefix(e.Name(), ".") }) {
			return fmt.Errorf("%s holds other files than images of several runs; choose an empty or new folder with --out", r.Out)
		}
	case err != nil:
		return err
	case !bytes.Equal(earlier, plan):
		return fmt.Errorf("%s was begun with other runs or other numbers of images: give the command that began it, "+
			"or choose another folder with --out", r.Out)
	}
	statement, err := json.MarshalIndent(r.Statement, "", "  ")
	if err != nil {
		return err
	}
	text, err := r.Statement.Text()
	if err != nil {
		return err
	}
	r.written = map[string][]byte{poolFile: plan, results.StatementFile: statement, results.StatementTextFile: text}
	if err := os.MkdirAll(r.Out, 0o755); err != nil {
		return err
	}
	for _, name := range []string{poolFile, results.StatementFile, results.StatementTextFile} {
		if err := disk.Write(filepath.Join(r.Out, name), r.written[name]); err != nil {
			return err
		}
	}
	return nil
}

// pooledSet holds the images of all runs, interleaved so that every stretch has the runs' proportions.
type pooledSet struct {
	images.Layout
	image func(i int) []uint8
}

func (r *PoolReport) interleaved(members []*member) (*pooledSet, error) {
	sets, layouts, sizes := make([]dataset.Dataset, len(members)), make([]images.Layout, len(members)), make([]int, len(members))
	classes := make([][]int, len(members)) // the pool's of each run's
	var some images.Layout
	for i, m := range members {
		if m.drawn == nil {
			continue
		}
		g, err := m.generator(m.drawn, deviceFor(m.adapter), 1)
		if err != nil {
			return nil, err
		}
		if sets[i], err = Read(r.folderOf(i)); err != nil {
			return nil, err
		}
		layouts[i] = (&sampling{Sampled: m.drawn}).layout(g)
		sizes[i] = sets[i].Len()
		some = layouts[i]
		for _, name := range m.Classes {
			classes[i] = append(classes[i], r.class(name))
		}
	}
	run := interleave(sizes)
	index, next := make([]int, len(run)), make([]int, len(members))
	for i, m := range run {
		index[i] = next[m]
		next[m]++
	}
	set := &pooledSet{image: func(i int) []uint8 { return sets[run[i]].Image(index[i]) }}
	set.Layout = images.Layout{
		Images: len(run), C: some.C, H: some.H, W: some.W, Classes: r.Classes,
		Label: func(i int) int { return classes[run[i]][layouts[run[i]].Label(index[i])] },
	}
	if some.Metadata != nil {
		metadata := *some.Metadata
		metadata.Classes = r.Classes
		metadata.Row = func(i int) attributes.Row { return layouts[run[i]].Metadata.Row(index[i]) }
		set.Metadata = &metadata
	}
	if some.Regions != nil {
		all := *some.Regions
		all.Annotation = func(i int) regions.Annotation { return layouts[run[i]].Regions.Annotation(index[i]) }
		set.Regions = &all
	}
	return set, nil
}

// join writes the formats for all runs together.
func (r *PoolReport) join(ctx context.Context, members []*member, obs watch.Observer) error {
	obs.Stage("join the runs' images")
	set, err := r.interleaved(members)
	if err != nil {
		return err
	}
	s := *members[0].plan
	s.Run = "several runs"
	s.Classes = r.Classes
	s.Formats = slices.DeleteFunc(slices.Clone(s.Formats), func(format string) bool { return !isJoined(format) })
	if len(s.Formats) < len(members[0].plan.Formats) {
		obs.Note("formats of 16 bits are in each run's own folder, under " + filepath.Join(r.Out, sharesFolder))
	}
	r.Files = outputs(&s)
	out, err := disk.OpenOutput(r.Out)
	if err != nil {
		return err
	}
	each := func(add func([]uint8) error) (err error) {
		for i := 0; i < set.Images && err == nil; i++ {
			err = cmp.Or(ctx.Err(), add(set.image(i)))
		}
		return err
	}
	var list sums.List
	err = out.Prepare(func(staging string) error {
		for _, format := range s.Formats {
			if format == FormatCOCO || format == FormatYOLO {
				continue
			}
			if err := writeImages(filepath.Join(staging, formatFile[format]), set.Layout, &s, each); err != nil {
				return err
			}
		}
		if err := writeRegions(staging, set.Layout, &s); err != nil {
			return err
		}
		if list, err = listStaged(r.Out, staging, r.written); err != nil {
			return err
		}
		maps.Copy(list, sums.Of(r.written)) // begin has written them anew
		whole := slices.DeleteFunc(slices.Clone(r.Files), func(name string) bool { return slices.Contains(folders, name) })
		if err := out.Install(whole...); err != nil {
			return err
		}
		if err := mergeFolders(staging, r.Out, watch.Quiet{}); err != nil {
			return err
		}
		if err := r.writeCard(set, members, &s, list); err != nil {
			return err
		}
		return r.completeList(list, members)
	})
	r.Files = append(r.Files, results.StatementTextFile)
	return disk.ExplainFull(err)
}

// writeCard writes the data set card, without which Hugging Face datasets would also read the runs' own folders.
// It adds the card to the list.
func (r *PoolReport) writeCard(set *pooledSet, members []*member, s *results.Sampled, list sums.List) error {
	card := results.DatasetCard{
		Run: s.Run, Classes: r.Classes, Label: set.Label, Metadata: set.Metadata, Regions: s.Regions,
		Notes: slices.Concat(s.Conditions(), r.Differences),
	}
	if slices.Contains(s.Formats, FormatParquet) {
		card.Parquet = parquetFile
	} else if !slices.Contains(s.Formats, FormatFolder) {
		return nil
	}
	for _, m := range members {
		if m.drawn != nil {
			addOrigins(&card, m.drawn)
		}
	}
	card.Statement = string(r.written[results.StatementTextFile])
	text, err := card.Text()
	if err != nil {
		return err
	}
	list[results.DatasetCardFile] = sha256.Sum256(text)
	return card.Write(r.Out)
}
