package runner

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/evaluate/features"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/stored/misread"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

var identityFile = filepath.Join("private", "identity.json")

// identityIn reads the identity in a run's folder, without locking that.
func identityIn(folder string) (id rundir.Identity, ok bool) {
	content, err := disk.ReadRegular(filepath.Join(folder, identityFile), config.MaxFile)
	ok = err == nil && json.Unmarshal(content, &id) == nil
	return id, ok
}

// identify fixes the run's identity, and with it the mechanisms that the run was admitted with.
func (r *run) identify() error {
	if err := r.loadIdentity(); err != nil {
		return err
	}
	r.followIdentity()
	return nil
}

// loadIdentity reads the run's identity or, until the run is admitted, makes it.
func (r *run) loadIdentity() error {
	err := r.folder.ReadJSON(identityFile, &r.identity)
	if errors.Is(err, os.ErrNotExist) {
		return r.newIdentity()
	}
	if err != nil {
		return err
	}
	if !r.sameImages() {
		what := "the images, or their units,"
		if r.Spec.Data.Annotations != nil {
			what = "the images, their masks or boxes, or their units,"
		}
		return fmt.Errorf("%s are not those that this run began with; %s. %s",
			what, r.remedyForOtherImages(), misread.Remedy)
	}
	return nil
}

// beganWith reports that the run began with these images and units.
func (r *run) beganWith(images dataset.Dataset, units *dataset.Units) bool {
	then := dataset.Fingerprint(r.identity.DataKey, images, units)
	return string(then[:]) == string(r.identity.Fingerprint)
}

// sameImages reports whether the run began with today's training and test images.
func (r *run) sameImages() bool {
	test := r.scored.digest(dataset.Fingerprint, r.identity.DataKey)
	return r.beganWith(r.train, r.units) && bytes.Equal(test, r.identity.TestFingerprint)
}

// sameBase holds the base against the one that the run began with.
func (r *run) sameBase() error {
	if err := r.sameEncoder(r.identity); err != nil {
		return err
	}
	began := strings.TrimSuffix(r.identity.Base, r.EncoderHash())
	if began == "" || began == runplan.BaseDigest(r.Base) {
		return nil
	}
	then := *r.Base
	if then.Knowledge = ""; began == runplan.BaseDigest(&then) {
		return nil // what was added since, the run does without
	}
	if then.Traits = then.Traits.WithoutScheduler(); began == runplan.BaseDigest(&then) {
		return fmt.Errorf("this run overlooked the scheduler of base %s, and trained it as another type of network than it is: begin a new run with another --out, and give back what this one reserved with 'dploda ledger close %s'", r.Base.Source, ledger.RunID(r.identity.RunID))
	}
	return fmt.Errorf("base %s is not what it was when this run began; restore it, or begin a new run with another --out", r.Base.Source)
}

func (r *run) newIdentity() error {
	agree := func(_ string, make func() ([]byte, error)) ([]byte, error) { return make() }
	if r.opts.Replica != nil {
		agree = r.opts.Replica.Agree
	}
	content, err := agree(filepath.ToSlash(identityFile), r.makeIdentity)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, &r.identity); err != nil {
		return err
	}
	if !r.sameImages() {
		return errors.New("the images here, or their units, are not those of the other coordinators: every node must read the same data")
	}
	if r.opts.Replica == nil {
		return nil // keepIdentity will write it
	}
	return r.folder.WriteFile(identityFile, content)
}

// keepIdentity makes the folder that of the run which the ledger is about to know. A run
// that is refused before leaves it free for a mended config.
func (r *run) keepIdentity() error {
	content, err := json.Marshal(r.identity)
	if err != nil {
		return err
	}
	return r.folder.WriteFile(identityFile, content)
}

func (r *run) makeIdentity() ([]byte, error) {
	if r.opts.Replica != nil {
		// A run of which no identity is agreed on and that the ledger knows was begun
		// elsewhere, on images that nothing here could be held against.
		id := ledger.RunID(r.opts.Replica.RunID())
		if _, known := r.opts.Replica.Store().View().Run(id); known {
			return nil, fmt.Errorf("run %s was begun before this cluster, and its folder was not carried into it (--from-run), so that its images and units cannot be told: begin a new run, and give back what this one reserved with 'dploda ledger close %[1]s'", id)
		}
	}
	kinds, err := r.chooseKinds()
	if err != nil {
		return nil, err
	}
	id := rundir.Identity{DataKey: make([]byte, 32), Base: runplan.BaseDigest(r.Base) + r.EncoderHash(), Kinds: kinds, Contributions: task.Version, Headroom: true}
	id.UnitCoins = r.Spec.Guide != nil || r.Spec.Direct.IsGuide()
	id.EncoderSettings = r.Encoder.Settings()
	rand.Read(id.DataKey)
	rand.Read(id.RunID[:])
	if r.opts.TestSeed != nil {
		id.RunID = testRunID(*r.opts.TestSeed) // the ledger is a throw-away one
	}
	if r.opts.Replica != nil {
		id.RunID = r.opts.Replica.RunID()
	}
	if r.Spec.Sites != nil {
		if id.RunID, err = r.jointID(); err != nil {
			return nil, err
		}
	}
	print := dataset.Fingerprint(id.DataKey, r.train, r.units)
	id.Fingerprint, id.TestFingerprint = print[:], r.scored.digest(dataset.Fingerprint, id.DataKey)
	return json.Marshal(id)
}

// testRunID makes everything that depends on a run's id a function of the seed.
func testRunID(testSeed uint64) (id [16]byte) {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64([]byte("test run "), testSeed))
	copy(id[:], sum[:])
	return id
}

// drawID is the id that the draws of samples depend on: the run's own or, in test
// mode, the same for every run with the seed, whatever the ledger calls it.
func (r *run) drawID() [16]byte {
	if r.opts.TestSeed != nil {
		return testRunID(*r.opts.TestSeed)
	}
	return r.identity.RunID
}

// placed is the config as the run folder keeps it: 'dploda sample' and 'export' find base and encoder by it,
// wherever they are called.
func placed(spec *config.RunSpec, opts RunOptions) *config.RunSpec {
	base := cmp.Or(opts.Base, spec.Base)
	if opts.Replica != nil {
		return spec
	}
	kept := *spec
	if path, err := disk.Abs(base); err == nil && !pretrained.IsBuiltin(base) {
		kept.Base = path
	}
	if path, err := disk.Abs(runplan.EncoderFolder(spec)); err == nil && !hub.IsRef(spec.Encoder()) {
		kept.NameEncoder(path)
	}
	return &kept
}

// sameInputs refuses to show a complete run's report for another base, other images or other
// features than its own, which the config does not tell apart: they may lie elsewhere by now. The
// images are opened only if the config names another place than it did.
func (r *run) sameInputs(report *results.Report) error {
	content, err := r.folder.Config()
	if err != nil {
		return err
	}
	then, err := config.ParseRun(r.folder.Path("config.yaml"), content, nil)
	if err != nil {
		return err
	}
	other := func(how string) error {
		return fmt.Errorf("%s holds a complete run %s (%s); choose another folder with --out", r.folder.Path(), how, r.folder.Path("config.yaml"))
	}
	if report.BaseHash != r.Base.Hash {
		return other("on another base")
	}
	if err := r.sameEncoderAsFinished(); err != nil {
		return err
	}
	if now := r.Spec.Evaluate.Features; now != then.Evaluate.Features {
		f, err := features.Load(disk.Find(now, r.Spec.Data.Beside), r.Base)
		if err != nil {
			return err
		}
		if (f == nil) != (report.Frechet == nil) || f != nil && f.Hash != report.Frechet.FeaturesHash {
			return other("judged by other features")
		}
	}
	if then.Data.Folder == r.Spec.Data.Folder && then.Data.Units == r.Spec.Data.Units {
		return nil
	}
	if !disk.Exists(r.folder.Path(identityFile)) { // a copy without private/
		return other("whose images lay elsewhere")
	}
	if err := r.openImages(); err != nil {
		return err
	}
	return r.identify()
}
