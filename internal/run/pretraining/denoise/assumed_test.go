package denoise

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
	"github.com/dploda/dploda/model/pretrained"
)

// The general base predicts v. Without its dploda.json it would be taken to predict the noise.
func TestAWrongAssumptionIsRefused(t *testing.T) {
	base, err := pretrained.Load(pretrained.General)
	if err != nil {
		t.Fatal(err)
	}
	base.Assumed = true
	if err := CheckAssumed(t.Context(), base, cpu.New(), 1); err != nil {
		t.Errorf("a right assumption: %v", err)
	}
	base.Traits = base.Traits.WithoutScheduler()
	if err := CheckAssumed(t.Context(), base, cpu.New(), 1); err == nil || !strings.Contains(err.Error(), "better as v_prediction") {
		t.Errorf("a wrong assumption: %v", err)
	}
	clear(base.Tensor("conv_out.weight"))
	if err := CheckAssumed(t.Context(), base, cpu.New(), 1); err != nil {
		t.Errorf("a network that denoises in no way: %v", err)
	}
}
