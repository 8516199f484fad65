//go:build cuda && linux

package vit_test

import (
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

var inBFloat16 = tolerance{0.03, 0.1}

func TestEqualsTransformersOnCUDA(t *testing.T) {
	table := must(driver.Open(emulation.Library(t)))(t)
	for precision, within := range map[cuda.Precision]tolerance{cuda.Float32: inFloat32, cuda.SIMT: inFloat32, cuda.BFloat16: inBFloat16} {
		dev := must(cuda.New(table, cuda.Options{Precision: precision, Lanes: 2}))(t)
		compareWithGolden(t, dev, filepath.Join("testdata", "plain"), within)
		compareWithGolden(t, dev, filepath.Join("testdata", "giant"), within)
		compareWithGolden(t, withInt8{dev}, filepath.Join("testdata", "plain"), within) // a GPU keeps its precision
	}
}

// Trained weights amplify rounding far more than random ones.
func TestPublishedWeightsInBFloat16(t *testing.T) {
	testtier.Need(t, "emulates a whole transformer")
	folder, table := published(t), must(driver.Open(emulation.Library(t)))(t)
	compareWithGolden(t, must(cuda.New(table, cuda.Options{Precision: cuda.BFloat16, Lanes: 1}))(t), folder, inBFloat16)
}
