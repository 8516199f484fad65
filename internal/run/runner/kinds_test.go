package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
)

// withWorkers is a cluster whose workers have a kind of device.
type withWorkers struct {
	crew.Replica
	kind string
}

// TestWhatARunIsComputedOn: what its config names or it began on where there are workers of several
// kinds, and else what there is.
func TestWhatARunIsComputedOn(t *testing.T) {
	const gpu, other = "cuda-sm90-bf16-v3-256", "cuda-sm80-f32-v3-64"
	own := choice.Current().Kind()
	for name, c := range map[string]struct {
		cluster      crew.Replica
		named, began []string // began: nil for a new run
		want, wrong  string
	}{
		"alone":                       {want: own},
		"alone, named":                {named: []string{own}, want: own},
		"alone, named long ago":       {named: []string{"cpu-f32-1"}, want: own},
		"alone, an earlier one named": {named: []string{"cpu-f32-2"}, want: own},
		"alone, bfloat16 named":       {named: []string{"cpu-bf16-1"}, want: own},
		"alone, begun earlier":        {began: []string{"cpu-f32-2"}, want: own},
		"alone, on from bfloat16":     {began: []string{"cpu-bf16-1"}, want: own},
		"alone, another one named":    {named: []string{gpu}, wrong: "choose another --device, or submit the run to a cluster"},
		"alone, on from a GPU":        {began: []string{gpu}, want: own},
		"alone, on from a named GPU":  {named: []string{gpu}, began: []string{gpu}, want: own},
		"cluster":                     {cluster: withWorkers{kind: gpu}, want: gpu},
		"cluster, named":              {cluster: withWorkers{kind: gpu}, named: []string{other}, want: other},
		"cluster, begun earlier":      {cluster: withWorkers{kind: gpu}, began: []string{"cpu-f32-2"}, want: own},
		"cluster, mixed":              {cluster: withWorkers{kind: gpu}, named: []string{gpu, own}, want: own + "+" + gpu},
		"cluster, goes on":            {cluster: withWorkers{kind: gpu}, began: []string{other}, want: other},
		"cluster, named anew":         {cluster: withWorkers{kind: gpu}, named: []string{gpu}, began: []string{other}, want: gpu},
		"cluster, mixed, unnamed":     {cluster: withWorkers{kind: gpu}, began: []string{own, gpu}, want: gpu},
		"cluster, of another world":   {cluster: withWorkers{kind: gpu}, named: []string{"tpu-9"}, wrong: `"tpu-9" is no `},
	} {
		t.Run(name, func(t *testing.T) {
			r := tinyRun(t)
			r.Spec.Workers.Kinds, r.opts.Replica = c.named, c.cluster
			for range c.named {
				r.Spec.Workers.Speeds = append(r.Spec.Workers.Speeds, 1)
			}
			r.exec = newExecutor(r.Spec, r.opts)
			id := draftIdentity(r.Plan, r.data)
			if cluster, ok := c.cluster.(withWorkers); ok && id.Kinds == nil {
				id.Kinds = []string{cluster.kind}
			}
			if c.began != nil {
				id.Kinds = c.began
				if err := r.folder.MarkDone(rundir.MarkAdmitted); err != nil {
					t.Fatal(err)
				}
			}
			_, kinds, err := chooseDevices(r.session, id)
			if c.wrong != "" {
				if err == nil || !strings.Contains(err.Error(), c.wrong) {
					t.Errorf("error %v, want %q", err, c.wrong)
				}
				return
			}
			if err != nil || ledger.Arithmetic(kinds) != c.want || (declaredSpeeds(r.Spec.Workers, kinds) != nil) != strings.Contains(c.want, "+") {
				t.Errorf("%s with speeds %v, %v; want %s", ledger.Arithmetic(kinds), declaredSpeeds(r.Spec.Workers, kinds), err, c.want)
			}
		})
	}
}

// renamed is this processor as another kind of device.
type renamed struct{ device.Device }

func (renamed) Kind() string { return "cpu-f32-999" }

// stopAt ends a run after some steps of the fine-tuning, and keeps what is said.
type stopAt struct {
	watch.Quiet
	step int
	end  context.CancelFunc
	said []string
}

func (o *stopAt) Progress(p watch.Progress) {
	if p.Stage == phaseFinetune && p.Done == o.step {
		o.end()
	}
}

func (o *stopAt) Note(text string) { o.said = append(o.said, text) }

// runUntil carries a tiny run on until a step of its fine-tuning, 0 to its end, and returns what
// is said.
func runUntil(t *testing.T, step int, opts RunOptions) []string {
	t.Helper()
	ctx, end := context.WithCancel(t.Context())
	defer end()
	o := &stopAt{step: step, end: end}
	if _, err := Run(ctx, tinySpec(t, "batch: 16", everyone), opts, o); err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return o.said
}

// TestARunGoesOnOnAnotherKind: it says so once, its statement says that the bits are of both, and
// the ledger verifies that. One run is stopped on the way, another one in its last step, whose
// Plan names the first kind: no later one names the second.
func TestARunGoesOnOnAnotherKind(t *testing.T) {
	state, data := t.TempDir(), t.TempDir()
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: 40, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	before := choice.Process()
	defer choice.Use(before)
	told := fmt.Sprintf("the run was computed on %s, and goes on on cpu-f32-999: its privacy is the same, its bits are of both", before.Kind())
	for _, stop := range []int{1, 3} {
		out := filepath.Join(t.TempDir(), "run")
		run := func(step int) []string {
			return runUntil(t, step, RunOptions{Out: out, Data: data, State: state})
		}
		choice.Use(before)
		run(stop)
		choice.Use(&choice.Device{Device: renamed{before.Device}})
		said := run(stop + 1)
		said = append(said, run(0)...)
		if n := len(slices.DeleteFunc(said, func(s string) bool { return s != told })); n != 1 {
			t.Errorf("stopped after %d steps: it was said %d times", stop, n)
		}
		verified, err := privacy.Verify(filepath.Join(out, "share", "privacy.json"), "")
		must(t, err)
		if !strings.Contains(verified.Text(), "kinds of device") {
			t.Errorf("the verification does not name them:\n%s", verified.Text())
		}
		text, err := os.ReadFile(filepath.Join(out, "share", "PRIVACY.md"))
		must(t, err)
		if want := "2 kinds of device could take part (" + before.Kind() + ", cpu-f32-999)"; !strings.Contains(string(text), want) {
			t.Errorf("stopped after %d steps: the statement lacks %q:\n%s", stop, want, text)
		}
	}
}

// TestARunKeepsItsKind where the machine offers it, and says nothing of that.
func TestARunKeepsItsKind(t *testing.T) {
	const old = "cpu-i16-1"
	if choice.For(old).Kind() != old {
		t.Skip("this processor has no int16 type")
	}
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir()}
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(opts.State, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	before := choice.Process()
	defer choice.Use(before)
	choice.Use(choice.For(old))
	runUntil(t, 1, opts)
	choice.Use(before)
	if said := strings.Join(runUntil(t, 0, opts), "\n"); strings.Contains(said, "goes on on") {
		t.Errorf("it says\n%s", said)
	}
	report, err := os.ReadFile(filepath.Join(opts.Out, "share", "report.json"))
	if err != nil || !strings.Contains(string(report), "device "+old) {
		t.Errorf("the report does not name %s: %v", old, err)
	}
}

// TestTheAdapterNamesItsKind if it is a processor's.
func TestTheAdapterNamesItsKind(t *testing.T) {
	r := tinyRun(t)
	for kind, want := range map[string]string{
		"cuda-sm90-bf16-v3-256": "", "cpu-f32-4": "cpu-f32-4", "cpu-bf16-1": "cpu-bf16-1",
	} {
		if r.kinds = []string{kind}; stepsOf(r).drawnOn() != want {
			t.Errorf("on %s it names %q, want %q", kind, stepsOf(r).drawnOn(), want)
		}
	}
}

// TestARunGoesOnWithOtherContributions than it was begun with, and says so once. No worker adds its
// own to those of another version.
func TestARunGoesOnWithOtherContributions(t *testing.T) {
	t.Parallel()
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir()}
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, tinyImages(t, 60, 2)))
	_, err := statedir.RegisterDomain(opts.State, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	runUntil(t, 1, opts)
	path := filepath.Join(opts.Out, rundir.IdentityFile)
	identity, err := os.ReadFile(path)
	must(t, err)
	earlier := strings.Replace(string(identity), fmt.Sprintf(`"contributions":%d`, task.Version), `"contributions":3`, 1)
	if earlier == string(identity) {
		t.Fatalf("the identity names no version: %s", identity)
	}
	must(t, os.WriteFile(path, []byte(earlier), 0o600))
	said := append(runUntil(t, 2, opts), runUntil(t, 0, opts)...)
	told := fmt.Sprintf("this run goes on with version %d of an example's contribution, after version 3", task.Version)
	if n := len(slices.DeleteFunc(said, func(s string) bool { return !strings.HasPrefix(s, told) })); n != 1 {
		t.Errorf("it was said %d times", n)
	}
	_, err = new(tasks.Provider).New([]byte(`{"contributions": 3}`))
	if want := fmt.Sprintf("computes version %d of an example's contribution, and the coordinator counts on version 3", task.Version); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a worker of another version: %v, want %q", err, want)
	}
}
