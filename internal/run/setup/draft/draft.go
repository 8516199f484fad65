// Package draft is `dploda init`: it surveys a folder of images and writes a config for it.
package draft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/pretraining/denoise"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/cohort"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// Options are what `dploda init` is told besides the folder.
type Options struct {
	Name    string  // of run and data domain; "": the folder's
	Base    string  // "": pretrained.General, or see preferSmallBase
	Size    int     // of the images' longer side, on a base that takes several; 0: their own, up to usualSize
	Epsilon float64 // of the run
	Delta   float64 // 0: chosen from the nominal size
	Hours   float64 // that the run should take on this machine; 0: the default settings
	Method  string  // "loda" for DP-LoDA alone, "direct" for a classifier; "" or "default": with the mixture and the guide
	// Gradients, unless 0, is how many per-example gradients fine-tuning may take, in the place of Hours.
	Gradients int
	Hub       Hub  // nil: the draft gets neither the encoder nor the published base unasked
	Public    bool // the images may be seen by anybody
	// BaseName, if set, is how the config names Base: a model of the hub, whose folder Base is.
	BaseName string
	// Encoder is the folder of an encoder that the guide must use, and EncoderName is to it what BaseName
	// is to Base. Without one the draft takes the hub's where it helps, unless NoEncoder.
	Encoder, EncoderName string
	NoEncoder            bool
	// Nominal is how many images there are, in a number that anybody may know. Only of
	// public images it may be 0: the number found.
	Nominal int
	// Known is what is known of an image folder; nil: nothing.
	Known *dataset.Known
	// UnitFolder is data.unit_folder; Nominal counts units then.
	UnitFolder        int
	UnitTag           string // data.unit_tag, likewise
	UnitPattern       string // data.unit_pattern, likewise
	UnitArray         string // data.unit_array, likewise
	Units, UnitColumn string // data.units and data.unit_column, likewise
	UnitFallback      string // data.unit_fallback
	Protects          string // data.protects
	AnswerFor         string // data.answer_for, or "image" for none; "": what the labels are of
	// Channels, Window, Background and Resize declare these keys of data.transform. Those that are
	// zero are read off the images.
	Channels, Window, Background string
	Resize                       [2]int
	Fill                         bool   // data.transform.fill
	Photometric                  string // data.transform.photometric
	CropMargins                  string // data.transform.crop_margins
	SkipChecks                   string // data.skip_checks, separated by commas
	ScoreOn                      string // "test" or "held-out"; "": the folder's test images if they are enough
	ContactSheet                 string // the PNG file to write with some of the transformed images; "": none
	// Manifest names the file in Beside to write if a private run would need more than exact paths
	// (data.manifest); "": the config leaves the matching to the run.
	Manifest string
	// Beside is the folder in which the config will lie. In it, folders that were named from here
	// are named from there, so that they can be moved together. "": all by their whole paths.
	Beside string
	// Ledger, unless nil, has the data domain's earlier runs, and State is its folder as in cohort.Request.
	// Cohort is the one to read; 0 proposes one.
	Ledger *ledger.View
	State  string
	Cohort int
	// Proposal makes the draft one site's part of a joint run; see Draft.Settle.
	// The host chooses the encoder, so the proposal of a Guest needs none.
	Proposal, Guest bool
}

// Hub fetches published bases, and the guide's encoder.
type Hub interface {
	// Download returns the folder of one, and its name with the revision.
	Download(name string) (folder, pinned string, err error)
}

// Draft is a config for a folder of images, made without a question.
type Draft struct {
	Content []byte // of run.yaml, with comments; holds no count of images
	Spec    *config.RunSpec
	// Found and Problems are for the owner of the images alone.
	Found    *dataset.Found
	Problems problem.Notes

	Image    [3]int // of the run; zero if unknown
	BaseName string // as Options has it
	// Hint says which flags would lead to the encoder; "" if the draft has it, or cannot use it.
	Hint string
	Box  [2]int // the height and width that images fill, before they are padded

	surveyed   *draft // before its choices
	adapters   string
	noisyClass bool // the smallest class has more than little noise
}

// draft is the state of New.
type draft struct {
	Options
	found      *dataset.Found
	units      [][]dataset.Traits // the images of each unit
	testUnits  int                // in the test split, if a score can read it
	testImages dataset.Dataset    // of these
	grouping   dataset.Grouping   // as the config has it
	dir        string             // as it was given; "": found.Folder
	base       *pretrained.Base
	encoder    encoder // for allocations that have one
	// downloadErr says why the default encoder is missing. A fault of the images is told before it.
	downloadErr error
	// folder and source are the images and the base as the config names them.
	folder, source string
	manifest       string // data.manifest
	image          []int  // the config's key; nil: the base's own shape
	thumbnail      []int  // likewise; nil: the network draws the images whole
	// nominal is public; all settings follow from it and never from the counts.
	nominal   int
	transform config.Transform
	undecided problem.Notes   // the settings that a few units decide
	settings  config.RunSpec  // the sections that recommend fills in
	tuned     *config.RunSpec // what Tune gives these sections; the config writes where settings differs
	notes     problem.Notes   // for the owner
	box       [2]int
	// usualAdapter is that of settings before the noise has limited it, and adapters is describeAdapters' text.
	usualAdapter config.Adapter
	adapters     string
	sites        *config.Sites // nil until a joint run is settled
	jointScore   *config.Score // of a joint run whose sites share it
	cohort       cohort.Choice // zero until chooseCohort, and without a ledger
	// earlier is what the cohort inherits, or nil, and inheritsSize says that no flag overrules its size.
	earlier      *config.Appearance
	inheritsSize bool
	noisyClass   bool // as in Draft
}

// check refuses the options that are wrong for any images.
func (o Options) check() error {
	if !(o.Epsilon > 0 && o.Epsilon <= 1000) {
		return fmt.Errorf("--epsilon must be more than 0 and at most 1000, not %v", o.Epsilon)
	}
	if !(o.Hours >= 0 && o.Hours <= 1e5) {
		return fmt.Errorf("--hours must lie from 0 to 100,000, not %v", o.Hours)
	}
	if o.Gradients != 0 && (o.Gradients < fewestMeasured || o.Hours > 0) {
		return fmt.Errorf("--gradients must be at least %s, and cannot be given with --hours", terminal.Grouped(fewestMeasured))
	}
	if !slices.Contains([]string{"", config.MethodDefault, methodLoDA, methodDirect}, o.Method) {
		return fmt.Errorf("--method must be default, loda or direct, not %q", o.Method)
	}
	if err := o.checkDirect(); err != nil {
		return err
	}
	if o.Nominal == 0 && !o.Public {
		// A count would tell, however it is rounded, of the one image that changes it.
		return errors.New("give the rough number of images with --nominal-size, such as --nominal-size 5000. That number will be public, so dploda does not count the images for you. If anybody may see the images, declare them --public instead")
	}
	if !slices.Contains([]string{"", dataset.Grey, dataset.RGB}, o.Channels) {
		return fmt.Errorf("--channels must be grey or rgb, not %q", o.Channels)
	}
	if o.Protects != "" && o.Protects != config.ProtectsPerson && (o.Protects != config.ProtectsImage || o.grouping() != dataset.Grouping{}) {
		return fmt.Errorf("--protect must be person or, where no flag groups the images, image, not %q", o.Protects)
	}
	if !slices.Contains([]string{"", scoreOnTest, scoreOnHeldOut}, o.ScoreOn) {
		return fmt.Errorf("--score-on must be test or held-out, not %q", o.ScoreOn)
	}
	if h, w := o.Resize[0], o.Resize[1]; o.Resize != [2]int{} && (min(h, w) < 1 || max(h, w) > maxResize) {
		return fmt.Errorf("--resize must have sides from 1 to %d, not %dx%d", maxResize, h, w)
	}
	return nil
}

// New surveys a folder and writes a config for it.
func New(ctx context.Context, dir string, o Options) (*Draft, error) {
	if err := o.check(); err != nil {
		return nil, terminal.Usage(terminal.Public(err))
	}
	d, err := surveyData(dir, o)
	if err != nil {
		return nil, err
	}
	if err := d.chooseCohort(); err != nil {
		return nil, err
	}
	return d.complete(ctx)
}

// complete makes all choices for a surveyed draft.
func (d *draft) complete(ctx context.Context) (_ *Draft, err error) {
	surveyed := *d
	if d.Proposal {
		d.Options = d.forProposal()
	}
	if d, err = d.fit(ctx); err == nil {
		err = d.makeExact()
	}
	if err != nil {
		return nil, err
	}
	if err := denoise.CheckAssumed(ctx, d.base, choice.Current(), runtime.NumCPU()); err != nil {
		return nil, terminal.Usage(err)
	}
	out := &Draft{Image: d.base.Traits.Image, BaseName: d.BaseName, Hint: d.encoderHint(), Found: d.found, Box: d.box, surveyed: &surveyed}
	if out.Spec, err = d.parse(); err != nil {
		return nil, err
	}
	unlike, err := d.compareWithEarlier(out.Spec)
	if err != nil {
		return nil, err
	}
	data, err := d.open(out.Spec)
	if err != nil {
		return nil, terminal.Usage(err)
	}
	note, err := d.aboutTrainedTestImages(data.Images)
	if err != nil {
		return nil, err
	}
	if note != nil {
		surveyed.ScoreOn, surveyed.notes = scoreOnHeldOut, append(slices.Clip(surveyed.notes), note)
		return surveyed.complete(ctx)
	}
	checked, err := d.check(out.Spec, data)
	if err != nil {
		return nil, terminal.Usage(err)
	}
	if d.downloadErr != nil {
		return nil, d.downloadErr
	}
	if d.adapters, err = d.describeAdapters(); err != nil {
		return nil, err
	}
	out.adapters, out.noisyClass = d.adapters, d.noisyClass
	out.Content, out.Problems = d.text(), slices.Concat(d.problems(), d.notes, unlike, checked)
	return out, nil
}

// fit returns the draft with all its choices, for the compute that it may take.
func (d *draft) fit(ctx context.Context) (*draft, error) {
	if d.Gradients > 0 && d.Base == "" && d.Hub != nil && d.Method != methodLoDA {
		if err := d.usePublished(); err != nil {
			return nil, err
		}
	}
	surveyed := *d
	if err := d.decide(ctx); err != nil {
		return nil, err
	}
	a := d.usual()
	if d.Encoder != "" {
		if err := d.useNamedEncoder(); err != nil {
			return nil, err
		}
	}
	switch {
	case d.Hours > 0:
		fitted, err := d.fitToHours(ctx, surveyed, d.suitsLayouts())
		if err == nil {
			fitted.notes = append(fitted.notes, d.aboutLargerSize(ctx, surveyed)...)
		}
		return fitted, err
	case d.Gradients > 0:
		if a.gradients, a.layouts = d.Gradients, d.Method != methodLoDA; a.layouts && d.settings.Guide == nil {
			return nil, terminal.Usage(terminal.Public(errors.New("--gradients needs a base that draws pixels, and at most 500 classes; use --hours instead")))
		}
	case d.encodable():
		d.downloadErr = d.downloadEncoder()
	}
	if d.encoder.name != "" {
		a.encoder = true
		a.encoderSteps = usualEncoderSteps
	}
	return d.with(ctx, a)
}

// decide makes every choice that does not depend on the machine.
func (d *draft) decide(ctx context.Context) error {
	if err := d.choose(); err != nil {
		return err
	}
	if err := d.ask(); err != nil {
		return err
	}
	if err := d.writeCohort(); err != nil {
		return err
	}
	if err := d.useTestImages(); err != nil {
		return err
	}
	d.usualAdapter = d.settings.Adapter
	err := d.fitToNoise(ctx)
	d.tuned = d.settings.Clone()
	return err
}

// plan resolves the config as it stands.
func (d *draft) plan() (*runplan.Plan, error) {
	spec, err := d.parse()
	if err != nil {
		return nil, err
	}
	if !spec.HasBase() {
		return runplan.New(spec, nil)
	}
	return runplan.New(spec, d.base)
}

// fromConfig is how a config in a folder names a path that was given here.
func fromConfig(path, folder string) (string, error) {
	if pretrained.IsBuiltin(path) {
		return path, nil
	}
	whole, err := disk.Abs(path)
	if err != nil || filepath.IsAbs(path) || folder == "" {
		return whole, err
	}
	if folder, err = disk.Abs(folder); err != nil {
		return "", err
	}
	// .. leads to the folder above the one that a link leads to.
	if folder, err = filepath.EvalSymlinks(folder); err != nil {
		return "", err
	}
	there, err := filepath.EvalSymlinks(filepath.Dir(whole))
	if err != nil {
		return "", err
	}
	short, err := filepath.Rel(folder, filepath.Join(there, filepath.Base(whole)))
	if err != nil || strings.Trim(short, "./") == "" { // wherever it is read, there is a .
		return whole, nil
	}
	return short, nil
}

// choose decides everything but what fitToNoise does.
func (d *draft) choose() (err error) {
	if d.found.Images == 0 {
		why := problem.Damaged.New("its files hold none")
		if len(d.found.Unreadable) > 0 {
			why = d.found.Unreadable[0].Err()
		}
		return terminal.Usage(fmt.Errorf("%s has no image that can be read: %w", d.found.Folder, why))
	}
	if d.nominal = d.Nominal; d.nominal == 0 {
		d.nominal = len(d.units) // which is public
	}
	if d.Delta == 0 {
		d.Delta = deltaFor(d.nominal)
	}
	if d.Delta*float64(d.nominal) >= 1 {
		return terminal.Usage(terminal.Public(fmt.Errorf("--delta must be less than one over the number of images, not %v; 1e-5 or less is usual", d.Delta)))
	}
	if d.Name == "" {
		d.Name = nameOf(d.found.Folder)
	}
	if !config.ValidName(d.Name) {
		return terminal.Usage(terminal.Public(fmt.Errorf("--name must be 1 to 64 letters, digits, dots, dashes and underscores, not %q", d.Name)))
	}
	if !d.Public && strings.HasPrefix(d.Name, ledger.PublicPrefix) {
		return terminal.Usage(terminal.Public(fmt.Errorf("--name must not begin with %s, unlike %q: it names the data domain, too, and the images are not declared --public", ledger.PublicPrefix, d.Name)))
	}
	if d.base, err = pretrained.Load(cmp.Or(d.Base, pretrained.General)); err != nil {
		return terminal.Usage(problem.BadBase.Wrap(err))
	}
	if d.base.Text != nil { // which knows more than a mixture of its latents would learn
		d.Method = cmp.Or(d.Method, methodLoDA)
	}
	if d.folder, err = fromConfig(cmp.Or(d.dir, d.found.Folder), d.Beside); err != nil {
		return err
	}
	if err := d.fitImages(); err != nil {
		return terminal.Usage(err)
	}
	if err := d.preferSmallBase(); err != nil {
		return err
	}
	if d.source, err = fromConfig(d.base.Source, d.Beside); err != nil {
		return err
	}
	d.source = cmp.Or(d.BaseName, d.source)
	return d.chooseSettings()
}

// parse reads the draft's own text back.
func (d *draft) parse() (*config.RunSpec, error) {
	text := d.text()
	if len(text) > config.MaxFile {
		return nil, terminal.Usage(fmt.Errorf("the names of the %s classes in %s do not fit into a config file of %d bytes; join classes", terminal.Grouped(len(d.found.Classes)), d.found.Folder, config.MaxFile))
	}
	spec, err := config.ParseRun("run.yaml", text, nil)
	if err == nil {
		spec, err = spec.WithTuned(d.tuned)
	}
	if err != nil {
		return nil, terminal.Usage(fmt.Errorf("no config can be written for %s: %w", d.found.Folder, problem.BadConfig.Default(err)))
	}
	if spec.HasBase() {
		spec.Base = d.base.Source // to be found from here
	}
	spec.EncoderFolder = d.settings.EncoderFolder
	spec.Data.PlaceBeside(d.Beside)
	return spec, nil
}

// deltaFor is a power of ten of at most 1e-5 and half of 1/n.
func deltaFor(n int) float64 {
	exponent := 5
	for 2*float64(n) > math.Pow10(exponent) {
		exponent++
	}
	return math.Pow10(-exponent)
}

// nameOf makes a name of a folder's: letters and digits of ASCII, without their accents,
// and dashes for the rest. A domain that is registered must not begin with PublicPrefix.
func nameOf(folder string) string {
	var b strings.Builder
	for _, c := range norm.NFD.String(strings.ToLower(filepath.Base(folder))) {
		if unicode.Is(unicode.Mn, c) {
			continue
		}
		if c < unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
			b.WriteRune(c)
		} else if s := b.String(); s != "" && !strings.HasSuffix(s, "-") {
			b.WriteByte('-')
		}
	}
	name := b.String()
	for strings.HasPrefix(name, ledger.PublicPrefix) {
		name = strings.TrimPrefix(name, ledger.PublicPrefix)
	}
	name = strings.Trim(name[:min(len(name), 64)], "-")
	return cmp.Or(name, "images")
}
