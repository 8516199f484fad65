package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/worker"
)

// TestWorkersHoldTheCoordinatorsUnits: a worker in this process has the run's units.
// One that is a process reads the unit file itself, and refuses one that groups the
// same images otherwise: else a person could take part in two workers' shares as two
// units.
func TestWorkersHoldTheCoordinatorsUnits(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "batch: 16", "batch: 12", "nominal_size: 60", "nominal_size: 12, units: people.csv")
	if r.LedgerUnit().String() != ledger.UnitGroup.String() || tinyRun(t).LedgerUnit().String() != ledger.UnitImage.String() {
		t.Errorf("a run with a unit file protects the unit %s, one without %s", r.LedgerUnit().String(), tinyRun(t).LedgerUnit().String())
	}
	r.opts.Data = t.TempDir()
	if err := dataset.WriteIdx(r.opts.Data, dataset.Train, r.data.Train.Images); err != nil {
		t.Fatal(err)
	}
	write := func(person func(image int) int) {
		t.Helper()
		var b strings.Builder
		b.WriteString("image,unit\n")
		for i := range 60 {
			fmt.Fprintf(&b, "%d,Wildermuth %d\n", i, person(i))
		}
		if err := os.WriteFile(filepath.Join(r.opts.Data, "people.csv"), []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(func(i int) int { return i % 12 })
	var err error
	if r.data.Train.Units, err = inputs.Units(r.Spec.Data, r.opts.Data, r.data.Train.Images); err != nil {
		t.Fatal(err)
	}
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	for name, made := range map[string]func() (map[string]worker.Task, error){
		"a process":   func() (map[string]worker.Task, error) { return new(tasks.Provider).New(job) },
		"a goroutine": func() (map[string]worker.Task, error) { return tasksOf(r) },
	} {
		byPhase, err := made()
		if err != nil {
			t.Fatal(err)
		}
		if n, m := byPhase[phaseFinetune].(*dpsgd.Task).Units.Len(), byPhase[phaseMixture].(*task.Blocks).Units.Len(); n != 12 || m != 12 {
			t.Errorf("the tasks of a worker that is %s have %d and %d units", name, n, m)
		}
	}
	phases, _, err := stepsOf(r).newPhases(rundir.StageFit, phase.Coordinator{})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range phases {
		if p.Examples != 12 {
			t.Errorf("phase %s tosses %d coins", p.Mechanism.Phase, p.Examples)
		}
	}
	write(func(i int) int { return i / 5 })
	_, err = new(tasks.Provider).New(job)
	if want := "this worker's images or their units are not the coordinator's: every worker must read the same data, in files of the same names"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := os.Remove(filepath.Join(r.opts.Data, "people.csv")); err != nil {
		t.Fatal(err)
	}
	if _, err = new(tasks.Provider).New(job); err == nil || !strings.Contains(err.Error(), "there is no unit file") {
		t.Errorf("without its unit file a worker says %v", err)
	}
}

// TestARunThatCountedAPersonTwice does not go on: its units are not those of today. Its owner learns what to do.
func TestARunThatCountedAPersonTwice(t *testing.T) {
	r := tinyRun(t)
	var file strings.Builder
	file.WriteString("image,unit\n")
	for i := range 60 {
		fmt.Fprintf(&file, "%d,Wildermuth %d%s\n", i, i%12, []string{"", "\u200b"}[i/30])
	}
	path := filepath.Join(t.TempDir(), "people.csv")
	if err := os.WriteFile(path, []byte(file.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	if r.data.Train.Units, err = (dataset.Grouping{File: path}).Of(r.data.Train.Images); err != nil || r.data.Train.Units.Len() != 12 {
		t.Fatal(r.data.Train.Units, err)
	}
	r.identity = &rundir.Identity{DataKey: []byte("a key of this run"), RunID: [16]byte{0xab}}
	for _, began := range []struct {
		units *dataset.Units
		want  string
	}{
		{r.data.Train.Units, ""},
		{dataset.EachImage(60), "finish it with release 0.8.0"},
	} {
		print := dataset.Fingerprint(r.identity.DataKey, r.data.Train.Images, began.units)
		r.identity.Fingerprint = print[:]
		r.identity.Inventory = r.data.Describe(r.identity.DataKey).Inventory
		err := errOtherImages(r.identity, rundata.Source{Spec: r.Spec}, "begin anew")
		if goesOn := r.data.AsBegun(r.identity) != nil; goesOn != (began.want == "") || !strings.Contains(err.Error(), began.want) {
			t.Errorf("it goes on: %v, or is told %v; want %s", goesOn, err, began.want)
		}
	}
}
