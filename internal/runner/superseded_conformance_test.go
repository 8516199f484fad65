package runner

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/method/superseded/mixture5"
	"github.com/dploda/dploda/internal/method/superseded/prototypes"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// The conformance tests walk the registry. This adds what superseded methods need of them.
func init() {
	exampleBase = func(t *testing.T) string { // with an invertible encoder and public images
		spec, _ := distilling(t)
		return spec.Base
	}
	with := func(m mode, suffix string, instance func(*phase.Run, phase.Method, int) error) mode {
		m.name, m.instance = m.name+" "+suffix, instance
		return m
	}
	ownModes["mixture"] = []mode{with(posed, "in format 5", func(r *phase.Run, _ phase.Method, steps int) error { return mixture5.AuditedOnPixels(r, steps) })}
	ownModes["guide"] = append(ownModes["guide"], with(posed, "in format 5", func(r *phase.Run, guide phase.Method, steps int) error {
		err := guide.Audit(r, steps)
		r.Spec.Guide.Format, r.Phases = config.TokenFormat, nil
		return errors.Join(err, r.Add(guide))
	}))
	for _, m := range modes {
		ownModes["finetune"] = append(ownModes["finetune"], with(m, "with prototypes", func(r *phase.Run, finetune phase.Method, steps int) error {
			base := r.Base
			err := finetune.Audit(r, steps)
			r.Base, r.Phases = base, nil
			return errors.Join(err, prototypes.Method.Audit(r, steps), r.Add(finetune))
		}))
	}
	furtherPins = map[string]string{
		"finetune": `latents with prototypes, version 4: c1d781cbc848e492
poses with prototypes, version 4: 78d15b1de93d1d3e
rotations with prototypes, version 4: 6cd6dd6998eb7629
`,
		"guide": `poses in format 5, version 4: 34714a8f2413dfdb
guide-components, version 4: 8964219dcf4a8774
guide-tokens, version 4: f287a6eb09cca92a
guide-encoder, version 4: 60582da35c846089
`,
		"mixture": `poses in format 5, version 4: bb6a7de72a6ca21c
joint-mixture, version 4: 4ae0f20bd7565ba9
joint-mixture-effects, version 4: ac77d56f4de8b8b6
`,
	}
}

// The ledger refuses a run that may hand out an image which another domain holds as private. On a
// cluster nothing else does.
func TestPhasesHandOutNoPrivateImage(t *testing.T) {
	t.Parallel()
	tried := 0
	eachExample(t, func(t *testing.T, spec *config.RunSpec, own phase.Info) {
		if own.Public == nil {
			return
		}
		tried++
		state := registered(t, 20, 1e-5)
		_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "other", Epsilon: 20, Delta: 1e-5, Unit: ledger.UnitImage.String(), Adjacency: config.AddRemove})
		must(t, err)
		admit := func(spec *config.RunSpec, images dataset.Dataset) error {
			resolved, err := runplan.Resolve(spec)
			must(t, err)
			r := &run{Plan: resolved, opts: RunOptions{State: state}, dev: choice.Current(), log: slog.New(slog.DiscardHandler), train: images, units: dataset.EachImage(images.Len())}
			r.folder, err = rundir.Open(t.TempDir(), spec.Hash(), nil)
			must(t, errors.Join(err, r.identify()))
			defer r.folder.Close()
			c, err := r.openCoordinator(t.Context(), nil)
			if err == nil {
				err = c.Close()
			}
			return err
		}
		must(t, admit(tinySpec(t, "domain: tiny", "domain: other", "batch: 16", everyone), first(own.Public, 1)))
		if err := admit(spec, barred(t, 300, 2)); err == nil || !strings.Contains(err.Error(), "other") {
			t.Errorf("admitted with the error %v", err)
		}
	})
	if tried == 0 {
		t.Error("no phase hands out public images: the test sees nothing")
	}
}

func TestEarlierGuidesResumeAfterAKillAtEveryStep(t *testing.T) {
	testtier.Need(t, "a run for each step")
	t.Parallel()
	spec, o := guided(t, 1, 5)
	earlierFormats(spec)
	spec.Sample.Images, spec.Evaluate.Classifiers, o.TestSeed = 30, nil, new(uint64(1))
	r, err := runplan.Resolve(spec)
	must(t, err)
	resumeAfterKills(t, spec, o, r.Mechanisms[1:2], false)
}
