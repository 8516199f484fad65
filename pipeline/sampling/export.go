package sampling

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// The formats of Export.
const (
	ExportDiffusers = "diffusers" // a pipeline's folder: a base, or a base with what a run put on it
	ExportPEFT      = "peft"      // a folder for PeftModel.from_pretrained
	ExportNPZ       = "npz"       // the run's own images
	ExportCheck     = "check"     // inputs, and what dploda predicts on them
)

// ExportOptions say what to write for other programs, and where.
type ExportOptions struct {
	Files  SharedFiles // with Base alone: of that base
	Format string
	Out    string // an empty or new folder
}

// ExportReport says what was written.
type ExportReport struct {
	Format string   `json:"format"`
	Out    string   `json:"out"`
	Notes  []string `json:"notes"` // what the format cannot say
}

// Summary is the report for people.
func (r *ExportReport) Summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "wrote %s (%s)\n", r.Out, r.Format)
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", note)
	}
	return b.String()
}

// Export writes a base or a finished run for other programs.
func Export(ctx context.Context, opts ExportOptions, obs watch.Observer) (*ExportReport, error) {
	report := &ExportReport{Format: opts.Format, Out: opts.Out, Notes: []string{}}
	if opts.Format == ExportNPZ {
		_, err := Sample(ctx, SampleOptions{Files: opts.Files, Out: opts.Out, Own: true, Formats: []string{FormatNPZ}}, obs)
		return report, err
	}
	write, err := exporter(opts, report)
	if err != nil {
		return nil, err
	}
	return report, disk.ExplainFull(newFolder(opts.Out, write))
}

// exporter is what writes the format into a folder that is there.
func exporter(opts ExportOptions, report *ExportReport) (func(folder string) error, error) {
	baseAlone := opts.Files.Run == "" && opts.Files.Adapter == ""
	if baseAlone && opts.Files.Base != "" {
		return baseExporter(opts, report)
	}
	m, err := openShared(opts.Files)
	if err != nil {
		return nil, err
	}
	exact := opts.Format == ExportCheck || nonlinear(m.adapter.Spec) || opts.Format == ExportDiffusers && m.subtracts()
	if t := m.TimeRange; !exact && m.adaptsSomeSteps() {
		report.Notes = append(report.Notes, fmt.Sprintf("the run sampled with its adapters at timesteps %d to %d only, and outside with the base's own weights: "+
			"this folder has them at all timesteps", t[0], t[1]-1))
	}
	if note := m.WithoutRegions(); note != "" && opts.Format != ExportCheck {
		report.Notes = append(report.Notes, note)
	}
	switch opts.Format {
	case ExportDiffusers:
		if nonlinear(m.adapter.Spec) {
			report.Notes = append(report.Notes, fmt.Sprintf("LoDA's adapters cannot be merged, so the pipeline attaches those in %s: its network alone does not have them", AdapterFile))
		}
		b, err := m.merged()
		if err != nil {
			return nil, err
		}
		return diffusersWriter(b, m, report), nil
	case ExportPEFT:
		if kind := m.adapter.Spec.Kind; kind == adapter.Full || kind == adapter.None {
			return nil, fmt.Errorf("the run trained no adapter, but weights of the network itself (kind %s): give --format %s", kind, ExportDiffusers)
		}
		if err := m.adapter.FitsPEFT(); err != nil {
			return nil, fmt.Errorf("%w: give --format %s", err, ExportDiffusers)
		}
		if m.base.Text != nil {
			report.Notes = append(report.Notes, fmt.Sprintf("the base's own pipeline loads it by load_lora_weights; %s has each class's prompt", cardFile))
			return m.savePEFT, nil
		}
		how := fmt.Sprintf("load the base with num_class_embeds=%d, ignore_mismatched_sizes=True and low_cpu_mem_usage=False", m.rows())
		if m.base.Layout().Library == denoiser.MONAI {
			how = fmt.Sprintf("give the base one of %d rows", m.rows())
		}
		report.Notes = append(report.Notes, fmt.Sprintf("the adapter brings its own class embedding: %s, as %s shows", how, cardFile))
		return m.savePEFT, nil
	case ExportCheck:
		return m.writeCheck, nil
	}
	return nil, unknownFormat(opts.Format)
}

// WithoutRegions tells of a run with masks or boxes that its exports have none.
func (m *sharedModel) WithoutRegions() string {
	if m.regions().Empty() {
		return ""
	}
	return "this export draws no masks or boxes, and does not steer its images toward regions: only `dploda sample` draws pairs"
}

// diffusersWriter writes a network, and says how it is loaded where that needs to be known.
func diffusersWriter(b *pretrained.Base, run *sharedModel, report *ExportReport) func(folder string) error {
	if !ownPipeline(b) {
		report.Notes = append(report.Notes, fmt.Sprintf("it draws images by the code in its %s: "+
			"DiffusionPipeline.from_pretrained(FOLDER, trust_remote_code=True)", pipelineFile))
	}
	return func(folder string) error { return saveForDiffusers(folder, b, run) }
}

// savePEFT writes the adapter with its card and the run's statement.
func (m *sharedModel) savePEFT(folder string) error {
	if err := m.adapter.SavePEFT(folder); err != nil {
		return err
	}
	if m.base.Text != nil {
		if err := m.adapter.SaveDiffusers(folder); err != nil {
			return err
		}
	}
	return writeCard(folder, adapterCard, &card{Traits: m.base.Thumbnails().Traits, Network: m.base.Layout(), Labels: m.rows(), Run: m, BaseHash: m.base.Hash})
}

// rows returns the number of rows in the adapter's class embedding: its classes and "no label".
func (m *sharedModel) rows() int { return m.adapter.Spec.Classes + 1 }

func unknownFormat(name string) error {
	return badOption("--format %q is not known; choose %s, %s, %s or %s", name, ExportDiffusers, ExportPEFT, ExportNPZ, ExportCheck)
}

func baseExporter(opts ExportOptions, report *ExportReport) (func(folder string) error, error) {
	b, err := pretrained.Load(opts.Files.Base)
	if err != nil {
		return nil, err
	}
	switch opts.Format {
	case ExportDiffusers:
		return diffusersWriter(b, nil, report), nil
	case ExportCheck:
		return func(folder string) error { return writeBaseCheck(b, folder) }, nil
	case ExportPEFT:
		return nil, badOption("a base is no adapter: --format peft needs --run or --adapter")
	}
	return nil, unknownFormat(opts.Format)
}

// newFolder lets write fill a folder that appears under its name when it is
// whole.
func newFolder(path string, write func(folder string) error) error {
	if err := disk.RefuseFull(path, "--out"); err != nil {
		return err
	}
	if _, err := os.Readlink(filepath.Clean(path)); err == nil { // the link stays
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
	}
	partial, err := disk.BeginFolder(path, 0o755)
	if err != nil {
		return rundir.Explain(path, err)
	}
	defer os.RemoveAll(partial)
	if err := write(partial); err != nil {
		return err
	}
	if list := (sums.List{}); disk.Exists(partial, results.StatementFile) { // whose verification then covers the files
		if err := cmp.Or(list.AddAll(partial), list.Write(partial)); err != nil {
			return err
		}
	}
	return disk.RenameFolder(partial, path)
}
