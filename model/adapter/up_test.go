package adapter_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/testkit/unettest"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
)

// TestUpEndsTheBackwardPass compares with the same layers named by patterns, whose gradient is exact.
// Only that of the class embedding differs, and not even that where the way down ignores it.
func TestUpEndsTheBackwardPass(t *testing.T) {
	base, batch := load(t, "plain")
	gradient := func(targets ...string) (g map[string][]float32, backward int) {
		spec := cases[0].spec
		spec.Targets = targets
		a, p := start(t, base, spec, 1), compile(t, base, spec, device.PerExample)
		flat := a.Flat()
		for i := range flat {
			flat[i] += float32(i%7-3) / 50
		}
		if err := a.SetFlat(flat); err != nil {
			t.Fatal(err)
		}
		if err := a.SetParams(p.Exe, p.List, base); err != nil {
			t.Fatal(err)
		}
		for _, op := range p.List.Ops {
			if o, ok := op.(*device.ConvolutionData); ok && !strings.HasPrefix(p.List.Params()[o.W].Name, "up_blocks.") && !strings.HasPrefix(p.List.Params()[o.W].Name, "conv_out.") {
				backward++
			}
		}
		return p.Gradient(t, p.Run(t, batch, labels(0, 1, 3)), 1), backward
	}
	const class = denoiser.ClassEmbedding + ".weight"
	for _, downIgnoresClass := range []bool{false, true} {
		for _, p := range base.Parameters() {
			if downIgnoresClass && strings.HasSuffix(p.Name, "time_emb_proj.weight") && !strings.HasPrefix(p.Name, "up_blocks.") {
				clear(base.Tensor(p.Name))
			}
		}
		got, below := gradient(adapter.TargetUp)
		want, exactBelow := gradient("up_blocks.*conv*", "conv_out")
		if below != 0 || exactBelow == 0 || len(got) != len(want) {
			t.Fatalf("%d tensors and %d backward ops below the way up; by patterns %d and %d", len(got), below, len(want), exactBelow)
		}
		for name, g := range want {
			if name != class || downIgnoresClass {
				unettest.Close(t, name, got[name], g)
			} else if slices.Equal(got[name], g) || slices.Max(got[name]) == 0 {
				t.Errorf("the gradient of %s is exact or zero", name)
			}
		}
	}
}
