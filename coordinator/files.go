package coordinator

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// phaseFiles are one phase's checkpoints and noised sums, here and on the other
// replicas.
type phaseFiles struct {
	replicas          Replicas
	sumsPath          string
	checkpointsPath   string
	checkpoints, sums *checkpoint.Store
	summaries         map[checkpoint.Ref]summary // of the private checkpoints on this disk that have been read
}

func runFolder(stateDir string, run ledger.RunID) string {
	return filepath.Join(stateDir, "runs", run.String())
}

func openPhaseFiles(replicas Replicas, run ledger.RunID, phase string) (*phaseFiles, error) {
	return openFiles(replicas, path.Join("runs", run.String(), phase))
}

func openFiles(replicas Replicas, dir string) (f *phaseFiles, err error) {
	f = &phaseFiles{replicas: replicas, summaries: map[checkpoint.Ref]summary{}, sumsPath: path.Join(dir, "sums"), checkpointsPath: path.Join(dir, "checkpoints")}
	if f.checkpoints, err = replicas.Store(f.checkpointsPath); err != nil {
		return nil, err
	}
	f.sums, err = replicas.Store(f.sumsPath)
	return f, err
}

// Sections of a noised sum's file, whose label is its charge's id.
const (
	planSection   = "plan"
	chargeSection = "charge"
	fromSection   = "from"       // the step, and the state that it begins from
	noisedSection = "noised sum" // int32, little-endian
)

// origin is the step and the state to which a noised sum applies.
type origin struct {
	step  uint64
	state ledger.Hash
}

// stepSum is what the files of noised and of public sums have in common.
type stepSum struct {
	from   origin
	values []int32
}

// sections encodes the sum, with its values in the section called name. The result may point into s.values.
func (s stepSum) sections(name string) []checkpoint.Section {
	return []checkpoint.Section{
		{Name: fromSection, Data: append(binary.BigEndian.AppendUint64(nil, s.from.step), s.from.state[:]...)}, {Name: name, Data: floatbits.View(s.values)},
	}
}

// readStepSum is the reverse of sections. The values may point into the sections' data.
func readStepSum(sections []checkpoint.Section, name string) (s stepSum, err error) {
	from, err1 := checkpoint.Find(sections, fromSection)
	b, err2 := checkpoint.Find(sections, name)
	if err := errors.Join(err1, err2); err != nil {
		return s, err
	}
	if len(from) != 8+len(s.from.state) || len(b)%4 != 0 {
		return s, errNotASum
	}
	return stepSum{origin{binary.BigEndian.Uint64(from), ledger.Hash(from[8:])}, floatbits.Values[int32](b)}, nil
}

// reserveSum preallocates the file of a noised sum with dim coordinates.
func (f *phaseFiles) reserveSum(dim int) error {
	const otherSections = 1 << 10 // at most, with all headers
	return f.sums.Reserve(4*dim + otherSections)
}

// sumSections are the file of a charged Plan's noised sum.
func sumSections(open ledger.OpenPlan, noised []int32) []checkpoint.Section {
	ids := []checkpoint.Section{{Name: planSection, Data: open.ID[:]}, {Name: chargeSection, Data: open.Charge[:]}}
	return append(ids, stepSum{origin{open.Plan.Step, open.Plan.State}, noised}.sections(noisedSection)...)
}

// publishSum makes a noised sum durable on a majority of replicas. The function to, unless nil, returns the hash of
// the state to which the sum leads the leader. A replica that reports another state does not count toward the
// majority.
func (f *phaseFiles) publishSum(ctx context.Context, term uint64, charge ledger.ChargeID, sections []checkpoint.Section, to func() []byte) (ledger.Hash, error) {
	ref, err := f.replicas.Publish(ctx, term, f.sumsPath, charge.String(), sections, to)
	return ref.Hash, err
}

// noisedSum is the content of a noised sum's file.
type noisedSum struct {
	plan   ledger.PlanID
	charge ledger.ChargeID
	stepSum
}

var errNotASum = errors.New("a file among the stored sums is none")

func readSum(sections []checkpoint.Section) (n noisedSum, err error) {
	p, err1 := checkpoint.Find(sections, planSection)
	c, err2 := checkpoint.Find(sections, chargeSection)
	sum, err3 := readStepSum(sections, noisedSection)
	if err := errors.Join(err1, err2, err3); err != nil {
		return n, err
	}
	if len(p) != len(n.plan) || len(c) != len(n.charge) {
		return n, errNotASum
	}
	return noisedSum{ledger.PlanID(p), ledger.ChargeID(c), sum}, nil
}

// sum reads one noised sum, from another replica if necessary, and checks it against the ledger's hash, Plan and
// charge.
func (f *phaseFiles) sum(ctx context.Context, blob ledger.Hash, planID ledger.PlanID, charge ledger.ChargeID) ([]int32, error) {
	ref := checkpoint.Ref{Label: charge.String(), Hash: blob}
	sections, err := f.get(ctx, f.sums, f.sumsPath, ref)
	if err != nil {
		return nil, err
	}
	n, err := readSum(sections)
	if err != nil {
		return nil, err
	}
	if n.plan != planID || n.charge != charge {
		return nil, errors.New("a noised sum's file belongs to another charge than its name says")
	}
	return n.values, nil
}

// get reads a file, after bringing it here if it is missing or damaged.
func (f *phaseFiles) get(ctx context.Context, store *checkpoint.Store, path string, ref checkpoint.Ref) ([]checkpoint.Section, error) {
	sections, err := store.Get(ref)
	if err == nil {
		return sections, nil
	}
	switch missing := f.replicas.Fetch(ctx, path, ref); {
	case errors.Is(missing, errNobodyElse):
		return nil, err
	case missing != nil:
		return nil, absent{"the file " + path + "/" + ref.Label, missing}
	}
	return store.Get(ref)
}

// findSum looks for the noised sum of a charge whose Commit is not in the ledger, here and on the other replicas. A
// damaged file counts as missing. If there is no such sum, all results are nil.
func (f *phaseFiles) findSum(ctx context.Context, term uint64, planID ledger.PlanID, charge ledger.ChargeID) (sections []checkpoint.Section, values []int32, err error) {
	refs, err := f.sums.List()
	if err != nil {
		return nil, nil, err
	}
	if ref, ok, err := f.replicas.Find(ctx, term, f.sumsPath, charge.String()); err != nil {
		return nil, nil, err
	} else if ok {
		refs = append(refs, ref)
	}
	for _, ref := range refs {
		if ref.Label != charge.String() {
			continue
		}
		sections, err := f.sums.Get(ref)
		if err != nil {
			continue
		}
		if n, err := readSum(sections); err == nil && n.plan == planID && n.charge == charge {
			return sections, n.values, nil
		}
	}
	return nil, nil, nil
}

// checkSums refuses a ledger that lacks a charge whose noised sum is on this disk. Such a ledger was rolled back, and
// counts too little ε.
func (f *phaseFiles) checkSums(known map[string]bool, stateDir string) error {
	refs, err := f.sums.List()
	if err != nil {
		return err
	}
	for _, ref := range refs {
		if !known[ref.Label] {
			return fmt.Errorf("the ledger in %s does not hold a charge whose noised sum is on disk (%s): it was lost, edited or rolled back, and what was spent is not known", stateDir, f.sums.Path(ref))
		}
	}
	return nil
}

// drop removes all of the phase's files here, the oldest first.
func (f *phaseFiles) drop() error {
	none := func(checkpoint.Ref) bool { return false }
	return errors.Join(f.sums.Keep(none), f.checkpoints.Keep(none))
}
