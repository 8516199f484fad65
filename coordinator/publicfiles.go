package coordinator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// publicSum is a step's sum over images that are declared public. Unlike a noise.ExactSum, it may be stored as it is.
// Only a Public makes one.
type publicSum stepSum

// sumSection holds int32s, little-endian. Noised sums have another name.
const sumSection = "public sum"

func (s publicSum) sections() []checkpoint.Section { return stepSum(s).sections(sumSection) }

func readPublicSum(sections []checkpoint.Section) (publicSum, error) {
	s, err := readStepSum(sections, sumSection)
	if err == nil && len(sections) != 2 {
		err = errNotASum
	}
	return publicSum(s), err
}

// stepLabel names the sum of a step, and the checkpoint before it.
func stepLabel(step int) string { return fmt.Sprintf("step-%010d", step) }

// PublicPosition says where in a pre-training a checkpoint was made.
type PublicPosition struct {
	Job   string `json:"job"`
	Phase string `json:"phase"`
	Steps int    `json:"steps"` // that were taken
	State string `json:"state"` // SHA-256 of the learner's section
}

// checkpoint makes the learner's state durable on a majority of replicas and its
// name part of the log.
func (p *publicPhase) checkpoint(e core.Checkpoint) ([]core.Event, error) {
	if e.At.Commits != p.Applied {
		return nil, errors.New("the learner is not where the training is")
	}
	learner, err := p.o.Learner.MarshalState()
	if err != nil {
		return nil, err
	}
	position, err := json.Marshal(PublicPosition{Job: p.o.Job.String(), Phase: p.o.Phase, Steps: p.Applied, State: p.State.String()})
	if err != nil {
		return nil, err
	}
	ref, err := p.files.replicas.Publish(p.Tenure, p.term, p.files.checkpointsPath, stepLabel(p.Applied),
		[]checkpoint.Section{{Name: positionSection, Data: position}, {Name: learnerSection, Data: learner}}, nil)
	if err != nil {
		return nil, err
	}
	_, err = p.o.Store.ProposeJob(jobs.NameCheckpoint{Job: p.o.Job, Checkpoint: jobs.Checkpoint{
		Phase: p.o.Phase, Commits: uint64(p.Applied), Hash: ref.Hash, Size: int64(len(learner))}})
	if err != nil {
		return nil, err
	}
	return []core.Event{core.Done{}}, p.retain()
}

// mark returns the position of the newest checkpoint that the log names.
func (p *publicPhase) mark() core.Mark {
	named := p.named()
	if len(named) == 0 {
		return core.NoCheckpoint
	}
	at := int(named[len(named)-1].Commits)
	return core.Mark{Commits: at, Charges: at}
}

// named are the checkpoints that the log names, newest last.
func (p *publicPhase) named() []jobs.Checkpoint {
	j, _ := p.o.Store.Jobs().Job(p.o.Job)
	return j.Named(p.o.Phase)
}

func refOf(c jobs.Checkpoint) checkpoint.Ref {
	return checkpoint.Ref{Label: stepLabel(int(c.Commits)), Hash: c.Hash}
}

// late reports whether a stored sum or a checkpoint in the log may be ahead of the learner.
func (p *publicPhase) late() bool {
	named := p.named()
	return p.behind || len(named) > 0 && int(named[len(named)-1].Commits) > p.Applied
}

// catchUp brings the learner as far as the named checkpoints and the sums on this
// disk lead.
func (p *publicPhase) catchUp(ctx context.Context) error {
	if err := p.takeSums(); err != nil {
		return err
	}
	p.behind = false
	named := p.named()
	var failed error
	for i := len(named) - 1; i >= 0 && int(named[i].Commits) > p.Applied; i-- {
		learner, err := p.readCheckpoint(ctx, named[i])
		if err != nil {
			failed = fmt.Errorf("the checkpoint after step %d is on no replica in reach: %w", named[i].Commits, err)
			continue
		}
		if err := p.o.Learner.UnmarshalState(learner); err != nil {
			return fmt.Errorf("the checkpoint after step %d does not fit this job's learner: %w", named[i].Commits, err)
		}
		p.Applied, p.State = int(named[i].Commits), sha256.Sum256(learner)
		return errors.Join(p.takeSums(), p.retain())
	}
	return failed
}

func (p *publicPhase) readCheckpoint(ctx context.Context, c jobs.Checkpoint) ([]byte, error) {
	sections, err := p.files.get(ctx, p.files.checkpoints, p.files.checkpointsPath, refOf(c))
	if err != nil {
		return nil, err
	}
	at, learner, err := ParsePublicCheckpoint(sections)
	if err == nil && (at.Job != p.o.Job.String() || at.Phase != p.o.Phase || at.Steps != int(c.Commits)) {
		err = errors.New("a checkpoint is not of the step that the log says")
	}
	return learner, err
}

// ParsePublicCheckpoint reads a pre-training's checkpoint, and checks the learner's state against the position's hash.
func ParsePublicCheckpoint(sections []checkpoint.Section) (at PublicPosition, learner []byte, err error) {
	b, err1 := checkpoint.Find(sections, positionSection)
	learner, err2 := checkpoint.Find(sections, learnerSection)
	if err := errors.Join(err1, err2); err != nil {
		return at, nil, err
	}
	if err := jsonfile.DecodeStrict(b, &at); err != nil {
		return at, nil, fmt.Errorf("a checkpoint's position cannot be read: %w", err)
	}
	if at.State != ledger.Hash(sha256.Sum256(learner)).String() {
		return at, nil, errors.New("a checkpoint's state is not the one that its position names")
	}
	return at, learner, nil
}

// takeSums applies the sums on this disk that continue from the learner's state. It skips damaged files.
func (p *publicPhase) takeSums() error {
	refs, err := p.files.sums.List()
	if err != nil {
		return err
	}
	byLabel := map[string][]checkpoint.Ref{}
	for _, ref := range refs {
		byLabel[ref.Label] = append(byLabel[ref.Label], ref)
	}
	for {
		before := p.Applied
		for _, ref := range byLabel[stepLabel(before)] {
			if taken, err := p.takeFile(ref); err != nil {
				return err
			} else if taken {
				break
			}
		}
		if p.Applied == before {
			return nil
		}
	}
}

// takeFile applies the sum in a file, if it continues from the learner's state.
func (p *publicPhase) takeFile(ref checkpoint.Ref) (taken bool, err error) {
	sections, err := p.files.sums.Get(ref)
	if err != nil {
		return false, nil
	}
	s, err := readPublicSum(sections)
	if err != nil || int(s.from.step) != p.Applied || s.from.state != p.State || len(s.values) != p.o.Dim {
		return false, nil
	}
	return true, p.learn(s.from.step, s.values)
}

// findNewer takes in the sums that an earlier leader has left on other replicas.
func (p *publicPhase) findNewer() error {
	for p.Applied >= 0 && p.Applied < p.until {
		ref, found, err := p.files.replicas.Find(p.Tenure, p.term, p.files.sumsPath, stepLabel(p.Applied))
		if err != nil || !found {
			return err
		}
		if taken, err := p.takeFile(ref); err != nil || !taken {
			return err
		}
	}
	return nil
}

// retain removes all checkpoints but the newest ones, and the sums that the oldest of these covers.
func (p *publicPhase) retain() error {
	named := p.named()
	if len(named) == 0 {
		return nil
	}
	oldest := stepLabel(int(named[0].Commits)) // labels sort by their steps
	newest := stepLabel(int(named[len(named)-1].Commits))
	keep := map[checkpoint.Ref]bool{}
	for _, c := range named {
		keep[refOf(c)] = true
	}
	if err := p.files.checkpoints.Keep(func(r checkpoint.Ref) bool { return keep[r] || r.Label > newest }); err != nil {
		return err
	}
	return p.files.sums.Keep(func(r checkpoint.Ref) bool { return r.Label >= oldest })
}
