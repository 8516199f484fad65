package sampling

import (
	"cmp"
	_ "embed"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// pipelineFile is what draws images in diffusers where its own pipelines cannot.
const pipelineFile = "pipeline.py"

//go:embed pipeline.py
var pipelineSource []byte

// monaiFile builds the networks of MONAI for pipelineFile, which must load where MONAI is not installed.
const monaiFile = "monai_networks.py"

//go:embed monai_networks.py
var monaiSource []byte

// AddPipeline makes a run's share/ a pipeline of diffusers, and returns sentences on it for the folder's card.
// g and recipe are those of the model that lies there, whose files stay as they are.
func AddPipeline(share string, g *sampler.Generator, recipe *results.Recipe) (notes []string, _ error) {
	m := &sharedModel{Recipe: recipe, base: g.Base, adapter: g.Adapter, linked: g}
	b, err := m.merged()
	if err != nil {
		return nil, err
	}
	notes = []string{"The code that diffusers is to trust is in this folder's .py files."}
	if b.MissingLicence() != "" {
		notes = append(notes, "The folder contains the base model. `"+bases.LicenceFile+"` names its licence, whose text you must pass on with the folder.")
	} else if len(b.Licence) > 0 {
		notes = append(notes, "The folder contains the base model, whose licence is in `"+bases.LicenceFile+"`.")
	} else {
		notes = append(notes, "The folder contains the base model, whose files name no licence.")
	}
	for _, e := range m.Exports() {
		for _, note := range g.Notes() { // which the card has already
			e.Card = strings.TrimPrefix(e.Card, note+" ")
		}
		if e.Card != "" {
			notes = append(notes, e.Card)
		}
	}
	if !m.regions().Empty() {
		notes = append(notes, "The pipeline draws no masks or boxes: only `dploda sample` draws pairs.")
	}
	if note := m.AboutLoRA(); note != "" {
		notes = append(notes, note)
	}
	return notes, savePipeline(share, b, m)
}

// merged returns the base with all of the adapter that can be merged into it.
func (m *sharedModel) merged() (*pretrained.Base, error) {
	linear := *m.adapter
	if nonlinear(linear.Spec) {
		linear.Spec.Kind = adapter.None // leaves the class embedding
	}
	merged, err := linear.Merge(m.base.Base)
	if err != nil {
		return nil, err
	}
	b := &pretrained.Base{Base: merged, Traits: m.base.Thumbnails().Traits, Autoencoder: m.base.Autoencoder, Licence: m.base.Licence}
	b.Traits.NoLabelRow = b.Traits.NoLabelRow || m.adapter.Spec.Classes > 0
	b.Traits.HoldRun(m.RunID, m.Public || m.adapter.TestMode) // which needs public images
	return b, nil
}

// saveForDiffusers writes a network with all that diffusers needs to draw images with it.
// run is the one that trained it, nil for a base alone.
func saveForDiffusers(folder string, b *pretrained.Base, run *sharedModel) error {
	if err := savePipeline(folder, b, run); err != nil {
		return err
	}
	c := &card{Traits: b.Traits, Labels: b.PublicClasses(), Run: run, OwnPipeline: ownPipeline(b), Network: b.Layout()}
	if run != nil {
		c.Traits.Image = run.base.Traits.Image // the network's may be thumbnails
		for _, name := range run.unmergedFiles() {
			if err := disk.Write(filepath.Join(folder, name), run.files[name]); err != nil {
				return err
			}
		}
	}
	return writeCard(folder, networkCard, c)
}

// savePipeline writes the network, the pipeline's settings and its code.
func savePipeline(folder string, b *pretrained.Base, run *sharedModel) error {
	if err := b.Save(folder); err != nil {
		return err
	}
	if err := savePrompts(folder, b, run); err != nil {
		return err
	}
	scheduler, err := b.Traits.SchedulerConfig()
	if err != nil {
		return err
	}
	index, err := jsonfile.Encode(pipelineIndex(b, run))
	if err != nil {
		return err
	}
	files := map[string][]byte{pretrained.SchedulerFile: scheduler, pretrained.PipelineIndex: index}
	if !ownPipeline(b) {
		files[pipelineFile] = pipelineSource
	}
	if len(ofMONAI(b)) > 0 {
		files[monaiFile] = monaiSource
	}
	if run != nil {
		run.addModules(files)
	}
	for name, content := range files {
		if err := disk.Write(filepath.Join(folder, name), content); err != nil {
			return err
		}
	}
	return nil
}

// Exports returns the links' parts of an export.
func (m *sharedModel) Exports() (exports []sampler.Export) {
	for _, link := range sampler.Links[sampler.Exporter](m.linked) {
		exports = append(exports, link.Export(m.linked))
	}
	return exports
}

// unmergedFiles lists the run's files that the pipeline reads beside its network.
func (m *sharedModel) unmergedFiles() (names []string) {
	if nonlinear(m.adapter.Spec) || m.subtracts() {
		names = append(names, AdapterFile)
	}
	for _, e := range m.Exports() {
		if e.File != "" {
			names = append(names, e.File)
		}
	}
	return names
}

// addModules adds to a pipeline's files the code that reads the links' files.
func (m *sharedModel) addModules(files map[string][]byte) {
	for _, e := range m.Exports() {
		if e.File != "" {
			files[strings.TrimSuffix(e.File, filepath.Ext(e.File))+".py"] = e.Module
		}
	}
}

// GuidanceScale is the run's guidance as diffusers counts it, where 1 is none.
func (m *sharedModel) GuidanceScale() float64 { return 1 + m.Sample.Guidance }

// nonlinear adapters cannot be merged into the base's weights.
func nonlinear(s adapter.Spec) bool {
	return s.Kind == adapter.LoDA && cmp.Or(s.Nonlinearity, adapter.Identity) != adapter.Identity
}

// adaptsSomeSteps reports whether the run's sampler takes steps outside the time range, with the base's own weights.
func (m *sharedModel) adaptsSomeSteps() bool {
	_, started := sampler.First[sampler.Starter](m.linked) // within the time range
	return !started && (m.TimeRange[0] > 0 || m.TimeRange[1] < m.base.Traits.Timesteps)
}

// AboutLoRA warns of a LoRA that other programs would apply at timesteps that it was not trained for.
func (m *sharedModel) AboutLoRA() string {
	if t := m.TimeRange; m.base.Text != nil && m.adapter.FitsPEFT() == nil && (t[0] > 0 || t[1] < m.base.Traits.Timesteps) {
		return fmt.Sprintf("The LoRA was trained for timesteps %d to %d only. load_lora_weights applies it at all of them, and so draws other images than dploda.", t[0], t[1]-1)
	}
	return ""
}

// subtracts reports whether the pipeline must take merged adapters out again for such steps.
func (m *sharedModel) subtracts() bool {
	s := m.adapter.Spec
	return (s.Kind == adapter.LoRA || s.Kind == adapter.LoDA) && !nonlinear(s) && m.adaptsSomeSteps()
}

// ownPipeline says whether diffusers' own pipelines can draw with the network: they give it
// images as they are, and nothing besides.
func ownPipeline(b *pretrained.Base) bool {
	l := b.Layout()
	return l.Library == denoiser.Diffusers && !l.Variance && l.ClassRows == 0 && b.Autoencoder == nil && b.Traits.Unshuffle == 1 && !b.PrototypeChannel()
}

// pipelineIndex returns the content of model_index.json: which class draws, of which parts, with which settings.
func pipelineIndex(b *pretrained.Base, run *sharedModel) map[string]any {
	index := map[string]any{
		"_class_name": "DDIMPipeline",
		"scheduler":   []string{"diffusers", "DDIMScheduler"},
		"unet":        []string{"diffusers", b.Layout().Class},
	}
	if ownPipeline(b) {
		return index
	}
	index["_class_name"] = []string{"pipeline", "DplodaPipeline"}
	index["unshuffle"] = b.Traits.Unshuffle
	index["no_label_row"] = b.Traits.NoLabelRow
	if a := b.Autoencoder; b.Codec().Replicate || a != nil && a.Config.ImageChannels != b.Traits.Image[0] {
		index["grey"] = true
	}
	if a := b.Autoencoder; a != nil {
		index[pretrained.AutoencoderFolder] = []any{"diffusers", a.Config.Class}
	}
	for _, name := range ofMONAI(b) {
		delete(index, name)
		index["monai"] = strings.Join(ofMONAI(b), " ")
	}
	if run != nil {
		labels := map[string]string{}
		for i, name := range run.Classes {
			labels[strconv.Itoa(i)] = name
		}
		index["id2label"] = labels
		links := map[string]any{}
		var chain []string
		for _, e := range run.Exports() {
			if e.File != "" {
				links[e.File] = e.Settings
				chain = append(chain, e.File)
			}
			if e.RunSteps {
				index["num_inference_steps"] = run.Sample.Steps
			}
		}
		if s, ok := sampler.First[sampler.Steerer](run.linked); ok {
			index["cohort"] = s.CohortSize()
		}
		index["links"], index["chain"] = links, strings.Join(chain, " ")
		if s := run.adapter.Spec; nonlinear(s) {
			index["adapter"] = map[string]any{"scale": s.Alpha / float64(s.Rank), "nonlinearity": s.Nonlinearity, "time_range": run.TimeRange}
		} else if run.subtracts() {
			index["adapter"] = map[string]any{"scale": -s.Alpha / float64(s.Rank), "nonlinearity": adapter.Identity, "time_range": run.TimeRange, "merged": true}
		}
		index["guidance_scale"] = run.GuidanceScale()
		if run.Sample.Autoguidance {
			index["autoguidance"] = true
		}
	}
	return index
}

// ofMONAI names the networks of a pipeline that diffusers cannot load, so that monaiFile builds them.
func ofMONAI(b *pretrained.Base) (names []string) {
	if b.Layout().Library == denoiser.MONAI {
		names = append(names, "unet")
	}
	if b.Autoencoder != nil && b.Autoencoder.Config.Class == autoencoder.MONAI {
		names = append(names, pretrained.AutoencoderFolder)
	}
	return names
}
