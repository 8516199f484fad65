// Package results is what a run hands out beside its tensors and pictures: report.json
// and the page that shows it, how to sample from the adapter, and what images were drawn
// from. Others compute what stands in them.
package results

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/format/charts"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Report is share/report.json: what the run reached and what it spent. Exact
// accuracies on real images are there only where the data are declared public;
// otherwise their fields are absent.
type Report struct {
	Name     string `json:"name"`
	TestMode bool   `json:"test_mode"`
	// Date is the day on which the run began, as 2006-01-02. It is absent in test mode, and may be in a stored report.
	Date string `json:"date,omitempty"`

	// EpsilonSpent is null in test mode, where nothing is private (ε = ∞).
	EpsilonSpent  *float64 `json:"epsilon_spent"`
	EpsilonBudget float64  `json:"epsilon_budget"`
	Delta         float64  `json:"delta"`

	// Parts are the private phases, in their order; none in test mode.
	Parts   []Part   `json:"parts,omitempty"`
	History *History `json:"history,omitempty"`

	// Direct says that the run trained a classifier on the images themselves, and made none.
	Direct bool `json:"direct,omitempty"`
	// Score is there where some units were held out for a noisy count.
	Score *Score `json:"score,omitempty"`
	// Labels is there in a run with several labels an image.
	Labels Labels `json:"labels,omitempty"`
	// Segmentation is there where a run with masks or boxes was tested on real ones.
	Segmentation *Segmentation `json:"segmentation,omitempty"`
	// Curves has the direct classifier's AUC and sensitivity for each label, where the score has found them or the images are public.
	Curves *Curves `json:"curves,omitempty"`

	// EndedShort lists the phases that released fewer steps than planned.
	EndedShort []ShortPhase `json:"ended_short,omitempty"`
	// PlannedImages is the config's number of images, if the sampling was ended early.
	PlannedImages int `json:"planned_images,omitempty"`

	// Failure is there where the synthetic images show nothing.
	Failure *Failure `json:"failure,omitempty"`

	// ClassifierAccuracy is the accuracy of the first of Classifiers: trained on the synthetic images alone, tested on
	// real held-out images.
	ClassifierAccuracy *float64 `json:"classifier_accuracy,omitempty"`
	// BaseAccuracy is the same with images sampled before any private step:
	// the base under the fresh class embedding.
	BaseAccuracy *float64 `json:"base_accuracy,omitempty"`
	// PublicOnlyAccuracy trains on images of the base's own public classes and
	// maps each to the private class that it is best for, chosen on the test
	// labels: about what the base gives without private data.
	PublicOnlyAccuracy *float64 `json:"public_only_accuracy,omitempty"`
	// NoPublicClasses says that the base is unconditional or of a single class, so that
	// there is nothing to train a classifier on without private data.
	NoPublicClasses bool `json:"no_public_classes,omitempty"`
	// RealAccuracy is the same classifier trained on RealImages real ones: as many as the
	// synthetic ones, or all that there are.
	RealAccuracy *float64 `json:"real_accuracy,omitempty"`
	RealImages   int      `json:"real_images,omitempty"`
	// NearestCentroidAccuracy is the nearest class mean of the real images.
	NearestCentroidAccuracy *float64 `json:"nearest_centroid_accuracy,omitempty"`

	Superseded
	// Phases are the parts of the phases that have no field above, by their names.
	Phases map[string]*Phase `json:"phases,omitempty"`
	// PublicImages is there where some of SyntheticImages are public ones.
	PublicImages *PublicImages `json:"public_images,omitempty"`

	// Frechet compares the synthetic images with real ones; for data declared
	// public only.
	Frechet *Frechet `json:"frechet,omitempty"`

	// BaselineImages is the number of images that each row beside ours is made of,
	// but for the real ones.
	BaselineImages int `json:"baseline_images"`
	// Classifiers describes each of evaluate.classifiers, trained on the synthetic images.
	Classifiers []*Classifier `json:"classifiers"`

	// Rates are left out where they are not known or, of private steps, not told.
	ImagesPerSecond float64 `json:"images_per_second,omitempty"` // fine-tuning: nominal batch over time; a unit counts as one
	SamplesPerSec   float64 `json:"samples_per_second,omitempty"`
	Workers         int     `json:"workers"`
	Steps           int     `json:"steps"` // released
	// StepsPlanned is set where the run ended with fewer.
	StepsPlanned    int    `json:"steps_planned,omitempty"`
	Parameters      int    `json:"trained_parameters"`
	SyntheticImages int    `json:"synthetic_images"`
	Device          string `json:"device"`
	Version         string `json:"version"`

	Seconds map[string]float64 `json:"seconds"` // wall time of each stage
	// Base is what the base was trained on, BaseHash its sha256.
	Base     string `json:"base"`
	BaseHash string `json:"base_sha256"`
	// Settings are the parts of the config that say how the run trained, sampled
	// and was evaluated, as YAML.
	Settings string `json:"settings"`

	// Loss is the training's curve for the page. It is empty if the losses are only noise.
	Loss charts.Chart `json:"-"`
	// Gallery is the page's synthetic images.
	Gallery *Gallery `json:"-"`
}

// Part is what one private phase would cost by itself.
type Part struct {
	Name         string  `json:"name"`
	EpsilonAlone float64 `json:"epsilon_alone"`
}

// ShortPhase is a phase whose run was closed, or whose charges were used up by crashes or a restore.
type ShortPhase struct {
	Phase   string `json:"phase"`
	Steps   int    `json:"steps"` // released
	Planned int    `json:"steps_planned"`
}

// Frechet is a squared Fréchet distance, as FID is, in the features of a
// classifier trained on public images, which it names: it compares with no FID.
type Frechet struct {
	Distance float64 `json:"distance"` // synthetic against held-out real images
	// RealDistance is the same distance for as many real training images.
	RealDistance    float64 `json:"real_distance"`
	SyntheticImages int     `json:"synthetic_images"`
	RealImages      int     `json:"real_images"` // held out
	TrainingImages  int     `json:"training_images"`
	Features        string  `json:"features"`
	FeaturesHash    string  `json:"features_sha256"` // of the file
	Dimensions      int     `json:"dimensions"`
}

// JSON is the report as indented JSON.
func (r *Report) JSON() ([]byte, error) {
	out, err := json.MarshalIndent(r, "", "  ")
	return append(oneLine(out), '\n'), err
}

// numbers is a list of integers over several lines; no JSON string holds one,
// as line breaks are escaped there.
var numbers = regexp.MustCompile(`\[\n[\d,\s]+\]`)

// oneLine writes each row of a matrix in one line.
func oneLine(indented []byte) []byte {
	return numbers.ReplaceAllFunc(indented, func(list []byte) []byte {
		return bytes.ReplaceAll(bytes.Join(bytes.Fields(list), nil), []byte(","), []byte(", "))
	})
}

// Sentence is what came out, in one line.
func (r *Report) Sentence() string {
	text := r.Origins().String()
	if r.Direct {
		text = "a classifier"
	}
	if r.EpsilonSpent != nil {
		text += fmt.Sprintf(", ε %s of %g spent", privacy.UpTo(2, *r.EpsilonSpent), r.EpsilonBudget)
	}
	if r.Failure != nil {
		text = r.Failure.Headline() + ": " + text
	}
	return text
}

// Training is the run's DP-SGD in a word.
func (r *Report) Training() string {
	if r.Direct {
		return "training"
	}
	return "fine-tuning"
}

// Summary is the report for a terminal.
func (r *Report) Summary(runDir string) string {
	return r.summary(runDir, runDir+"/share")
}

// SummaryOfAltered is Summary for a run whose share/ is no longer what it wrote.
func (r *Report) SummaryOfAltered(runDir string) string {
	return r.summary(runDir, "NOT YET: the share is not what the run wrote; see dploda ledger verify "+terminal.Quote(runDir+"/share"))
}

func (r *Report) summary(runDir, toPublish string) string {
	return r.sharedSummary(runDir, toPublish) + fmt.Sprintf(section.SummaryLine, "keep private", runDir+"/private")
}

// SharedSummary is Summary for a folder that holds share/ alone, as fetched from a cluster.
func (r *Report) SharedSummary(runDir string) string {
	return r.sharedSummary(runDir, runDir+"/share")
}

func (r *Report) sharedSummary(runDir, toPublish string) string {
	var b strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, section.SummaryLine, label, fmt.Sprintf(format, args...))
	}
	accuracy := func(label string, a *float64) {
		if a != nil {
			line(label, "%.1f %%", 100**a)
		}
	}
	if r.Failure == nil {
		fmt.Fprintf(&b, "%s: done\n", r.Name)
	} else {
		fmt.Fprintf(&b, "%s: %s\n  %s\n", r.Name, r.Failure.Headline(), r.Failure.Advice())
	}
	b.WriteString(r.Segmentation.Text())
	r.summariseScore(line)
	if advice := r.advice(runDir); advice != "" {
		fmt.Fprintf(&b, "  %s\n", advice)
	}
	b.WriteString(r.Curves.Text())
	b.WriteString(r.Labels.Text())
	if r.EpsilonSpent != nil {
		line("privacy spent", "ε %s of %g at δ %g", privacy.UpTo(2, *r.EpsilonSpent), r.EpsilonBudget, r.Delta)
	} else {
		line("privacy spent", "test mode: nothing here is private (ε = ∞)")
	}
	if r.PlannedImages > 0 {
		line("sampling ended early", "%d of %d images", r.SyntheticImages, r.PlannedImages)
	}
	for _, p := range r.EndedShort {
		line("ended short", "%d of %d steps of phase %s", p.Steps, p.Planned, p.Phase)
	}
	if r.StepsPlanned != 0 && r.EndedShort == nil { // a stored report may not name the phase
		line("ended short", "%d of %d steps", r.Steps, r.StepsPlanned)
	}
	accuracy("classifier accuracy", r.ClassifierAccuracy)
	for _, c := range r.Classifiers[min(1, len(r.Classifiers)):] {
		if c.Test != nil {
			accuracy("  "+c.Name, &c.Test.Right)
		}
	}
	r.Superseded.accuracies(accuracy)
	accuracy(fmt.Sprintf("  on %d real images", r.RealImages), r.RealAccuracy)
	accuracy("  public images only", r.PublicOnlyAccuracy)
	if r.NoPublicClasses {
		line("  public images only", "the base has no public classes to tell apart")
	}
	accuracy("  before any private step", r.BaseAccuracy)
	accuracy("  nearest centroid (real)", r.NearestCentroidAccuracy)
	r.supersededLines(line)
	speed := ""
	if r.ImagesPerSecond > 0 { // of private steps no rate is told
		speed = terminal.Rate(r.ImagesPerSecond) + " images/s " + r.Training() + ", "
	}
	if r.SamplesPerSec > 0 {
		speed += terminal.Rate(r.SamplesPerSec) + " images/s sampling, "
	}
	line("speed", "%s%s", speed, terminal.Count(r.Workers, "worker"))
	if h := r.History; h != nil && h.Took > 0 {
		line("took", "%s", h.Took)
	}
	if h := r.History; h != nil && h.Survived() != "" {
		line("survived", "%s", h.Survived())
	}
	if !r.Direct && r.Failure == nil {
		line("to draw more (costs no ε)", "dploda sample --run %s --n 10000 --out more", terminal.Quote(runDir))
	}
	line("to publish", "%s", toPublish)
	if f := r.Frechet; f != nil {
		line("Fréchet distance", "%.4g, of real images %.4g, in the features of %s", f.Distance, f.RealDistance, f.Features)
	}
	line("look at", "%s", runDir+"/share/report.html")
	if !r.Direct {
		line("find memorised images", "dploda nearest --run %s", terminal.Quote(runDir))
	}
	if !r.TestMode {
		line("privacy statement", "%s", runDir+"/share/PRIVACY.md")
	}
	return b.String()
}

// maxSummaryClasses is the number of classes up to which the summary lists their recalls.
const maxSummaryClasses = 12

// summariseScore writes what was measured on real images.
func (r *Report) summariseScore(line func(label, format string, args ...any)) {
	if len(r.Classifiers) > 0 && r.Classifiers[0].Test != nil {
		line("on real test images", "%s", r.Classifiers[0].Test.Sentence())
	}
	if r.Unmeasured() {
		line("on real images", "nothing was measured")
	}
	s := r.Score
	if s == nil {
		return
	}
	line("on held-out real images", "%s", s.Sentence())
	if s.Interval != nil {
		line("", "(Right and wrong answers were counted with privacy noise, so each percentage is an estimate. Ranges are 99 %% intervals.)")
	}
	if s.Balanced() && s.Accuracy != nil {
		line("", "plain %s", s.AccuracySentence())
	}
	if c := s.ByClass; c != nil && c.Measured > 0 && len(c.Classes) <= maxSummaryClasses {
		for _, class := range c.Classes {
			line("  recall of "+terminal.Harmless(class.Name), "%s", class.Sentence())
		}
	}
	if s.Private != nil {
		line("the direct classifier", "%s", s.Private.Sentence())
	}
}
