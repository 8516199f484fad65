package runner

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
)

func TestARefusalNamesWhatIsFree(t *testing.T) {
	t.Parallel()
	state, data, runs := t.TempDir(), t.TempDir(), t.TempDir()
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	first, beside, elsewhere := filepath.Join(runs, "first"), filepath.Join(runs, "second"), filepath.Join(t.TempDir(), "run")
	same := tinySpec(t)
	more, retuned := *same, *same
	more.Sample.Images, retuned.Finetune.LearningRate = 77, 2*same.Finetune.LearningRate
	refused := func(spec *config.RunSpec, out, want string) {
		t.Helper()
		_, err := Run(t.Context(), spec, RunOptions{Out: out, Data: data, State: state}, nil)
		if said := fmt.Sprint(err); !regexp.MustCompile(want).MatchString(said) || strings.Contains(said, "revise") != strings.Contains(want, "revise") {
			t.Errorf("%s\nwant %s", said, want)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if _, err := Run(ctx, same, RunOptions{Out: first, Data: data, State: state, Spent: func(ledger.View) { stop() }}, nil); ctx.Err() == nil {
		t.Fatal(err)
	}
	refused(same, elsewhere, "is unfinished.*name its folder with --out.*ledger close")
	refused(&more, beside, "resume it .*first, then 'dploda sample")
	_, err = Run(t.Context(), same, RunOptions{Out: first, Data: data, State: state}, nil)
	must(t, err)
	refused(&more, first, "dploda sample --run .*first --n 77 ")
	refused(&more, beside, "dploda sample --run .*first --n 77 ")
	refused(&retuned, beside, "dploda sample .*domain revise")
}
