package pipeline

import (
	"slices"
	"strings"
	"testing"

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
