package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/statedir"
)

func lookUp(t *testing.T, o RunOptions, q statedir.Query) *statedir.Person {
	t.Helper()
	events, err := statedir.ReadLedger(o.State)
	must(t, err)
	q.Domain = "tiny"
	p, err := statedir.LookUp(events, o.State, q)
	must(t, err)
	return p
}

func withdraw(t *testing.T, o RunOptions, q statedir.Query) error {
	t.Helper()
	return lookUp(t, o, q).Withdraw(persons.Consent{Unread: true}, func(w tags.Withdrawal) error {
		return statedir.Withdraw(t.Context(), o.State, w)
	})
}

func TestAPatientAsksAndWithdraws(t *testing.T) {
	t.Parallel()
	spec, o, write := patients(t)
	byID := func(ids ...string) statedir.Query { return statedir.Query{IDs: ids} }
	byImages := func(path string) statedir.Query { return statedir.Query{Images: []string{filepath.Join(o.Data, path)}} }

	// A run reads what it would of a folder without the patient.
	must(t, withdraw(t, o, byID("P-10")))
	ctx, end := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopAt{step: 1, end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	must(t, os.RemoveAll(filepath.Join(o.Data, "a/p10")))
	id, _ := rundir.ReadIdentity(o.Out)
	if without, err := (rundata.Source{Spec: spec, Folder: o.Data}).Open(); err != nil || !without.Match(&id) {
		t.Fatalf("the run began with other images: %v", err)
	}
	write("a/p10", "returned", 5)

	// A stopped run goes on without a patient whose files are there, and without one whose files are erased.
	if err := withdraw(t, o, byImages("b")); err == nil || !strings.Contains(err.Error(), "several units") {
		t.Errorf("a whole class: %v", err)
	}
	must(t, withdraw(t, o, byImages("b/p11"))) // who has everybody's test card
	must(t, os.RemoveAll(filepath.Join(o.Data, "c/p12")))
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "dploda domain withdraw") {
		t.Fatalf("without a patient who has not withdrawn: %v", err)
	}
	must(t, withdraw(t, o, byID("p12")))
	p := preparedRun(t, spec, tinyImages(t, 3, 2))
	p.opts, p.exec, p.identity = o, newExecutor(spec, o), &id
	p.source = newSource(spec, o, p.exec)
	must(t, p.identify(t.Context(), true))
	if images, units := p.data.Train.Images.Len(), p.data.Train.Units.Len(); images != 18 || units != 9 {
		t.Errorf("it reads %d images of %d patients", images, units)
	}
	job, err := jobOf(p)
	must(t, err)
	_, err = new(tasks.Provider).New(job) // a worker of its own process, which knows of no withdrawal
	must(t, err)
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)

	spent := *report.EpsilonSpent
	for _, q := range []statedir.Query{byID("p13"), byImages("a/p13/scan.pgm"), byID("p12")} {
		got := lookUp(t, o, q)
		if len(got.Runs) != 1 || *got.EpsilonSpent < spent || *got.EpsilonSpent > spec.Privacy.Epsilon || got.Budget == nil || got.Withdrawn != (len(q.IDs) > 0 && q.IDs[0] == "p12") {
			t.Errorf("%v, of a run that spent ε %g:\n%s", q, spent, got.Text())
		}
	}
	if got := lookUp(t, o, byID("p13", "p14")); *got.EpsilonSpent < 1.5*spent || got.Budget != nil {
		t.Errorf("a person of two units:\n%s", got.Text())
	}
	if got := lookUp(t, o, byID("p10")); len(got.Runs) != 0 || !got.Withdrawn {
		t.Errorf("a person who withdrew before the run:\n%s", got.Text())
	}
}
