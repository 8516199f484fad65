package pipeline

import (
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

func TestClassesStartFromTheBasesOnRequest(t *testing.T) {
	const table = unet.ClassEmbedding + ".weight"
	spec := tinySpec(t)
	spec.Base = tinyBase(t, true)
	for _, keep := range []bool{false, true} {
		spec.Adapter.BaseClasses = keep
		r, err := runplan.Resolve(spec)
		must(t, err)
		a, err := r.Generative.Start()
		must(t, err)
		if slices.Equal(a.Tensor(table), r.Base.Tensor(table)) != keep {
			t.Errorf("base_classes: %v is not what the embedding starts by", keep)
		}
	}
	spec.Data.ClassNames = []string{"a", "b"}
	if _, err := runplan.Resolve(spec); err == nil || !strings.Contains(err.Error(), "has 3 classes and the run 2") {
		t.Errorf("with other classes: %v", err)
	}
}

func TestClassesStartApartOnRequest(t *testing.T) {
	const table, std = unet.ClassEmbedding + ".weight", 0.5
	spec := tinySpec(t)
	spec.Base = tinyBase(t, true)
	start := func() *adapter.Adapter {
		r, err := runplan.Resolve(spec)
		must(t, err)
		a, err := r.Generative.Start()
		must(t, err)
		return a
	}
	plain := start()
	spec.Adapter.ClassInitStd = std
	apart := start()
	if !slices.Equal(apart.Flat(), start().Flat()) {
		t.Error("two workers would start from different weights")
	}

	classes := plain.Spec.Classes
	width := len(plain.Tensor(table)) / (classes + 1)
	rows, was := apart.Tensor(table)[:classes*width], plain.Tensor(table)
	if slices.Equal(rows[:width], rows[width:2*width]) {
		t.Error("two classes have one embedding")
	}
	var squares float64
	for i := range rows {
		squares += math.Pow(float64(rows[i]-was[i])/std, 2)
	}
	// Right noise fails once in 10^6 seeds; none, or twice as much, must fail.
	chi := distuv.ChiSquared{K: float64(len(rows))}
	fits := func(x float64) bool { return x > chi.Quantile(5e-7) && x < chi.Quantile(1-5e-7) }
	if !fits(squares) || fits(0) || fits(4*squares) {
		t.Errorf("the noise's squares sum to %.1f over %d values", squares, len(rows))
	}
	copy(rows, was)
	if !slices.Equal(apart.Flat(), plain.Flat()) {
		t.Error("the row for no label, or another tensor, has changed")
	}
}
