package pretrained

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/unet"
)

// families are the networks that a base may have, by the _class_name of their config.json.
var families = map[string]denoiser.Parser{
	unet.Class: unet.Parse,
}

// ParseConfig reads the config.json of a network of any family. One that names no class is a UNet2DModel.
func ParseConfig(content []byte) (denoiser.Config, []string, error) {
	class := cmp.Or(diffusers.ClassOf(content), unet.Class)
	parse, ok := families[class]
	if !ok {
		return nil, nil, fmt.Errorf("_class_name is %.80q; dploda supports %s", class, strings.Join(slices.Sorted(maps.Keys(families)), ", "))
	}
	return parse(content)
}
