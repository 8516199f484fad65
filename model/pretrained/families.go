package pretrained

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/monai"
	"github.com/dploda/dploda/model/internal/stablediffusion"
	"github.com/dploda/dploda/model/unet"
)

// families are the networks that a base may have, by the _class_name of their config.json.
var families = map[string]denoiser.Parser{
	unet.Class:            unet.Parse,
	monai.Class:           monai.Parse,
	stablediffusion.Class: stablediffusion.Parse,
}

// ParseConfig reads the config.json of a network of any family. One that names no class is a UNet2DModel.
func ParseConfig(content []byte) (denoiser.Config, []string, error) {
	class := cmp.Or(diffusers.ClassOf(content), unet.Class)
	parse, ok := families[class]
	if !ok {
		return nil, nil, fmt.Errorf("_class_name is %s", unsupported(class))
	}
	return parse(content)
}

// unsupported names a network's class that no family has, and those that there are.
func unsupported(class string) string {
	kind := ""
	if strings.Contains(class, "Transformer") {
		kind = ", a diffusion transformer (DiT)"
	}
	return fmt.Sprintf("%.80q%s; dploda supports %s", class, kind, strings.Join(slices.Sorted(maps.Keys(families)), ", "))
}

// refuseOtherPipeline names the pipeline in a folder that has no unet/. It is nil if there is no such pipeline.
func refuseOtherPipeline(folder string) error {
	var index struct {
		Class             string `json:"_class_name"`
		UNet, Transformer []string
	}
	content, err := disk.ReadRegular(filepath.Join(folder, PipelineIndex), maxSchedulerBytes)
	switch {
	case err != nil || json.Unmarshal(content, &index) != nil || index.UNet != nil || index.Class == "":
		return nil
	case len(index.Transformer) == 2:
		return fmt.Errorf("base %s is a %.80q, whose network is %s", folder, index.Class, unsupported(index.Transformer[1]))
	}
	return fmt.Errorf("base %s is a %.80q without a %s/, and dploda adapts U-Nets only", folder, index.Class, pipelineNetwork)
}
