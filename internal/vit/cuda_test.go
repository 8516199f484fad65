//go:build cuda && linux

package vit_test

import (
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

func TestEqualsTransformersOnCUDA(t *testing.T) {
	table := must(driver.Open(emulation.Library(t)))(t)
	for precision, within := range map[cuda.Precision]tolerance{cuda.Float32: inFloat32, cuda.SIMT: inFloat32, cuda.BFloat16: {0.03, 0.1}} {
		dev := must(cuda.New(table, cuda.Options{Precision: precision, Lanes: 2}))(t)
		compareWithGolden(t, dev, filepath.Join("testdata", "plain"), within)
		compareWithGolden(t, dev, filepath.Join("testdata", "giant"), within)
	}
}
