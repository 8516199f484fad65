package sampling

import (
	_ "embed"
	"path/filepath"
	"strconv"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// pipelineFile is what draws images in diffusers where its own pipelines cannot.
const pipelineFile = "pipeline.py"

//go:embed pipeline.py
var pipelineSource []byte

//go:embed mixture.py
var mixtureSource []byte // which it imports

// saveForDiffusers writes a network with all that diffusers needs to draw images with it.
// run is the one that trained it, nil for a base alone.
func saveForDiffusers(folder string, b *pretrained.Base, run *sharedModel) error {
	if err := b.Save(folder); err != nil {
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
		files[pipelineFile], files["mixture.py"] = pipelineSource, mixtureSource
	}
	if run != nil && run.mixture != nil {
		files[MixtureFile] = run.mixture
	}
	if run != nil && run.centers != nil {
		if files[PrototypesFile], err = EncodePrototypes(run.centers, run.base.Hash); err != nil {
			return err
		}
	}
	for name, content := range files {
		if err := disk.Write(filepath.Join(folder, name), content); err != nil {
			return err
		}
	}
	return writeCard(folder, networkCard, &card{Traits: b.Traits, Labels: b.PublicClasses(), Run: run, OwnPipeline: ownPipeline(b)})
}

// ownPipeline says whether diffusers' own pipelines can draw with the network: they give it
// images as they are, and nothing besides.
func ownPipeline(b *pretrained.Base) bool {
	return b.Autoencoder == nil && b.Traits.Unshuffle == 1 && !b.PrototypeChannel() && b.Config.NumClassEmbeds == 0
}

// pipelineIndex is model_index.json: which class draws, of which parts, with which settings.
func pipelineIndex(b *pretrained.Base, run *sharedModel) map[string]any {
	index := map[string]any{
		"_class_name": "DDIMPipeline",
		"scheduler":   []string{"diffusers", "DDIMScheduler"},
		"unet":        []string{"diffusers", "UNet2DModel"},
	}
	if ownPipeline(b) {
		return index
	}
	index["_class_name"] = []string{"pipeline", "DplodaPipeline"}
	index["unshuffle"] = b.Traits.Unshuffle
	index["no_label_row"] = b.Traits.NoLabelRow
	if b.Codec().Replicate {
		index["grey"] = true
	}
	if a := b.Autoencoder; a != nil {
		index[pretrained.AutoencoderFolder] = []any{"diffusers", a.Config.Class}
	}
	if run != nil {
		labels := map[string]string{}
		for i, name := range run.Classes {
			labels[strconv.Itoa(i)] = name
		}
		index["id2label"] = labels
		index["has_prototypes"] = run.centers != nil
		if m := run.Mixture; m != nil {
			index["start"] = map[string]any{"noise": m.Noise, "end": run.TimeRange[1]}
		}
		index["guidance_scale"] = 1 + run.Sample.Guidance // diffusers counts from no guidance
	}
	return index
}
