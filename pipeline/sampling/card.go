package sampling

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"text/template"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// cardFile is a model's card, which model hubs show as its page.
const cardFile = "README.md"

// The kinds of cards, as the templates are called.
const (
	networkCard = "network" // of a base, or of one that holds what a run trained
	adapterCard = "adapter" // of a run's adapter by itself
)

// card is what a model's card is written from.
type card struct {
	Traits  pretrained.Traits
	Network denoiser.Layout
	Labels  int          // of a network its classes, of an adapter its rows of the class embedding
	Run     *sharedModel // nil: a base alone
	Privacy string       // of the run, in short

	OwnPipeline bool   // of a network: diffusers' own pipelines draw with it
	BaseHash    string // of an adapter's base
}

// Private says whether a run's noise protects its images.
func (c *card) Private() bool { return c.Run != nil && !c.Run.adapter.TestMode }

var cards = template.Must(template.New("").Parse(`
{{define "network"}}---
library_name: diffusers
pipeline_tag: unconditional-image-generation
tags:
- dploda{{if .Private}}
- differential-privacy{{end}}
---

# {{with .Run}}Synthetic images of {{printf "%q" .Name}}{{else}}A base for images{{end}}

Draws {{template "images" .}}.

    from diffusers import DiffusionPipeline

    pipe = DiffusionPipeline.from_pretrained("FOLDER"{{if not .OwnPipeline}}, trust_remote_code=True{{end}})
    images = pipe(batch_size=4).images
{{if not .OwnPipeline}}
The code that diffusers is to trust is in the .py files beside this page: its own
pipelines give a network neither labels nor adapters, and do not undo pixel-unshuffle.{{if .Traits.Autoencoder}}
The network works on the latents of the public autoencoder in vae/.{{end}}{{if eq .Network.Library "monai"}}
Install monai and einops for it.{{end}}
{{end}}{{if .Labels}}
Without labels the classes take turns; ` + "`class_labels=[0, 0, 1]`" + ` names them.
{{end}}{{template "classes" .}}{{template "origin" .}}{{end}}

{{define "adapter"}}---
library_name: peft
tags:
- dploda
- lora{{if .Private}}
- differential-privacy{{end}}
---

# An adapter for images of {{printf "%q" .Run.Name}}

LoRA for a {{.Network.Class}} that then draws {{template "images" .}}. Its base is the one of
sha256 {{.BaseHash}}, which ` + "`dploda inspect`" + ` prints.{{with .Traits.Autoencoder}} It works on the latents of that
base's autoencoder, sha256 {{.}}.{{end}}
{{if .Run.Prompts}}
    from diffusers import StableDiffusionPipeline

    pipe = StableDiffusionPipeline.from_pretrained("BASE")
    pipe.load_lora_weights("FOLDER")
    images = pipe({{printf "%q" (index .Run.Prompts 0)}}, height={{index .Traits.Image 1}}, width={{index .Traits.Image 2}}, guidance_scale={{.Run.GuidanceScale}}).images
{{else if eq .Network.Library "monai"}}
    import torch
    from peft import PeftModel

    # unet is the base's network, as MONAI has loaded it
    unet.num_class_embeds = {{.Labels}}
    unet.class_embedding = torch.nn.Embedding({{.Labels}}, 4 * unet.block_out_channels[0])
    unet = PeftModel.from_pretrained(unet, "FOLDER")

The adapter brings a class embedding of {{.Labels}} rows, the last one for no label.
{{else}}
    from diffusers import UNet2DModel
    from peft import PeftModel

    unet = UNet2DModel.from_pretrained("BASE", num_class_embeds={{.Labels}}, ignore_mismatched_sizes=True, low_cpu_mem_usage=False)
    unet = PeftModel.from_pretrained(unet, "FOLDER")

The adapter brings a class embedding of {{.Labels}} rows, the last one for no label: the base is
given as many, and diffusers can only make new ones with low_cpu_mem_usage=False.
{{end}}{{template "classes" .}}{{template "origin" .}}{{end}}

{{define "images"}}{{if eq (index .Traits.Image 0) 1}}grey{{else}}RGB{{end}} images of {{index .Traits.Image 1}} x {{index .Traits.Image 2}} pixels (height x width){{end}}

{{define "classes"}}{{with .Run}}
## Classes

{{range $i, $name := .Classes}}    {{$i}}  {{printf "%q" $name}}{{with $.Run.Prompts}}, by the prompt {{printf "%q" (index . $i)}}{{end}}
{{end}}{{range .Exports}}{{with .Card}}
{{.}}
{{end}}{{end}}{{with .AboutLoRA}}
{{.}}
{{end}}{{with .WithoutRegions}}
The run has learnt regions, but {{.}}.
{{end}}{{end}}{{end}}

{{define "origin"}}{{with .Privacy}}
## Privacy

{{.}}
{{end}}
## Training

{{if .BaseHash}}The base was trained{{else}}Trained{{end}} on: {{.Traits.PublicData}}.
{{end}}`))

// writeCard writes the card into a model's folder, and of a run its privacy statement.
func writeCard(folder, name string, c *card) error {
	if c.Run != nil {
		var err error
		if c.Privacy, err = c.Run.handOnStatement(folder); err != nil {
			return err
		}
	}
	var page bytes.Buffer
	if err := cards.ExecuteTemplate(&page, name, c); err != nil {
		return err
	}
	return disk.Write(filepath.Join(folder, cardFile), page.Bytes())
}

// handOnStatement copies the run's statement into the folder of what was made of the run,
// and says in short what it promises, or why there is none.
func (m *sharedModel) handOnStatement(folder string) (inShort string, err error) {
	if m.adapter.TestMode {
		return "**Not private**: the run was made in test mode, with noise that can be predicted.", nil
	}
	s, err := results.ReadStatement(m.share)
	if errors.Is(err, fs.ErrNotExist) || err == nil && s.RunID != m.RunID {
		return fmt.Sprintf("Trained under differential privacy. How much was spent says %s of run %s, which did not lie beside the adapter.",
			results.StatementFile, m.RunID), nil
	}
	if err != nil {
		return "", err
	}
	files, err := m.statementFiles()
	if err != nil {
		return "", err
	}
	for name, content := range files {
		if disk.Exists(folder, name) {
			continue
		}
		if err := disk.Write(filepath.Join(folder, name), content); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("This model is %s\n\nThe whole statement is in %s.", s.InShort(), results.StatementFile), nil
}
