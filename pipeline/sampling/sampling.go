package sampling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// The formats of drawn images.
const (
	FormatNPZ    = "npz"    // samples.npz
	FormatFolder = "folder" // images/CLASS/000000.png
	FormatGrid   = "grid"   // samples.png, the first images of each class
	// Those of 16 bits a value, which are made of the pixels before these are rounded. They bring
	// FormatFolder with them, which has the tables of labels and the masks.
	FormatPNG16 = "png16" // png16/CLASS/000000.png
	FormatDICOM = "dicom" // dicom/CLASS/000000.dcm
	// Those that other programs' evaluators read.
	FormatRGB          = "rgb"          // samples-rgb.npz, grey images in three channels
	FormatDPImageBench = "dpimagebench" // gen.npz
	// Those of a run with masks or boxes. They describe the files of FormatFolder, and bring it with them.
	FormatCOCO = "coco" // coco.json
	FormatYOLO = "yolo" // labels/CLASS/000000.txt and data.yaml
)

// SampleOptions are what drawing more images takes. Nil and "" leave what the
// run did.
type SampleOptions struct {
	Files    SharedFiles
	Out      string // an empty or new folder, or one with the same sampling, which may get more images and formats
	Images   *int
	Classes  []string // drawn in turn; nil: all
	Sampler  string
	Steps    *int
	Guidance *float64
	Eta      *float64
	Seed     *uint64 // nil: config.FurtherSeed
	Own      bool    // begin with the images that the run's share/ has, in place of a Seed
	Formats  []string
	Threads  int // 0: all cores; they do not change the images

	Proportions string         // of the classes; "" is ProportionsBalanced or, with several labels, ProportionsReleased
	Counts      map[string]int // the images of each class, in place of Images, Classes and Proportions
	// Where are conditions LABEL=VALUE that every image meets, in a run with several labels, and KIND=1 or KIND=0 in one with masks or boxes.
	Where []string

	Shard *Shard // nil: all images
	// Finish ends the sampling in Out with the images that it has, and with the settings that it began with.
	Finish bool
	// Drawn, unless nil, is shown the images as they are found or drawn.
	Drawn func(some dataset.Dataset)

	Remote Remote // nil: this process draws
}

const (
	partsFolder  = "parts" // while images are missing
	npzFile      = "samples.npz"
	imagesFolder = "images"
	gridFile     = "samples.png"
	rgbFile      = "samples-rgb.npz"
	benchFile    = "gen.npz"
	labelsFile   = "labels.npz" // beside formats that cannot hold all that samples.npz says of the labels
)

// SampleReport is what drawing images says at its end.
type SampleReport struct {
	results.Sampled
	Out string `json:"out"`
	// Statement says that the run's privacy statement lay beside the adapter.
	Statement bool `json:"statement"`
	// Drawn is how many images this call drew; the others were there.
	Drawn   int     `json:"drawn"`
	Seconds float64 `json:"seconds"`
	// Rate is in images a second, of those drawn.
	Rate float64 `json:"images_per_second,omitempty"`
	// Shard is the one that this call drew. Only the last to end reports Complete.
	Shard *Shard `json:"shard,omitempty"`
	// Planned is how many images were asked for, if this call ended the sampling early.
	Planned int `json:"planned_images,omitempty"`
}

// Summary is the report for people.
func (r *SampleReport) Summary() string {
	if r.Shard != nil && !r.Complete {
		return fmt.Sprintf("shard %d/%d is complete; drawn now: %d\nThe last shard to end in %s writes the data set. "+
			"Copy shards that have folders of their own into one, and give the same command without --shard.\n", r.Shard.Index, r.Shard.Count, r.Drawn, r.Out)
	}
	var b strings.Builder
	s := r.Sample
	fmt.Fprintf(&b, "%s of run %s: %s, %s, guidance %g\n", r.Origins(), r.Run, s.Sampler, terminal.Count(s.Steps, "step"), s.Guidance)
	fmt.Fprintf(&b, "drawn now: %d", r.Drawn)
	if r.Rate > 0 {
		b.WriteString(", " + terminal.Rate(r.Rate) + " images/s")
	}
	b.WriteString("\n")
	for _, name := range outputs(&r.Sampled) {
		fmt.Fprintf(&b, "  %s\n", filepath.Join(r.Out, name))
	}
	if s.Unrounded {
		b.WriteString(aboutLevels(&r.Sampled) + "\n")
	}
	if r.Planned > s.Images {
		fmt.Fprintf(&b, "The sampling was ended early, at %d of %d images. The command that began it draws the rest.\n", s.Images, r.Planned)
	}
	for _, sentence := range r.Conditions() {
		b.WriteString(terminal.Harmless(sentence) + "\n")
	}
	tellOrigins(&b, r.SupersededSampling)
	switch {
	case r.TestMode:
		b.WriteString("The run was in test mode: neither it nor these images are private.\n")
	case r.Statement:
		b.WriteString("They cost no privacy: the run's statement covers them.\n")
	default:
		fmt.Fprintf(&b, "No %s lay beside the adapter, so nothing here says how private these images are.\n", results.StatementFile)
	}
	return b.String()
}

// badOption is the error of an option that cannot be, named as the command's flag.
func badOption(format string, args ...any) error { return terminal.Usage(fmt.Errorf(format, args...)) }

// formatFile is what a format writes into the folder.
var formatFile = map[string]string{
	FormatNPZ: npzFile, FormatFolder: imagesFolder, FormatGrid: gridFile, FormatRGB: rgbFile, FormatDPImageBench: benchFile, FormatParquet: parquetFile,
	FormatCOCO: images.COCOFile, FormatYOLO: images.YOLOFolder, FormatPNG16: png16Folder, FormatDICOM: dicomFolder,
}

// Sample draws images from a fine-tuned model into a folder, or goes on with
// it. Image i is a function of the model, the settings, the seed and i alone.
// Unless opts.Own is set, the images are not those of the run's share/. What it computes
// comes after the release of the model and costs no privacy.
func Sample(ctx context.Context, opts SampleOptions, obs watch.Observer) (*SampleReport, error) {
	if obs == nil {
		obs = watch.Quiet{}
	}
	begin := time.Now()
	m, err := openShared(opts.Files)
	if err != nil {
		return nil, err
	}
	for _, n := range m.base.Notes {
		obs.Note(n)
	}
	kind := choice.Process().Drawing(m.adapter.Device)
	if begun, err := results.ReadSampled(filepath.Join(opts.Out, results.SampledFile)); err == nil { // else open says why
		kind = begun.Arithmetic
		opts.Own = opts.Own || opts.Seed == nil && begun.Seed == nil // the folder goes on as it began
	}
	dev := choice.Resume(kind, obs)
	s, err := m.plan(opts, dev)
	if err != nil {
		return nil, err
	}
	folder, err := m.open(ctx, s, opts, dev, obs)
	if err != nil {
		return nil, err
	}
	defer folder.close()
	if folder.Extrapolated {
		obs.Note(strings.Join(folder.Conditions(), " "))
	}
	statement, err := results.ReadStatement(m.share)
	report := &SampleReport{Out: opts.Out, Statement: err == nil && statement.RunID == m.RunID, Shard: opts.Shard, Planned: folder.planned}
	if !folder.Complete {
		if err := m.fill(ctx, folder, opts.Remote, report, obs); err != nil {
			return nil, err
		}
	}
	report.Sampled, report.Seconds = *folder.Sampled, time.Since(begin).Seconds()
	return report, nil
}

// fill draws the missing images, and writes the formats unless other shards are still to end.
func (m *sharedModel) fill(ctx context.Context, f *sampling, remote Remote, report *SampleReport, obs watch.Observer) error {
	g, err := f.generator(f.Sampled)
	if err != nil {
		return err
	}
	obs.Stage("sample")
	if err := f.find(ctx, g, obs); err != nil {
		return err
	}
	began := time.Now()
	if remote != nil {
		f.Arithmetic, err = remote(ctx, g, *m.Recipe, m.files, f.parts)
	} else {
		report.Drawn, err = f.draw(ctx, g, obs)
	}
	if err != nil {
		return err
	}
	report.Rate = float64(report.Drawn) / max(time.Since(began), time.Millisecond).Seconds()
	if f.parts.Len() < f.Sample.Images { // the cluster's job was ended early
		truncate(f.Sampled, f.parts.Len())
		if g, err = f.countOrigins(); err != nil {
			return err
		}
	}
	if f.shard != nil {
		if last, err := f.endShard(ctx, obs); !last || err != nil {
			return err
		}
	}
	return f.join(ctx, g, obs)
}

// plan is what the options ask for.
func (m *sharedModel) plan(opts SampleOptions, dev device.Device) (*results.Sampled, error) {
	s := &results.Sampled{
		Format: results.SampledFormat, Run: m.Name, RunID: m.RunID, TestMode: m.adapter.TestMode, Base: m.base.Hash,
		Adapter: m.adapterHash, SupersededSampling: m.superseded(), Shape: m.base.Traits.Image,
		Classes: m.Classes, Arithmetic: dev.Kind(), Regions: m.regions(),
	}
	var err error
	if s.Seed, err = config.SampleSeed(opts.Seed, opts.Own); err != nil {
		return nil, terminal.Usage(err)
	}
	if s.Sample, err = opts.settings(m.Sample); err != nil {
		return nil, err
	}
	if s.Counts, err = m.counts(opts, s.Sample.Images); err != nil {
		return nil, err
	}
	if s.Counts != nil {
		s.Sample.Images = 0
		for _, n := range s.Counts {
			s.Sample.Images += n
		}
	}
	if err := s.Sample.Validate(); err != nil {
		return nil, asFlag(err)
	}
	if n := m.base.Traits.Timesteps; s.Sample.Steps > n {
		return nil, badOption("--steps must be 1 to %d, the base's timesteps, not %d", n, s.Sample.Steps)
	}
	if opts.Threads < 0 {
		return nil, badOption("--threads must be 0 (all cores) or more, not %d", opts.Threads)
	}
	if s.Turn, err = m.turn(opts.Classes); err != nil {
		return nil, err
	}
	if err := m.planWhere(s, opts); err != nil {
		return nil, err
	}
	if s.Formats = opts.Formats; slices.ContainsFunc(s.Formats, bringsFolder) {
		s.Formats = append([]string{FormatFolder}, s.Formats...)
	}
	s.Formats = slices.Compact(slices.Sorted(slices.Values(s.Formats)))
	if err := opts.checkFormats(s.Regions); err != nil {
		return s, err
	}
	if err := opts.Shard.check(opts.Finish); err != nil {
		return s, err
	}
	return s, m.planScans(s)
}

func bringsFolder(format string) bool {
	return format == FormatCOCO || format == FormatYOLO || needsUnrounded(format)
}

// settings are the run's with the options' changes.
func (opts SampleOptions) settings(s config.Sample) (config.Sample, error) {
	s.Images, s.Steps = *cmp.Or(opts.Images, &s.Images), *cmp.Or(opts.Steps, &s.Steps)
	if opts.Sampler != "" {
		s.Sampler = opts.Sampler
		if opts.Sampler != "ddim" {
			s.Eta = 0
		}
	}
	s.Guidance, s.Eta = *cmp.Or(opts.Guidance, &s.Guidance), *cmp.Or(opts.Eta, &s.Eta)
	return s, asFlag(s.Validate())
}

func (opts SampleOptions) checkFormats(schema regions.Schema) error {
	for _, f := range opts.Formats {
		if _, ok := formatFile[f]; !ok {
			return badOption("--format %q is not known; choose some of %s, %s, %s, %s, %s, %s, %s, %s, %s and %s", f,
				FormatNPZ, FormatFolder, FormatGrid, FormatParquet, FormatPNG16, FormatDICOM, FormatCOCO, FormatYOLO, FormatRGB, FormatDPImageBench)
		}
		if (f == FormatCOCO || f == FormatYOLO) && schema.Empty() {
			return badOption("--format %s is for masks and boxes, and this run has learnt none: leave it out", f)
		}
	}
	return nil
}

// turn spells the classes that are asked for as the run does; nil asks for all.
func (m *sharedModel) turn(classes []string) (turn []string, _ error) {
	if classes == nil {
		return m.Classes, nil
	}
	for _, name := range classes {
		i := m.class(name)
		if i < 0 {
			return nil, badOption("the run has no class %q: --classes takes balanced, or some of %s", name, strings.Join(m.Classes, ", "))
		}
		turn = append(turn, m.Classes[i])
	}
	return turn, nil
}

// asFlag names the flag of a setting that cannot be.
func asFlag(err error) error {
	value := new(config.ValueError)
	if !errors.As(err, &value) {
		return err
	}
	key := strings.TrimPrefix(value.Key, "sample.")
	if key == "images" {
		key = "n"
	}
	return badOption("--%s %s", key, value.Problem)
}

func (m *sharedModel) generator(s *results.Sampled, dev device.Device, threads int) (*sampler.Generator, error) {
	key, err := m.key(s.Seed)
	if err != nil {
		return nil, err
	}
	g := &sampler.Generator{
		Base: m.base, Adapter: m.adapter, Encoder: m.linked.Encoder, Chain: m.linked.Chain, Times: m.Times(), Classes: m.Classes,
		Settings: s.Sample, Key: key, Threads: cmp.Or(threads, runtime.NumCPU()), Device: dev, Turn: turnOf(s), WhereKinds: whereKinds(s),
	}
	m.condition(g, s)
	return g, nil
}
