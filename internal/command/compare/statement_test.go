package compare

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// charge takes a cell's run through the bench's ledger, and writes its statement.
func (b *bench) charge(c *Cell) error {
	m, err := ledger.Replay(b.events)
	if err != nil {
		return err
	}
	seed := sha256.Sum256([]byte(c.Folder))
	id, spec := ledger.RunID(seed[:]), ledger.Hash{}
	_, err = hex.Decode(spec[:], []byte(c.Spec.Hash()))
	try := func(e ledger.Entry) { err = errors.Join(err, domain.Try(m, e)) }
	try(ledger.Attach{Prev: m.Head(), Domain: "d", Version: ledger.VersionID(id)})
	budget, _ := privacy.Budget(c.Spec.Privacy.Epsilon, c.Spec.Privacy.Delta, false)
	if _, err := domain.TryAdmit(m, ledger.Admit{Run: id, Domain: "d", Version: ledger.VersionID(id), Unit: ledger.UnitImage, Spec: spec, Budget: budget, Phases: c.of.phases}); err != nil {
		return err
	}
	for i, phase := range c.of.phases {
		for step := range phase.Steps {
			unique := [16]byte{1, byte(i), byte(step)}
			try(ledger.Plan{Run: id, Prev: m.Head(), Phase: phase.Phase, Step: uint64(step), Nonce: unique, Arithmetic: "toy", State: spec})
			plan := ledger.PlanID(m.Head())
			try(ledger.Charge{Run: id, Prev: m.Head(), Plan: plan, Charge: unique})
			try(ledger.Commit{Run: id, Prev: m.Head(), Plan: plan, Charge: unique, Blob: spec, PrevState: spec, NewState: spec})
		}
		try(ledger.Complete{Run: id, Prev: m.Head(), Phase: phase.Phase})
	}
	b.events = m.Events()
	content, _ := json.Marshal(privacy.Statement{RunID: id.String(), EarlierAdapters: b.earlier})
	return errors.Join(err, os.WriteFile(filepath.Join(c.Folder, shareFolder, results.StatementFile), content, 0o644))
}

func registered(t *testing.T, epsilon float64) [][]byte {
	budget, err := privacy.Budget(epsilon, 1e-5, false)
	must(t, err)
	var m ledger.Machine
	must(t, domain.Try(&m, domain.Register("d", budget, ledger.UnitImage, ledger.AddRemove)))
	return m.Events()
}

func privateGrid(t *testing.T) *Grid {
	return grid(t, parsed(t, "public: true", "public: false", "seeds: 2", "seeds: 2\nprivacy: {domain: d}", "shares: [1, 0.001]", ""))
}

func shared(t *testing.T, g *Grid, name string) string {
	content, err := os.ReadFile(filepath.Join(g.out, shareFolder, name))
	must(t, err)
	return string(content)
}

// TestTheStatementSaysWhatTheLedgerHolds goes through the life of a comparison on private images.
func TestTheStatementSaysWhatTheLedgerHolds(t *testing.T) {
	g := privateGrid(t)
	b := &bench{accuracy: bySeed, events: registered(t, 5), earlier: []string{"run 17 at ε 3"}}
	_, err := b.run(t, g)
	must(t, err)
	path := filepath.Join(g.out, shareFolder, results.StatementFile)
	if v, err := privacy.VerifyComparison(path, ""); err != nil || !privacy.IsComparison(path) || strings.Count(v.Text(), "3 charges within ε 1 ") != 2 {
		t.Fatalf("%v\n%+v", err, v)
	}
	for _, name := range []string{PageFile, markdownFile, latexFile, results.StatementTextFile} {
		if !strings.Contains(shared(t, g, name), "adds to") {
			t.Errorf("%s does not tell of the base's adapters", name)
		}
	}
	for _, edit := range [][3]string{
		{results.StatementFile, `"epsilon": 5`, `"epsilon": 0.5`}, {results.StatementFile, `"charges": 3,` + "\n      " + `"epsilon_budget": 1`, `"charges": 3, "epsilon_budget": 0.1`},
		{results.StatementFile, "\"epsilon_budget\": 1,\n      \"epsilon_spent\": 0.", `"epsilon_budget": 1, "epsilon_spent": 0.0`}, {results.StatementFile, `"run_id": "`, `"run_id": "00`},
		{ResultsFile, `"domain_epsilon": 5`, `"domain_epsilon": 0.5`},
	} {
		file, was := filepath.Join(g.out, shareFolder, edit[0]), shared(t, g, edit[0])
		must(t, os.WriteFile(file, []byte(strings.Replace(was, edit[1], edit[2], 1)), 0o644))
		if _, err := privacy.VerifyComparison(path, ""); !errors.Is(err, privacy.ErrNotVerified) {
			t.Errorf("with %s: %v", edit[2], err)
		}
		must(t, os.WriteFile(file, []byte(was), 0o644))
	}

	page := shared(t, g, PageFile)
	other := &bench{accuracy: bySeed, events: registered(t, 0.5)}
	if _, err := other.run(t, g); err == nil || !strings.Contains(err.Error(), "was not charged to this ledger") || shared(t, g, PageFile) != page {
		t.Errorf("with another ledger: %v", err)
	}

	// Another run of the domain is restored with more charges than the budget has room for.
	m, err := ledger.Replay(b.events)
	must(t, err)
	lost := m.View().Runs[0].Admit
	lost.Run = ledger.RunID{7}
	_, err = domain.TryAdmit(m, lost)
	must(t, err)
	must(t, domain.Try(m, ledger.Restore{Run: lost.Run, Prev: m.Head(), Phase: lost.Phases[0].Phase, Charges: 1e4, Incarnation: ledger.Incarnation{1}, Reason: "lost"}))
	b.events = m.Events()
	_, err = b.run(t, g)
	must(t, err)
	for _, name := range []string{PageFile, markdownFile, latexFile, results.StatementTextFile, ResultsFile} {
		if text := shared(t, g, name); !strings.Contains(text, "overdrawn") || strings.Contains(text, "covers all runs") || strings.Contains(text, "all together are within") {
			t.Errorf("%s does not say that the domain is overdrawn", name)
		}
	}
}

// refusing is a bench that refuses the images for one seed.
type refusing struct{ *bench }

func (refusing) SameImages(context.Context, *Cell) (bool, error) { return false, nil }

func (refusing) Preflight(_ context.Context, c *Cell) error {
	if c.Spec.Seed == 2 {
		return errors.New("too many images")
	}
	return nil
}

// TestAFailureOnPrivateImagesIsNotShared: that a cell fails may be an exact function of the images.
func TestAFailureOnPrivateImagesIsNotShared(t *testing.T) {
	g := grid(t, parsed(t, "public: true", "public: false", "seeds: 2", "seeds: 3\nprivacy: {domain: d}", "[1, 0.001]", "[0.5]"))
	b := &bench{accuracy: bySeed, events: registered(t, 5)}
	if _, err := g.Run(t.Context(), refusing{b}, watch.Quiet{}, func(*Plan) {}); err == nil || !strings.Contains(err.Error(), "too many images") || len(b.ran) > 0 {
		t.Errorf("%d runs before the refusal, %v", len(b.ran), err)
	}
	for _, failure := range []error{Fail(errors.New("too many images")), context.Canceled} {
		b.accuracy = func(r *config.RunSpec) (float64, float64, error) {
			if r.Seed == 2 {
				return 0, 0, failure
			}
			return bySeed(r)
		}
		if r, err := b.run(t, g); r != nil || !errors.Is(err, failure) || b.ran[len(b.ran)-1].Seed != 2 {
			t.Errorf("%d runs, %v", len(b.ran), err)
		}
	}
	if disk.Exists(g.out, shareFolder) {
		t.Error("there is a share/")
	}
}
