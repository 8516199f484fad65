package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// A run that no ledger admitted leaves its folder to the config that its refusal asks
// for; one that was admitted does not. (Each spec here has its own copy of the base.)
func TestARefusedRunLeavesItsFolder(t *testing.T) {
	t.Parallel()
	state, data, out := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "run")
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 6, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	for _, c := range []struct{ domain, epsilon, want string }{
		{"tinny", "8.2", `"tinny" is not registered`},
		{"tiny", "8.2", "choose a smaller privacy.epsilon"},
		{"tiny", "5.5", ""},
		{"tiny", "5.5", "the run is complete"},
		{"tiny", "5.4", "belongs to a run of another config"},
	} {
		spec := tinySpec(t, "domain: tiny", "domain: "+c.domain, "epsilon: 8.2", "epsilon: "+c.epsilon)
		_, err := Run(t.Context(), spec, RunOptions{Out: out, Data: data, State: state}, nil)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("domain %s, ε %s: %v, want %q", c.domain, c.epsilon, err, c.want)
		}
	}
}

// inUse holds a site's state folder, as another run does, from when the images are drawn until the run says that it waits.
type inUse struct {
	watch.Quiet
	t     *testing.T
	state string
	lock  *os.File
}

func (o *inUse) Note(text string) {
	if strings.HasPrefix(text, "waiting until another process frees the ledger") {
		must(o.t, o.lock.Close())
	}
}

func (o *inUse) Stage(name string) {
	if name != "sample synthetic images" {
		return
	}
	f, err := os.Open(filepath.Join(o.state, "lock"))
	must(o.t, err)
	o.lock = f
	must(o.t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
}

// stopped ends a run when it draws its images.
type stopped struct {
	watch.Quiet
	end context.CancelFunc
}

func (o *stopped) Stage(name string) {
	if name == "sample synthetic images" {
		o.end()
	}
}

// A run goes on where its base and its images lie elsewhere than it began, but not with others.
func TestAMovedRunGoesOn(t *testing.T) {
	t.Parallel()
	state, out := t.TempDir(), filepath.Join(t.TempDir(), "run")
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	attempt := func(ctx context.Context, seed uint64, change string, obs watch.Observer) error {
		data := t.TempDir()
		must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, seed)))
		spec := tinySpec(t, "nominal_size: 60", "nominal_size: 60, folder: "+data, "batch: 16", everyone)
		if change != "" {
			spec.Base = change
		}
		_, err := Run(ctx, spec, RunOptions{Out: out, State: state}, obs)
		return err
	}
	other := tinyBase(t, true)
	weights, err := os.ReadFile(filepath.Join(other, denoiser.WeightsFile))
	must(t, err)
	weights[len(weights)-4] ^= 1
	must(t, os.WriteFile(filepath.Join(other, denoiser.WeightsFile), weights, 0o600))
	ctx, end := context.WithCancel(t.Context())
	if err := attempt(ctx, 2, "", &stopped{end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	for _, c := range []struct {
		seed       uint64
		base, want string
	}{
		{2, other, "is not what it was when this run began"},
		{3, "", ""}, // only sampling is left, which reads no image
	} {
		if err := attempt(t.Context(), c.seed, c.base, nil); c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("images %d, base %q: %v, want %q", c.seed, c.base, err, c.want)
		}
	}
}

// TestOverlookedScheduler: a run of the first release on a base whose scheduler it did not see is told
// so, and not that the base has changed.
func TestOverlookedScheduler(t *testing.T) {
	base := &pretrained.Base{Hash: "one", Source: "unet", Traits: pretrained.Traits{}.WithoutScheduler()}
	r := &runplan.Plan{Run: phase.Run{Base: base}}
	id := &rundir.Identity{Base: runplan.BaseDigest(base)}
	must(t, checkSameBase(r, id))
	base.Traits.Prediction = diffusion.Velocity
	if err := checkSameBase(r, id); err == nil || !strings.Contains(err.Error(), "this run overlooked the scheduler of base unet") {
		t.Error(err)
	}
	base.Hash = "another"
	if err := checkSameBase(r, id); err == nil || !strings.Contains(err.Error(), "is not what it was when this run began") {
		t.Error(err)
	}
}

// The next run may begin its private steps while this one draws its images. This one then waits
// for the ledger, to record its files.
func TestTheNextRunHasTheStateFolder(t *testing.T) {
	t.Parallel()
	state, data := t.TempDir(), t.TempDir()
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: data, State: state}
	next := &inUse{t: t, state: state}
	if _, err = Run(t.Context(), tinySpec(t), opts, next); err != nil {
		t.Error(err)
	}
	if next.lock.Close() == nil {
		t.Error("the run has ended without the ledger")
	}
}

// Held-out images of another size were noticed after all training.
func TestHeldOutImagesOfAnotherSize(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	other, err := dataset.NewMemory(1, 8, 10, []string{"a", "b", "c"}, make([]uint8, 3*80), []uint16{0, 1, 2})
	must(t, err)
	must(t, dataset.WriteIdx(data, dataset.Test, other))
	spec, seed := tinySpec(t, "kind: idx", "kind: idx, public: true", "domain: tiny, ", ""), uint64(1)
	_, err = Run(t.Context(), spec, RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: data, TestSeed: &seed}, nil)
	if want := "the held-out images are 1 channel of 8x10"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

// A data set of which a step's sample might not fit into what workers are sent is refused
// before its domain's budget is reserved. Such a run ended at some step, which depended on the
// size of the sample, after all that it had spent.
func TestFarMoreImagesThanDeclared(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 100, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	for images, want := range map[int]string{256: "", 257: "there are far more images than data.nominal_size declares"} {
		data := t.TempDir()
		must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, images, 2)))
		spec := tinySpec(t, "count: 2", "count: 1")
		_, err := Run(t.Context(), spec, RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: data, State: state}, nil)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "257")) {
			t.Errorf("%d images: %v, want %q", images, err, want)
		}
	}
	events, err := statedir.ReadLedger(state)
	must(t, err)
	m, err := ledger.Replay(events)
	must(t, err)
	if runs := m.View().Runs; len(runs) != 1 {
		t.Errorf("the ledger has %d runs, want that of 256 images", len(runs))
	}
}
