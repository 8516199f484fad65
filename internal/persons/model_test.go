package persons

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/testkit/histories"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(2)
	m.Run()
}

// site is a histories.Site of nothing but the pure functions, called as the program calls them.
type site struct {
	t        *testing.T
	register Register
	slices   int // of the last run
	read     []string
}

func imageOf(parts ...any) tags.Image {
	sum := sha256.Sum256(fmt.Append(nil, parts...))
	return tags.Image{Stored: tags.Tag(sum[:])}
}

// tagged returns the units of a folder. One slice is the middle one, and two are the others.
func tagged(folder []histories.Unit, count int) []tags.Unit {
	var units []tags.Unit
	for _, u := range folder {
		own := tags.Unit{Name: tags.OfName(nil, u.ID)}
		for _, scan := range u.Scans {
			for slice := range histories.SlicesInScan {
				image := imageOf(scan, slice)
				image.PassedOver = (slice == 1) != (count == 1)
				own.Images = append(own.Images, image)
			}
		}
		units = append(units, own)
	}
	return units
}

func refusal(err error) error { return fmt.Errorf("%w: %w", histories.ErrRefused, err) }

func (s *site) Run(r histories.Run) (string, []string, error) {
	run := Run{Domain: r.Domain, Grouped: true, Record: tags.Record{Units: tagged(r.Units, r.Slices)}}
	units := run.Record.Units
	for n := range units {
		units[n].Unread = true
	}
	survey, _ := Decide(s.register, run) // as init, which then lists the cohort
	if survey.Refusal != nil {
		return "", nil, refusal(survey.Refusal)
	}
	var read []string
	for n, standing := range survey.Units {
		if !standing.Withdrawn && (standing.Cohort == 0 || standing.Cohort == r.Cohort) {
			units[n].Unread = false
			read = append(read, r.Units[n].ID)
		}
	}
	run.ID = ledger.RunID{byte(1 + len(s.register.Runs))}
	run.Cohort = r.Cohort
	verdict, next := Decide(s.register, run)
	if verdict.Refusal != nil {
		return "", nil, refusal(verdict.Refusal)
	}
	s.register = next
	s.slices = r.Slices
	s.read = read
	return run.ID.String(), read, nil
}

func (s *site) Resume(folder []histories.Unit) (int, error) {
	folder = slices.DeleteFunc(folder, func(u histories.Unit) bool { return !slices.Contains(s.read, u.ID) })
	run := s.register.Runs[len(s.register.Runs)-1]
	run.Record = tags.Record{Units: tagged(folder, s.slices)}
	verdict, _ := Decide(s.register, run)
	if verdict.Refusal != nil {
		return 0, refusal(verdict.Refusal)
	}
	if verdict.Changed {
		return 0, fmt.Errorf("%w: the images have changed", histories.ErrRefused)
	}
	leftOut := 0
	for n, u := range folder {
		if verdict.Units[n].Withdrawn {
			leftOut += s.slices * len(u.Scans)
		}
	}
	return leftOut, nil
}

func queryOf(q histories.Query) Query {
	own := Query{Domain: "a", Grouped: true}
	for _, id := range q.IDs {
		own.IDs = append(own.IDs, tags.OfName(nil, id))
	}
	for _, scan := range q.Scans {
		own.Images = append(own.Images, imageOf(scan, 0))
	}
	run, _ := hex.DecodeString(q.AsIn)
	copy(own.AsIn[:], run)
	return own
}

func (s *site) Lookup(q histories.Query) ([]string, error) {
	found, err := Find(s.register, queryOf(q))
	if err != nil {
		return nil, refusal(err)
	}
	var runs []string
	for _, r := range found.Reads {
		if r.Units != 1 {
			return nil, fmt.Errorf("a lookup takes one person for %d units", r.Units)
		}
		runs = append(runs, r.Run.String())
	}
	return runs, nil
}

func (s *site) Withdraw(q histories.Query) error {
	all, _, err := Withdraw(s.register, queryOf(q), Consent{})
	if err != nil {
		return refusal(err)
	}
	s.register.Withdrawals = append(s.register.Withdrawals, all...)
	return nil
}

// Restore takes the register through a state folder's files.
func (s *site) Restore(between func()) error {
	between()
	dir := s.t.TempDir()
	store, err := tags.Open(dir, 0)
	if err != nil {
		return err
	}
	for n, run := range s.register.Runs {
		if err := store.Prepare(run.ID, run.Record); err != nil {
			return err
		}
		s.register.Runs[n].Record, err = store.Read(run.ID)
		if err != nil {
			return err
		}
	}
	for _, w := range s.register.Withdrawals {
		path, content := store.EncodeWithdrawal(w)
		if err := os.WriteFile(filepath.Join(dir, path), content, 0o600); err != nil {
			return err
		}
	}
	s.register.Withdrawals, err = tags.ReadWithdrawals(dir)
	return err
}

func TestHistoriesKeepThePromises(t *testing.T) {
	t.Parallel()
	seeds := uint64(150)
	if os.Getenv("DPLODA_TIER") == "full" {
		seeds = 3000
	}
	happened := map[string]int{}
	for seed := range seeds {
		counts, err := histories.Play(&site{t: t}, seed, 12)
		if err != nil {
			t.Fatal(err)
		}
		for kind, n := range counts {
			happened[kind] += n
		}
	}
	t.Log(happened)
	for _, kind := range []string{
		"add", "grow", "copy", "rename", "renumber", "merge", "split", "other slices", "misfile", "erase", "leave",
		"withdraw", "slip", "return", "new cohort", "new domain", "crash", "restore", "lookup", "tidy",
	} {
		if happened[kind] < 50 {
			t.Errorf("%q happens only %d times", kind, happened[kind])
		}
	}
}
