package adapter

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
)

// The files of a PEFT adapter's folder.
const (
	PEFTConfigFile  = "adapter_config.json"
	PEFTWeightsFile = "adapter_model.safetensors"
)

// SavePEFT writes a folder that PEFT's PeftModel.from_pretrained loads onto the
// base. A fresh class embedding needs the base loaded with
// num_class_embeds=Classes+1 and ignore_mismatched_sizes=True. Only adapters
// without a nonlinearity have a place in PEFT.
func (a *Adapter) SavePEFT(folder string) error {
	s := a.Spec
	if err := a.FitsPEFT(); err != nil {
		return err
	}
	config := map[string]any{
		"peft_type":      "LORA",
		"r":              s.Rank,
		"lora_alpha":     s.Alpha,
		"bias":           "none",
		"target_modules": a.adapted(),
		"inference_mode": true,
	}
	if a.Tensor(classWeight) != nil {
		config["modules_to_save"] = []string{denoiser.ClassEmbedding}
	}
	content, err := json.MarshalIndent(config, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if err := a.Save(filepath.Join(folder, PEFTWeightsFile)); err != nil {
		return err
	}
	return disk.Replace(filepath.Join(folder, PEFTConfigFile), append(content, '\n'), 0o644)
}

// DiffusersFile is a LoRA adapter of Stable Diffusion, as load_lora_weights reads it.
const DiffusersFile = "pytorch_lora_weights.safetensors"

// SaveDiffusers writes DiffusersFile into a folder. Alpha/Rank is in its B, since that file has no place for alpha.
func (a *Adapter) SaveDiffusers(folder string) error {
	if err := a.FitsPEFT(); err != nil {
		return err
	}
	var tensors []safetensors.Tensor
	for _, p := range a.params {
		values := slices.Clone(a.values(p))
		for i := 0; i < len(values) && strings.HasSuffix(p.Name, suffixB); i++ {
			values[i] *= a.Spec.scale()
		}
		tensors = append(tensors, safetensors.Tensor{Name: "unet." + p.Name, Dims: p.Dims, Data: values})
	}
	return safetensors.Write(filepath.Join(folder, DiffusersFile), tensors, map[string]string{"format": "pt"})
}

// FitsPEFT says why PEFT has no place for the adapter; nil if it has one.
func (a *Adapter) FitsPEFT() error {
	s := a.Spec
	if s.Kind != LoRA && !(s.Kind == LoDA && s.Nonlinearity == Identity) {
		return fmt.Errorf("PEFT knows no adapter of kind %s with nonlinearity %q; only LoRA can be exported", s.Kind, s.Nonlinearity)
	}
	return nil
}

// adapted lists the modules with an adapter.
func (a *Adapter) adapted() []string {
	var modules []string
	for _, p := range a.params {
		if name, ok := strings.CutSuffix(p.Name, suffixA); ok {
			modules = append(modules, name)
		}
	}
	return modules
}
