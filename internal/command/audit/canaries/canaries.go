// Package canaries makes up collections of images and lets `dploda init` configure their runs. So the
// audit and the conformance tests follow whichever method init writes.
package canaries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/run/setup/draft"
)

// A Collection has drawn shapes.
type Collection struct {
	Classes, Side int
	Colour        bool
	Patients      bool // a unit has two images, and each has further labels
	Masks         bool // of the bright pixels
	Encoder       bool // the run takes a tiny one of random weights

	Nominal        int
	Epsilon, Delta float64
}

// UnitSize is the number of a unit's images.
func (c Collection) UnitSize() int {
	if c.Patients {
		return 2
	}
	return 1
}

// Images returns the images of the first units, one unit after the other.
func (c Collection) Images(units int) (dataset.Dataset, error) {
	shapes, err := dataset.Transform{Resize: [2]int{c.Side, c.Side}}.Apply(drawn.Shapes(1, units*c.UnitSize()))
	if err != nil {
		return nil, err
	}
	channels := 1
	if c.Colour {
		channels = 3
	}
	var pixels []uint8
	labels := make([]uint16, shapes.Len())
	for i := range labels {
		labels[i] = uint16(shapes.Label(i) % c.Classes)
		for channel := range channels {
			for _, v := range shapes.Image(i) {
				pixels = append(pixels, uint8(int(v)*(4-(i+channel)%channels)/4))
			}
		}
	}
	return dataset.NewMemory(channels, c.Side, c.Side, drawn.ShapeNames()[:c.Classes], pixels, labels)
}

// testUnits follow the others.
const testUnits = 10

// Init writes the units that are present into a folder. It returns the config that init writes for private
// images, but declared public, and with the least sampling and evaluation: these only post-process what is released.
func (c Collection) Init(ctx context.Context, dir string, present []bool) (*config.RunSpec, error) {
	all, err := c.Images(len(present) + testUnits)
	if err != nil {
		return nil, err
	}
	o := draft.Options{
		Epsilon: c.Epsilon, Delta: c.Delta, Nominal: c.Nominal, Size: c.Side, ScoreOn: "held-out", SkipChecks: skippedChecks,
		Known: &dataset.Known{Classes: all.Classes(), Labels: survey.Labels{Columns: []string{"shape"}}},
	}
	if c.Patients {
		o.UnitColumn, o.Known.Labels.Columns = "patient", []string{"shape", "tint", "marked"}
	}
	if c.Encoder {
		o.Encoder = filepath.Join(dir, "encoder")
		err = writeEncoder(o.Encoder)
	}
	data := filepath.Join(dir, "canaries")
	if err := errors.Join(err,
		c.writeSplit(filepath.Join(data, "train"), all, func(unit int) bool { return unit < len(present) && present[unit] }),
		c.writeSplit(filepath.Join(data, "test"), all, func(unit int) bool { return unit >= len(present) }),
	); err != nil {
		return nil, err
	}
	d, err := draft.New(ctx, data, o)
	if err != nil {
		return nil, err
	}
	s := d.Spec
	s.Data.Public, s.Privacy.Domain = true, ""
	s.Sample.Images, s.Evaluate.Epochs, s.Evaluate.Baselines = 16, 1, false
	s.Finetune.Steps = 4 // they are all alike
	if c.Encoder {
		s.Guide.EncoderSteps = 2
	}
	return s, nil
}

func (c Collection) writeSplit(dir string, all dataset.Dataset, has func(unit int) bool) error {
	table, err := []byte("image,shape"), os.MkdirAll(dir, 0o700)
	if c.Patients {
		table = append(table, ",patient,tint,marked"...)
	}
	for i := 0; i < all.Len() && err == nil; i++ {
		if unit := i / c.UnitSize(); has(unit) {
			name := fmt.Sprint(i, ".png")
			if table = fmt.Appendf(table, "\n%s,%s", name, all.Classes()[all.Label(i)]); c.Patients {
				table = fmt.Appendf(table, ",p%d,%s,%d", unit, []string{"orange", "violet", "green"}[i%3], unit%2)
			}
			if err = images.WritePNG(filepath.Join(dir, name), images.At(all, i)); c.Masks {
				err = errors.Join(err, images.WritePNG(filepath.Join(dir, fmt.Sprint(i, "_mask.png")), maskOf(images.At(all, i))))
			}
		}
	}
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "labels.csv"), table, 0o600))
}

func maskOf(image images.Image) images.Image {
	const bright = 80
	mask := images.Image{C: 1, H: image.H, W: image.W, Pix: make([]uint8, image.H*image.W)}
	for i := range mask.Pix {
		if image.Pix[i] > bright {
			mask.Pix[i] = 255
		}
	}
	return mask
}

func writeEncoder(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	for name, content := range vit.RandomFiles(1) {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return err
}

// skippedChecks protect a user's budget and people. An audit has neither, and chooses its sizes and images itself.
const skippedChecks = config.CheckNominalSize + "," + config.CheckNoise + "," + config.CheckCopies + "," + config.CheckPeople
