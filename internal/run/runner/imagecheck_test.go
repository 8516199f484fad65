package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/statedir"
)

// verifier keeps what a run demands of its workers.
type verifier struct {
	crew.Replica
	challenge []byte
	admit     crew.Admit
}

func (v *verifier) RequireProof(challenge []byte, admit crew.Admit) {
	v.challenge, v.admit = challenge, admit
}

// job returns what a worker with a digest is sent, or nil.
func (v *verifier) job(digest [32]byte) []byte {
	job, _ := v.admit(func(d [32]byte) bool { return d == digest })
	return job
}

func TestTheProofCoversTheTestImages(t *testing.T) {
	t.Parallel()
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 8, domain: tiny}", "held_out: 0.4", "test_images: true")
	r, test, v := preparedRun(t, spec, barred(t, 300, 1)), barred(t, 30, 2), new(verifier)
	r.opts = onPrivate(t, r.data.Train.Images)
	must(t, dataset.WriteIdx(r.opts.Data, dataset.Test, test))
	var err error
	r.data, err = rundata.Source{Spec: spec, Folder: r.opts.Data}.Open()
	must(t, err)
	job, err := newJob(r, spec)
	must(t, err)
	must(t, (&replicated{replica: v}).requireProof(r, job))
	var c crew.Challenge
	must(t, json.Unmarshal(v.challenge, &c))
	for n, want := range map[int]bool{30: true, 29: false} {
		must(t, dataset.WriteIdx(r.opts.Data, dataset.Test, first(test, n)))
		workers, err := new(tasks.Provider).Digest(v.challenge, false)
		must(t, err)
		coordinators, err := rundata.ImageCheck{Spec: spec, Folder: r.opts.Data}.Digest(c.Key)
		must(t, err)
		if (v.job(workers) != nil) != want || workers != coordinators {
			t.Errorf("with %d of 30 test images, acceptance should be %v", n, want)
		}
	}
}

// smallFolder writes 12 private images of two classes below a new data folder's train/.
func smallFolder(t *testing.T) (_ *config.RunSpec, dir string) {
	dir = t.TempDir()
	for i := range 12 {
		writeSmallImage(t, filepath.Join(dir, "train", []string{"a", "b"}[i%2]), i)
	}
	spec, err := config.ParseRun("small", []byte(`
data: {kind: folder, class_names: [a, b], nominal_size: 12, transform: {resize: [8, 8]}, skip_checks: [noise]}
privacy: {epsilon: 1, domain: small}
direct: {image: [1, 8, 8]}
finetune: {batch: 12, steps: 1}
workers: {count: 1}`), nil)
	must(t, err)
	return spec, dir
}

func writeSmallImage(t *testing.T, dir string, i int) {
	must(t, os.MkdirAll(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint("Smith", i, ".pgm")), fmt.Appendf(nil, "P2 2 2 255 0 255 90 %d\n", 9*i), 0o600))
}

func TestImageCheckRefusesConflictsOnlyInNewRuns(t *testing.T) {
	t.Parallel()
	spec, dir := smallFolder(t)
	writeSmallImage(t, filepath.Join(dir, "a"), 12)
	_, err := rundata.ImageCheck{Spec: spec, Folder: dir}.Digest([32]byte{})
	if err == nil || !strings.Contains(inputs.ForOwner(err), "Smith12") {
		t.Errorf("a new run with an image that train/ hides: %v", err)
	}
	_, err = rundata.ImageCheck{Spec: spec, Folder: dir, Begun: true}.Digest([32]byte{})
	must(t, err)
}

func TestOnlyTheOwnerLearnsWhichImagesAnotherLedgerHas(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	spec, dir := smallFolder(t)
	_, err := statedir.RegisterDomain("", statedir.DomainSpec{Name: "small", Epsilon: 2, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	_, err = Run(t.Context(), spec, RunOptions{Out: t.TempDir(), Data: dir}, nil)
	must(t, err)
	_, err = Run(t.Context(), spec, RunOptions{Out: t.TempDir(), Data: dir, State: t.TempDir()}, nil)
	var refusal *owner.Error
	if !errors.Is(err, statedir.ErrSecondBudget) || !errors.As(err, &refusal) {
		t.Fatal(err)
	}
	if !strings.Contains(refusal.Detail, "Smith0.pgm") || strings.Contains(refusal.Public+refusal.Summary, "Smith") {
		t.Errorf("%+v", *refusal)
	}

	for i := 12; i < 26; i++ {
		writeSmallImage(t, filepath.Join(dir, "train", "a"), i)
	}
	_, err = Run(t.Context(), spec, RunOptions{Out: t.TempDir(), Data: dir, State: t.TempDir()}, nil)
	if !errors.As(err, &refusal) || refusal.Summary != refusal.Public+"\nfor the owner's eyes only: one of them is Smith0.pgm" {
		t.Errorf("with a minority of shared images: %+v", *refusal)
	}
}
