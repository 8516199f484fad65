package inspect

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// baseFacts is a base model's folder.
type baseFacts struct {
	header
	Network    string            `json:"network"`
	UnitRange  bool              `json:"unit_range,omitempty"`
	Parameters int               `json:"parameters"`
	Tensors    int               `json:"tensors"`
	Hash       string            `json:"sha256"`
	Channels   []int             `json:"block_out_channels"`
	Classes    int               `json:"class_embeddings"` // "no label" included
	Traits     pretrained.Traits `json:"traits"`
	Encoder    *encoderFacts     `json:"encoder,omitempty"`
	Public     *publicFacts      `json:"public_images,omitempty"`
	Notes      []string          `json:"notes,omitempty"`
}

func (f *baseFacts) title() string { return fmt.Sprintf("a base model of %d parameters", f.Parameters) }

func (f *baseFacts) rows(t *terminal.Table) {
	t.Row("sha256", "%s", f.Hash)
	t.Row("network", "%s", f.Network)
	if f.UnitRange {
		t.Row("its pixels", "go from 0 to 1")
	}
	t.Row("tensors", "%d", f.Tensors)
	t.Row("channels of the blocks", "%v", f.Channels)
	t.Row("class embeddings", "%d", f.Classes)
	traitsRows(t, &f.Traits)
	if f.Encoder != nil {
		t.Row("brings", "%s", f.Encoder.title())
		f.Encoder.rows(t)
	}
	if f.Public != nil {
		t.Row("brings", "%s", f.Public.title())
		f.Public.rows(t)
	}
	for _, note := range f.Notes {
		t.Row("note", "%s", note)
	}
}

func traitsRows(t *terminal.Table, b *pretrained.Traits) {
	t.Row("images", "%d x %d x %d (channels, height, width)", b.Image[0], b.Image[1], b.Image[2])
	if b.Autoencoder != "" {
		t.Row("autoencoder", "sha256 %s", b.Autoencoder)
	}
	if b.TextEncoder != "" {
		t.Row("text encoder", "sha256 %s", b.TextEncoder)
	}
	if b.Autoencoder == "" || b.Unshuffle > 1 {
		t.Row("codec", "%s", codecName(b.Unshuffle))
	}
	t.Row("prototype channel", "%s", yesNo(b.PrototypeChannel))
	t.Row("predicts", "%s, %s schedule of %d timesteps", b.Prediction, b.Schedule, b.Timesteps)
	seen := ""
	if b.ImagesSeen > 0 {
		seen = fmt.Sprintf(", %d images seen", b.ImagesSeen)
	}
	t.Row("trained on", "%s%s", b.PublicData, seen)
	if b.ConfigHash != "" {
		t.Row("pre-training config", "sha256 %s", b.ConfigHash)
	}
}

func codecName(factor int) string {
	if factor == 1 {
		return "none: images go in as they are"
	}
	return fmt.Sprintf("pixel-unshuffle by %d", factor)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func inspectBase(path string) (facts, error) {
	b, err := pretrained.Load(path)
	if err != nil {
		return nil, err
	}
	f := &baseFacts{
		header: header{"base-model", path}, Tensors: len(b.Parameters()), Hash: b.Hash, Network: b.Layout().Class, UnitRange: b.Layout().UnitRange,
		Channels: b.Layout().Levels, Classes: b.Layout().ClassRows, Traits: b.Traits, Notes: b.Notes,
	}
	for _, p := range b.Parameters() {
		f.Parameters += p.Len()
	}
	if b.Encoder != nil {
		f.Encoder = describeEncoder(path, b.Encoder)
	}
	if b.Public != nil {
		f.Public = describePublic(path, b.Public)
	}
	return f, nil
}

// networkFacts is a base's config.json alone.
type networkFacts struct {
	header
	class      string
	Parameters int      `json:"parameters"`
	Channels   []int    `json:"block_out_channels"`
	Classes    int      `json:"class_embeddings"`
	Notes      []string `json:"notes,omitempty"`
}

func (f *networkFacts) title() string {
	return fmt.Sprintf("the config of a %s of %d parameters", f.class, f.Parameters)
}

func (f *networkFacts) rows(t *terminal.Table) {
	t.Row("channels of the blocks", "%v", f.Channels)
	t.Row("class embeddings", "%d", f.Classes)
	for _, note := range f.Notes {
		t.Row("note", "%s", note)
	}
}

func inspectNetwork(path string, content []byte) (facts, error) {
	c, notes, err := pretrained.ParseConfig(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	params, err := denoiser.Parameters(c)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f := &networkFacts{header: header{"base-config", path}, class: c.Layout().Class, Channels: c.Layout().Levels, Classes: c.Layout().ClassRows, Notes: notes}
	for _, p := range params {
		f.Parameters += p.Len()
	}
	return f, nil
}

// traitsFacts is a base's dploda.json alone.
type traitsFacts struct {
	header
	Traits pretrained.Traits `json:"traits"`
}

func (f *traitsFacts) title() string          { return "what a base model predicts and how images go in" }
func (f *traitsFacts) rows(t *terminal.Table) { traitsRows(t, &f.Traits) }

func inspectTraits(path string, content []byte) (facts, error) {
	f := &traitsFacts{header: header{"base-traits", path}}
	if err := jsonfile.Decode(path, content, &f.Traits); err != nil {
		return nil, err
	}
	if err := f.Traits.CheckFormat(); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return f, nil
}

// tensorsFacts is a safetensors file.
type tensorsFacts struct {
	header
	Values   int               `json:"values"`
	Metadata map[string]string `json:"metadata,omitempty"`
	Tensors  []tensorFacts     `json:"tensors"`
	About    facts             `json:"about,omitempty"` // what the tensors are, where that is known
}

type tensorFacts struct {
	Name string `json:"name"`
	Dims []int  `json:"dims"`
}

func (f *tensorsFacts) title() string {
	if f.About != nil {
		return f.About.title()
	}
	return fmt.Sprintf("%d tensors of %d values", len(f.Tensors), f.Values)
}

func (f *tensorsFacts) rows(t *terminal.Table) {
	if f.About != nil {
		f.About.rows(t)
	}
	for _, key := range slices.Sorted(maps.Keys(f.Metadata)) {
		t.Row(key, "%s", f.Metadata[key])
	}
	tensorRows(t, f.Tensors)
}

func tensorRows(t *terminal.Table, tensors []tensorFacts) {
	for _, tensor := range tensors {
		t.Row("tensor", "%s %v", tensor.Name, tensor.Dims)
	}
}

func describeTensors(tensors []safetensors.Tensor) (list []tensorFacts, values int) {
	for _, t := range tensors {
		list = append(list, tensorFacts{t.Name, t.Dims})
		values += len(t.Data) + len(t.Bytes)
	}
	return list, values
}

// adapterFacts is adapter.safetensors.
type adapterFacts struct {
	header
	Adapter      adapter.Kind    `json:"adapter"`
	Rank         int             `json:"rank"`
	Alpha        float64         `json:"alpha"`
	Nonlinearity string          `json:"nonlinearity"`
	Targets      []string        `json:"targets"`
	Classes      int             `json:"classes"`
	BaseHash     string          `json:"base_sha256"`
	TestMode     bool            `json:"test_mode"`
	Recipe       *results.Recipe `json:"sampling"` // null in files that no run wrote
	Parameters   int             `json:"parameters"`
	Tensors      []tensorFacts   `json:"tensors"`
}

func (f *adapterFacts) title() string {
	return fmt.Sprintf("an adapter (%s) of %d parameters", f.Adapter, f.Parameters)
}

func (f *adapterFacts) rows(t *terminal.Table) {
	if f.TestMode {
		t.Row("test mode", "trained with predictable noise: NOT private")
	}
	if f.Adapter == adapter.LoDA || f.Adapter == adapter.LoRA {
		t.Row("rank, alpha", "%d, %g", f.Rank, f.Alpha)
		t.Row("nonlinearity", "%s", f.Nonlinearity)
	}
	t.Row("targets", "%s", strings.Join(f.Targets, ", "))
	t.Row("classes", "%d", f.Classes)
	t.Row("base sha256", "%s", f.BaseHash)
	if r := f.Recipe; r != nil {
		t.Row("run", "%s, %s", r.Name, r.RunID)
		t.Row("class names", "%s", strings.Join(r.Classes, ", "))
		t.Row("on at timesteps", "%d to %d", r.TimeRange[0], r.TimeRange[1]-1)
		t.Row("needs beside it", "%s", cmp.Or(strings.Join(slices.Sorted(maps.Keys(r.Hashes())), ", "), "nothing"))
		t.Row("sampled with", "%s, %s, guidance %g", r.Sample.Sampler, terminal.Count(r.Sample.Steps, "step"), r.Sample.Guidance)
		if r.Sample.Autoguidance {
			t.Row("guidance", "away from the frozen base")
		}
		if r.Sample.RefineNoise > 0 {
			t.Row("refinement", "one more step after steering, from noise %g", r.Sample.RefineNoise)
		}
		if r.Sample.SteerAgain {
			t.Row("after refinement", "the steering is repeated")
		}
	}
	tensorRows(t, f.Tensors)
}

// looksLikeSafetensors: the length of a header and the brace that opens it.
func looksLikeSafetensors(head []byte) bool {
	return len(head) > 8 && head[8] == '{' && binary.LittleEndian.Uint64(head) < 1<<32
}

func inspectSafetensors(path string) (facts, error) {
	tensors, metadata, err := safetensors.ReadSome(path, func(string) bool { return true }) // public images are bytes
	if err != nil {
		return nil, err
	}
	if classifier.IsFeatures(metadata) {
		return inspectParsed(path, classifier.ParseFeatures, describeFeatures)
	}
	list, values := describeTensors(tensors)
	if _, ours := metadata["dploda.adapter"]; !ours {
		var about facts
		switch {
		case encoder.IsEncoder(metadata):
			about, err = inspectParsed(path, encoder.Parse, describeEncoder)
		case pretrained.IsPublicImages(metadata):
			about, err = inspectParsed(path, pretrained.ParsePublicImages, describePublic)
		default:
			about = describeLink(path)
		}
		return &tensorsFacts{header{"safetensors", path}, values, metadata, list, about}, err
	}
	h, _, err := adapter.ReadHeader(path)
	if err != nil {
		return nil, err
	}
	s := h.Spec
	var how *results.Recipe
	if h.Sampling != "" {
		if how, err = results.ParseRecipe(h.Sampling); err != nil {
			return nil, fmt.Errorf("%s %w", path, err)
		}
	}
	return &adapterFacts{
		header: header{"adapter", path}, Adapter: s.Kind, Rank: s.Rank, Alpha: s.Alpha, Nonlinearity: s.Nonlinearity,
		Targets: s.Targets, Classes: s.Classes, BaseHash: h.BaseHash, TestMode: h.TestMode, Recipe: how, Parameters: values, Tensors: list,
	}, nil
}

// featuresFacts is a features file.
type featuresFacts struct {
	header
	Trained    string `json:"public_data"`
	Image      [3]int `json:"image"`
	Dimensions int    `json:"dimensions"`
}

func (f *featuresFacts) title() string {
	return fmt.Sprintf("the %d features of a CNN trained on %s", f.Dimensions, f.Trained)
}

func (f *featuresFacts) rows(t *terminal.Table) {
	t.Row("images", "%d x %d x %d (channels, height, width)", f.Image[0], f.Image[1], f.Image[2])
}

func describeFeatures(path string, f *encoder.Network) *featuresFacts {
	return &featuresFacts{header{"features", path}, f.Name, [3]int{f.Input.C, f.Input.H, f.Input.W}, f.Width()}
}

// sectionsFacts is a checkpoint or a noised sum of the coordinator. Its values
// are state that only the coordinator has: they are not shown.
type sectionsFacts struct {
	header
	Label    string         `json:"label"`
	Hash     string         `json:"sha256"` // verified
	Sections []sectionFacts `json:"sections"`
	// Position is set for a coordinator's checkpoint whose parts fit one another.
	Position *positionFacts `json:"position,omitempty"`
}

type positionFacts struct {
	Run     string `json:"run"`
	Phase   string `json:"phase"`
	Step    int    `json:"step"`
	Charges int    `json:"charges"`
	Entries int    `json:"ledger_entries"`
	Every   int    `json:"charges_may_follow"`
}

func describePosition(p coordinator.Position) positionFacts {
	return positionFacts{p.Run, p.Phase, p.Commits, p.Charges, p.Entries, p.Every}
}

func (p positionFacts) rows(t *terminal.Table) {
	t.Row("run", "%s", p.Run)
	t.Row("position", "%s after %d steps and %d charges; at most %d may follow before the next", p.Phase, p.Step, p.Charges, p.Every)
	t.Row("ledger", "%d entries as of then", p.Entries)
}

type sectionFacts struct {
	Name  string `json:"name"`
	Bytes int    `json:"bytes"`
}

func (f *sectionsFacts) title() string {
	return fmt.Sprintf("a stored %s, whole", strings.ReplaceAll(f.Kind, "-", " "))
}

func (f *sectionsFacts) rows(t *terminal.Table) {
	t.Row("label", "%s", f.Label)
	t.Row("sha256", "%s (verified)", f.Hash)
	if f.Position != nil {
		f.Position.rows(t)
	}
	for _, s := range f.Sections {
		t.Row("section "+s.Name, "%d bytes", s.Bytes)
	}
}

// maxSectionsBytes bounds a checkpoint that is read into memory.
const maxSectionsBytes = 1 << 33

// inspectSections reads a checkpoint, a noised sum or a pre-training's state.
func inspectSections(path string) (facts, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxSectionsBytes {
		return nil, fmt.Errorf("%s is larger than the %d bytes that a file of its format may have", path, int64(maxSectionsBytes))
	}
	name := filepath.Base(path)
	if filepath.Ext(name) != ".dploda" {
		return inspectPretraining(path)
	}
	sections, err := checkpoint.ReadWhole(path)
	if err != nil {
		return nil, err
	}
	label, rest, _ := strings.Cut(name, ".")
	hash, _, _ := strings.Cut(rest, ".")
	f := &sectionsFacts{header: header{"checkpoint", path}, Label: label, Hash: hash, Sections: describeSections(sections)}
	if _, err := checkpoint.Find(sections, "noised sum"); err == nil {
		f.Kind = "noised-sum"
	}
	if c, err := coordinator.ParseCheckpoint(sections); err == nil {
		p := describePosition(c.Position)
		f.Position = &p
	}
	return f, nil
}

func describeSections(sections []checkpoint.Section) (list []sectionFacts) {
	for _, s := range sections {
		list = append(list, sectionFacts{s.Name, len(s.Data)})
	}
	return list
}

// bundleFacts is an exported checkpoint. Keys, tags and states in it are not shown.
type bundleFacts struct {
	header
	positionFacts
	Follow   map[string]int `json:"may_have_followed"`
	Versions int            `json:"versions"` // of data, whose image tags are in it
	Identity bool           `json:"identity"` // of a run folder
}

func (f *bundleFacts) title() string { return "an exported checkpoint, whole, private to the site" }

func (f *bundleFacts) rows(t *terminal.Table) {
	f.positionFacts.rows(t)
	for _, phase := range slices.Sorted(maps.Keys(f.Follow)) {
		t.Row("may have followed", "%d charges of %s, if no newer checkpoint was made", f.Follow[phase], phase)
	}
	t.Row("image tags", "of %s of data", terminal.Count(f.Versions, "version"))
	t.Row("run folder's identity", "%s", yesNo(f.Identity))
}

func inspectBundle(path string) (facts, error) {
	content, err := disk.ReadAtMost(path, maxSectionsBytes)
	if err != nil {
		return nil, err
	}
	b, err := salvage.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &bundleFacts{header{"checkpoint-bundle", path}, describePosition(b.Checkpoint.Position), b.About.Follow, len(b.Tags), b.Identity != nil}, nil
}

// pretrainingFacts is the state of a pre-training that is not finished.
type pretrainingFacts struct {
	header
	Step       uint64         `json:"next_step"`
	Config     string         `json:"config_sha256"`
	Parameters int            `json:"parameters"`
	Sections   []sectionFacts `json:"sections"`
}

func (f *pretrainingFacts) title() string {
	return fmt.Sprintf("the state of a pre-training of %d parameters before step %d", f.Parameters, f.Step)
}

func (f *pretrainingFacts) rows(t *terminal.Table) {
	t.Row("config", "sha256 %s", f.Config)
	for _, s := range f.Sections {
		t.Row("section "+s.Name, "%d bytes", s.Bytes)
	}
}

func inspectPretraining(path string) (facts, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	sections, err := checkpoint.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	config, err1 := checkpoint.Find(sections, "config")
	step, err2 := checkpoint.Find(sections, "step")
	weights, err3 := checkpoint.Find(sections, "weights")
	if err1 != nil || err2 != nil || err3 != nil || len(step) != 8 || len(weights)%4 != 0 || len(bytes.Trim(config, "0123456789abcdef")) > 0 {
		return nil, fmt.Errorf("%s is not the state of a pre-training; the name of a checkpoint ends in its hash and .dploda", path)
	}
	return &pretrainingFacts{
		header: header{"pretraining-state", path}, Step: binary.LittleEndian.Uint64(step), Config: string(config),
		Parameters: len(weights) / 4, Sections: describeSections(sections),
	}, nil
}
