package runner

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/statedir"
)

// storedIdentity returns the identity of a run that has begun, and nil for a new one.
func storedIdentity(s *session) (*rundir.Identity, error) {
	id := new(rundir.Identity)
	err := s.folder.ReadJSON(rundir.IdentityFile, id)
	if errors.Is(err, fs.ErrNotExist) && s.Spec.Sites != nil {
		err = recallIdentity(s, id)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return id, err
}

// followIdentity gives the plan the mechanisms that the run was admitted with, and refuses a base that differs from the
// one that the run began with.
func followIdentity(s *session, id *rundir.Identity) error {
	if !id.Headroom {
		s.DropHeadroom()
	}
	s.SelectByFirstImage = !id.UnitCoins
	return checkSameBase(s.Plan, id)
}

// draftIdentity returns a new run's identity without its id, and without device types unless the config names some.
func draftIdentity(resolved *runplan.Plan, data *rundata.Data) *rundir.Identity {
	key := make([]byte, 32)
	rand.Read(key)
	id := data.Describe(key)
	id.Base = runplan.BaseDigest(resolved.Base) + resolved.EncoderHash()
	id.EncoderSettings = resolved.Encoder.Settings()
	id.Kinds = slices.Sorted(slices.Values(resolved.Spec.Workers.Kinds))
	id.Contributions = task.Version
	id.Headroom = true
	id.Checks = resolved.Spec.Data.EnforcedChecks()
	id.TestChecked = resolved.Spec.ScoresTestImages()
	id.PersonsChecked = resolved.Spec.Data.Protects == config.ProtectsPerson
	id.UnitCoins = resolved.Spec.Guide != nil || resolved.Spec.Direct.IsGuide()
	id.PostProcessOnWorkers = resolved.Spec.Sites == nil
	return id
}

// asBegun returns data without the images that were added since the run began, and without the people who have
// withdrawn. It returns nil if another of the run's images is gone or changed.
func asBegun(s *session, id *rundir.Identity, source rundata.Source, data *rundata.Data) (*rundata.Data, error) {
	begun := data.AsBegun(id)
	if begun != nil && !source.Reader.Begun { // readImages has left a new run's people out
		return begun, nil
	}
	if begun == nil && data.Whole != nil { // somebody has withdrawn between the run's identity and its admission
		begun = data.Whole.AsBegun(id)
	}
	if begun == nil && id.Inventory != nil {
		return s.withdrawn.Remaining(source, data.WithoutAdded(id), id.RunID)
	}
	if begun == nil {
		begun = asTagged(s, id, data)
	}
	if begun == nil {
		return nil, nil
	}
	return s.withdrawn.LeaveOut(source, begun, id.RunID)
}

// asTagged is rundata.Data.AsTagged with what the state folder keeps of the run's images; nil if it has nothing.
func asTagged(s *session, id *rundir.Identity, data *rundata.Data) *rundata.Data {
	run, known := s.exec.intake.recorded(id)
	state, err := s.opts.stateDir(s.Spec)
	if !known || err != nil {
		return nil
	}
	store, err := tags.Open(state, 1)
	if err != nil {
		return nil
	}
	record, err := store.Peek(run.Admit.Version)
	if err != nil {
		return nil
	}
	return data.AsTagged(id, store.Key(), record.Tags)
}

// withdrawnFrom returns the register of the run's ledger, if anybody has withdrawn there.
func withdrawnFrom(ctx context.Context, s *session) (rundata.Withdrawn, error) {
	if s.Spec.Data.Public {
		return rundata.Withdrawn{}, nil
	}
	if s.opts.Replica != nil {
		store := s.opts.Replica.Store()
		if store.Withdrawals() == 0 {
			return rundata.Withdrawn{}, nil
		}
		register, key, err := store.Register(ctx)
		return rundata.Withdrawn{Register: register, Store: key}, err
	}
	state, err := s.opts.stateDir(s.Spec)
	if err != nil {
		return rundata.Withdrawn{}, err
	}
	paths, err := tags.Withdrawals(state)
	if paths == nil || err != nil {
		return rundata.Withdrawn{}, err
	}
	known, err := statedir.ReadOwnRegister(state)
	if err != nil {
		return rundata.Withdrawn{}, err
	}
	return rundata.Withdrawn{Register: known.Register, Store: known.Store}, nil
}

// workersKey returns the key of the job's fingerprints. It changes when the run loses a unit, so that no worker
// recalls the images that it held before.
func (p *prepared) workersKey() []byte {
	id := p.identity
	if p.withdrawn.Nobody() || p.data.Match(id) {
		return id.DataKey
	}
	key := sha256.Sum256(slices.Concat(id.DataKey, p.data.Train.Fingerprint(id.DataKey), p.data.Scored.Fingerprint(id.DataKey)))
	return key[:]
}

func storeIdentity(folder *rundir.Folder, id *rundir.Identity) error {
	content, err := json.Marshal(id)
	if err != nil {
		return err
	}
	return folder.WriteFile(rundir.IdentityFile, content)
}

func errOtherImages(id *rundir.Identity, source rundata.Source, beginAnew string) error {
	what := "the images, or their units,"
	if source.Spec.Data.Annotations != nil {
		what = "the images, their masks or boxes, or their units,"
	}
	return fmt.Errorf("%s are not those that this run began with; %s. %s",
		what, remedyForOtherImages(id, source, beginAnew), stored.MisreadRemedy)
}

// checkSameBase refuses another base or encoder than the run began with.
func checkSameBase(resolved *runplan.Plan, id *rundir.Identity) error {
	if err := resolved.CheckEncoder(id); err != nil {
		return err
	}
	then, began := *resolved.Base, strings.TrimSuffix(id.Base, resolved.EncoderHash())
	if began == "" || began == runplan.BaseDigest(&then) {
		return nil
	}
	if then.Knowledge = ""; began == runplan.BaseDigest(&then) {
		return nil // the base has only gained an encoder or public images, which the run does not use
	}
	if then.Traits = then.Traits.WithoutScheduler(); began == runplan.BaseDigest(&then) {
		return fmt.Errorf("this run overlooked the scheduler of base %s, and trained it as another type of network than "+
			"it is: begin a new run with another --out, and give back what this one reserved with 'dploda ledger close %s'",
			then.Source, ledger.RunID(id.RunID))
	}
	return fmt.Errorf("base %s is not what it was when this run began; restore it, or begin a new run with another --out",
		then.Source)
}

// updateVersion tells the user, once, that task.Version has changed since the run began, and records the new version.
func updateVersion(s *session, id *rundir.Identity) error {
	const sinceAbsent = 2 // the task.Version since which dpsgd.AbsentShare counts
	if dpsgd.AbsentShare(s.Spec.Finetune) > 0 && id.Contributions < sinceAbsent {
		return errors.New("this run adapts its clipping norm and was begun by another version of dploda, which counts " +
			"clipped gradients in another way: go on with that version, or begin a new run with another --out")
	}
	if id.Contributions == task.Version {
		return nil
	}
	s.obs.Note(fmt.Sprintf("this run goes on with version %d of an example's contribution, after version %d: "+
		"its privacy is the same, its bits are of both", task.Version, id.Contributions))
	id.Contributions = task.Version
	return storeIdentity(s.folder, id)
}

// testRunID derives a run's id from the test seed, so that everything which depends on the id is reproducible.
func testRunID(testSeed uint64) (id [16]byte) {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64([]byte("test run "), testSeed))
	copy(id[:], sum[:])
	return id
}

// drawID returns the id from which the synthetic images' random draws follow. It is the run's id or, in test mode, an
// id that depends only on the seed.
func (p *prepared) drawID() [16]byte {
	if p.testMode {
		return testRunID(*p.opts.TestSeed)
	}
	return p.identity.RunID
}
