package sampling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

const (
	poolFile     = "shares.json"
	sharesFolder = "shares" // has a sampling for each run, numbered from 1
)

// Pool is shares.json: how many images each of several runs gives to one data set.
type Pool struct {
	Format  int         `json:"format"`
	Classes []string    `json:"classes"` // of the labels 0, 1, ...: all that any run has
	Shares  []PoolShare `json:"shares"`
}

// PoolShare is one run's part of a Pool.
type PoolShare struct {
	Run   string `json:"run"`
	RunID string `json:"run_id"`
	// Weights are its units in each of the pool's classes: released counts or, if Nominal, its nominal
	// size in equal parts.
	Weights []float32 `json:"weights"`
	Nominal bool      `json:"nominal,omitempty"`
	Counts  []int     `json:"counts"` // of its images in each class
}

func (s PoolShare) images() (n int) {
	for _, count := range s.Counts {
		n += count
	}
	return n
}

// PoolReport is what drawing from several runs says at its end.
type PoolReport struct {
	Pool
	Out       string            `json:"out"`
	Files     []string          `json:"files"` // in Out
	Statement *privacy.Combined `json:"statement"`
	// Differences are sentences on the settings in which the runs' images differ.
	Differences []string `json:"differences,omitempty"`

	written map[string][]byte // the files that begin has put into Out
}

// Summary formats the report for people.
func (r *PoolReport) Summary() string {
	var b strings.Builder
	for _, s := range r.Shares {
		weighed := "by its released counts"
		if s.Nominal {
			weighed = "by its nominal size, since it released no counts"
		}
		fmt.Fprintf(&b, "%s of run %s (%s), weighed %s\n", terminal.Count(s.images(), "image"), s.Run, s.RunID, weighed)
	}
	for _, difference := range r.Differences {
		fmt.Fprintf(&b, "WARNING: %s\n", difference)
	}
	for _, name := range r.Files {
		fmt.Fprintf(&b, "  %s\n", filepath.Join(r.Out, name))
	}
	return terminal.Harmless(b.String() + r.Statement.Summary() + "\n")
}

// member is a run of a pool.
type member struct {
	*sharedModel
	files     SharedFiles
	statement *privacy.Statement
	plan      *results.Sampled // of all its classes, under the conditions that were asked for
	drawn     *results.Sampled // nil until it is drawn, and if it gives no image
}

// SamplePool draws one data set from several runs, and writes one statement for it. Within each class,
// a run gives images in proportion to its released count. It ignores opts.Files.
func SamplePool(ctx context.Context, runs []SharedFiles, opts SampleOptions, obs watch.Observer) (*PoolReport, error) {
	if opts.Shard != nil || opts.Finish || opts.Remote != nil {
		return nil, badOption("--shard and --finish are for one run: give --run once")
	}
	var members []*member
	var statements []*privacy.Statement
	for _, files := range runs {
		m, err := openMember(files, opts)
		if err == nil && members != nil {
			err = m.matches(members[0])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", files.Run, err)
		}
		members = append(members, m)
		statements = append(statements, m.statement)
	}
	report := &PoolReport{Out: opts.Out, Differences: differences(statements)}
	var err error
	if report.Statement, err = privacy.Combine(statements); err != nil {
		return nil, err
	}
	if report.Pool, err = planPool(members, opts); err != nil {
		return nil, err
	}
	if err := report.begin(); err != nil {
		return nil, err
	}
	for i, m := range members {
		if err := m.draw(ctx, report, i, opts, obs); err != nil {
			return nil, err
		}
	}
	return report, report.join(ctx, members, obs)
}

func openMember(files SharedFiles, opts SampleOptions) (_ *member, err error) {
	m := &member{files: files}
	if m.sharedModel, err = openShared(files); err != nil {
		return nil, err
	}
	if m.statement, err = results.ReadStatement(m.share); err != nil || m.statement.RunID != m.RunID {
		return nil, fmt.Errorf("one statement for several runs needs each run's own %s beside its adapter", results.StatementFile)
	}
	if m.linked.LabelSize() > 0 {
		return nil, errors.New("the run has soft labels, which others lack: draw from it by itself")
	}
	opts.Classes, opts.Counts = nil, nil // which may name another run's classes
	if opts.Proportions == ProportionsReleased {
		opts.Proportions = ""
	}
	m.plan, err = m.sharedModel.plan(opts, deviceFor(m.adapter))
	return m, err
}

// matches refuses a run whose images or labels are of another kind than the first one's.
func (m *member) matches(first *member) error {
	labels := func(m *member) (schema any) {
		if metadata := m.linked.Metadata(); metadata != nil {
			return []any{metadata.ClassColumn, metadata.Schema}
		}
		return nil
	}
	switch {
	case m.plan.Shape != first.plan.Shape:
		return fmt.Errorf("its images have the shape %v, and those of %s %v: runs that are drawn from together need one size, "+
			"and all grey or all colour", m.plan.Shape, first.files.Run, first.plan.Shape)
	case !reflect.DeepEqual(labels(m), labels(first)):
		return fmt.Errorf("its labels or their values are not those of %s: draw from each by itself", first.files.Run)
	case !reflect.DeepEqual(m.regions(), first.regions()):
		return fmt.Errorf("its masks or boxes are not those of %s: draw from each by itself", first.files.Run)
	}
	return nil
}

// differences names the settings that give the runs' images another meaning. They refuse no pool, since two
// scanners may need two windows for the same look.
func differences(statements []*privacy.Statement) (sentences []string) {
	for _, setting := range []struct {
		name, effect string
		of           func(*privacy.Settings) string
	}{
		{"windows", "one shade may stand for different values", func(s *privacy.Settings) string { return s.Window }},
		{"margins cut off", "their images may show different parts", func(s *privacy.Settings) string { return s.CropMargins }},
		{"sequences", "one channel may hold different ones", func(s *privacy.Settings) string { return strings.Join(s.Sequences, ",") }},
		{"backgrounds", "transparent pixels had different colours", func(s *privacy.Settings) string { return s.Background }},
	} {
		var values []string
		for _, s := range statements {
			if s.Settings != nil {
				values = append(values, cmp.Or(setting.of(s.Settings), "none"))
			}
		}
		if len(slices.Compact(slices.Clone(values))) > 1 {
			sentences = append(sentences, fmt.Sprintf("The runs have different %s (%s), so %s. The folders under %s/ have each run's images alone.",
				setting.name, strings.Join(values, "; "), setting.effect, sharesFolder))
		}
	}
	return sentences
}

// draw draws a member's images into a folder of its own, or resumes that.
func (m *member) draw(ctx context.Context, r *PoolReport, index int, opts SampleOptions, obs watch.Observer) error {
	opts.Files = m.files
	opts.Out = r.folderOf(index)
	opts.Images, opts.Classes, opts.Proportions = nil, nil, ""
	opts.Counts = map[string]int{}
	for class, n := range r.Shares[index].Counts {
		if n > 0 {
			opts.Counts[r.Classes[class]] = n
		}
	}
	if len(opts.Counts) == 0 { // the combined statement still rests on this run's
		if err := os.MkdirAll(opts.Out, 0o755); err != nil {
			return err
		}
		_, err := m.handOnStatement(opts.Out)
		return err
	}
	opts.Where = m.plan.KindConditions() // the counts stand for a condition on the class
	for _, name := range slices.Sorted(maps.Keys(m.plan.Where)) {
		opts.Where = append(opts.Where, name+"="+m.plan.Where[name])
	}
	opts.Formats = append(slices.DeleteFunc(slices.Clone(m.plan.Formats), isJoined), FormatNPZ)
	report, err := Sample(ctx, opts, obs)
	if err == nil {
		m.drawn = &report.Sampled
	}
	return err
}

func (r *PoolReport) folderOf(index int) string {
	return filepath.Join(r.Out, sharesFolder, strconv.Itoa(index+1))
}
