package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/disk"
)

// prepared is a run whose images, if it needs them, are open and checked, and whose identity is fixed.
type prepared struct {
	*session
	source   rundata.Source
	data     *rundata.Data     // nil in a run that goes on without its images
	test     dataset.Dataset   // nil unless the images are declared public
	features *features.Network // nil without evaluate.features
	roster   *ledger.Roster    // nil in a run of one site
	identity *rundir.Identity
	dev      device.Device // of this process
	kinds    []string      // the device types of the steps to come
}

// prepareStage opens the images and makes every check that costs no ε. It stores nothing that a later
// call needs, so every call of Run goes through it.
func prepareStage(ctx context.Context, s *session) (*prepared, error) {
	roster, err := approvedRoster(s.Plan)
	if err := cmp.Or(checkStart(s), err); err != nil {
		return nil, err
	}
	network, err := features.Load(disk.Find(s.Spec.Evaluate.Features, s.Spec.Data.Beside), s.Base)
	if err != nil {
		return nil, err
	}
	p := &prepared{session: s, source: newSource(s.Spec, s.opts, s.exec), features: network, roster: roster}
	if p.identity, err = storedIdentity(s); err != nil {
		return nil, err
	}
	needed := needsImages(s, p.identity)
	if err := p.identify(ctx, needed); err != nil {
		return nil, err
	}
	if err := followIdentity(s, p.identity); err != nil {
		return nil, err
	}
	if err := s.folder.Reconfigure(s.exec.storedConfig.Resolved()); err != nil {
		return nil, err
	}
	if p.dev, p.kinds, err = chooseDevices(s, p.identity); err != nil {
		return nil, err
	}
	if needed && !s.folder.Done(rundir.StageFit) {
		if err := checkBeforeSpending(ctx, p); err != nil {
			return nil, err
		}
	}
	return p, ctx.Err()
}

// identify opens the images that the run needs, and creates the run's identity if it has none.
func (p *prepared) identify(ctx context.Context, needed bool) (err error) {
	if !needed {
		p.obs.Note("the run's private steps are over, so it reads no image")
		if p.identity == nil { // for example on a coordinator that joined after the private steps
			p.identity, err = p.exec.intake.newIdentity(p.session, nil)
		}
		return err
	}
	if p.withdrawn, err = withdrawnFrom(ctx, p.session); err != nil {
		return err
	}
	if err := p.openImages(); err != nil {
		return adviseClosing(err, p.session, p.identity)
	}
	return nil
}

// openImages reads the data folder, and leaves out the images that are withdrawn, or were added since the run began.
func (p *prepared) openImages() error {
	p.obs.Stage("read the images")
	data, test, err := readImages(p.session, p.source)
	if err != nil {
		return err
	}
	if p.identity == nil {
		if p.identity, err = p.exec.intake.newIdentity(p.session, data); err != nil {
			return err
		}
	}
	p.test = test
	if p.data, err = asBegun(p.session, p.identity, p.source, data); p.data == nil {
		return cmp.Or(err, data.Unusable, errOtherImages(p.identity, p.source, p.exec.beginAnew))
	}
	if n := len(p.data.Train.Added()) + len(p.data.Scored.Added()); n > 0 {
		p.opts.tellOwner([]string{fmt.Sprintf("the run leaves out %s, withdrawn or added since it began",
			terminal.Count(n, "image"))})
	}
	return nil
}

func (p *prepared) runID() ledger.RunID { return ledger.RunID(p.identity.RunID) }

// publicImages are the real images of a run whose config declares them public, so that the report may
// compare with them exactly. All fields are zero in a private run.
type publicImages struct {
	train, test dataset.Dataset
	source      rundata.Source
	features    *features.Network // nil without evaluate.features
}

func (p *prepared) public() publicImages {
	if !p.Spec.Data.Public {
		return publicImages{}
	}
	return publicImages{p.data.Train.Images, p.test, p.source, p.features}
}

// allImages returns every set that the run reads.
func (p *prepared) allImages() []dataset.Dataset { return withTest(p.data, p.test) }

// withTest returns a run's sets of images and the public test images. These are scored without noise, so they too must
// be checked against the images that the ledger knows as private.
func withTest(data *rundata.Data, test dataset.Dataset) []dataset.Dataset {
	if test == nil || data.Scored != nil {
		return data.Sets()
	}
	return append(data.Sets(), test)
}

// checkStart refuses to spend the budget if the sampling would then end at once (--finish) or fill the disk.
func checkStart(s *session) error {
	if s.opts.Finish != nil && s.opts.Finish() && !s.folder.Done(rundir.StageFit) {
		if err := checkClosed(s); err != nil {
			return err
		}
	}
	if s.Generative == nil || s.folder.Done(rundir.MarkAdmitted) {
		return nil
	}
	if err := checkDisk(s.Plan, s.folder, s.exec.imageCopies, 0); err != nil {
		return fmt.Errorf("%w, or lower sample.images", err)
	}
	return nil
}

// checkClosed refuses --finish for a run that may still take private steps, and names the command that closes the run.
func checkClosed(s *session) error {
	id, _ := rundir.ReadIdentity(s.opts.Out)
	run, known := s.exec.intake.recorded(&id)
	if run.Closed {
		return nil
	}
	remedy := "leave --finish out"
	if known && s.Spec.Sites == nil {
		remedy += fmt.Sprintf(", or first end its private steps for good with %s", closeCommand(run))
	}
	return fmt.Errorf("the run in %s has not begun to sample: %s", s.folder.Path(), remedy)
}

// checkBeforeSpending tries out all that could fail after a private step.
func checkBeforeSpending(ctx context.Context, p *prepared) error {
	if err := tryFeatures(ctx, p); err != nil {
		return err
	}
	for _, caution := range forecast.Cautions(p.Plan) {
		p.obs.Note(caution)
	}
	if err := updateVersion(p.session, p.identity); err != nil {
		return err
	}
	if err := checkCapacity(p.Plan, p.opts, p.source, p.data); err != nil {
		return inputs.NameOverlap(err, p.allImages()...)
	}
	if p.Network == nil {
		return nil
	}
	p.obs.Stage("self-test: a few training steps on dummy data (this costs no ε)")
	if err := probe(ctx, p.Plan, p.dev, p.exec.probeThreads); err != nil {
		return err
	}
	return checkBase(ctx, p)
}

// chooseDevices returns the device of this process, and the device types of the steps to come. The
// process takes the run's own type where it can.
func chooseDevices(s *session, id *rundir.Identity) (device.Device, []string, error) {
	dev, home := device.Device(choice.Current()), homeKinds(s.Spec, id)
	if len(home) == 1 && choice.For(home[0]).Kind() != dev.Kind() {
		dev = choice.Resume(home[0], s.obs)
		s.log.Info("the run keeps its device type", "kind", dev.Kind())
	}
	for _, kind := range s.Spec.Workers.Kinds {
		if _, err := choice.Lanes(kind); err != nil && !s.folder.Done(rundir.StageFit) {
			return nil, nil, fmt.Errorf("workers.kinds: %w", err)
		}
	}
	kinds, err := s.exec.intake.kinds(s, home, dev.Kind())
	return dev, kinds, err
}

// homeKinds returns the device types that a run belongs on: those in workers.kinds, or else the type that it began on.
// The result is empty if the identity records no type.
func homeKinds(spec *config.RunSpec, id *rundir.Identity) []string {
	if named := spec.Workers.Kinds; len(named) > 0 {
		return slices.Sorted(slices.Values(named))
	}
	// Mixing device types needs their speeds, which only a config can give, so use a single type. The list is sorted, and a GPU's type sorts
	// last.
	return id.Kinds[max(0, len(id.Kinds)-1):]
}
