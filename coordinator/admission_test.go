package coordinator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
)

// register opens a domain in a state folder, with room for a trial's run of
// ε 8 and a few later ones.
func register(t testing.TB, dir, name string, epsilonMicro uint64) {
	t.Helper()
	onSite(t, dir, func(s *Store) error {
		return s.Propose(func(prev ledger.Hash) ledger.Entry {
			r := domain.Register(name, ledger.Budget{EpsilonMicro: epsilonMicro, DeltaNumerator: 1, DeltaExponent: 5}, ledger.UnitImage, ledger.AddRemove)
			r.Prev = prev
			return r
		})
	})
}

func onSite(t testing.TB, dir string, do func(s *Store) error) {
	t.Helper()
	s, err := OpenStore(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(do(s), s.Close()); err != nil {
		t.Fatal(err)
	}
}

// private is a run of two steps on private images in dir, of a domain that is
// registered there; its noise is enough for ε 3 or so.
func private(t testing.TB, dir string, run byte, name string, images ...string) *trial {
	t.Helper()
	x := newTrial(t, nil, 2, 3)
	x.dir = dir
	x.id.ID, x.id.Domain, x.id.Public, x.id.Tags = ledger.RunID{run}, name, false, tagsOf(images...)
	x.id.Phases = []plan.Mechanism{mechanism("prototypes-0", 1, 1), mechanism("finetune", 2, 3)}
	for i := range x.id.Phases {
		x.id.Phases[i].SigmaInt *= 4
	}
	return x
}

func (x *trial) admitted(name string) {
	x.t.Helper()
	c, err := x.open()
	if err != nil {
		x.t.Fatalf("%s: %v", name, err)
	}
	c.Close()
}

func siteView(t testing.TB, dir string) ledger.View {
	t.Helper()
	events, err := ReadLedger(dir)
	if err != nil {
		t.Fatal(err)
	}
	view, err := domain.Verify(events)
	if err != nil {
		t.Fatal(err)
	}
	return view
}

// One domain's budget holds whatever a second run is called, from whatever
// folder it comes, and with rows added to the data, left out or put in another
// order. A refused run leaves the ledger, the tags and the keys as they were.
func TestASecondRunCannotExceedTheBudget(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 2_000_000)
	first := private(t, dir, 1, "patients", "a", "b", "c", "gone since")
	first.mustRun()
	if d, _ := siteView(t, dir).Domain("patients"); !d.Charged {
		t.Fatalf("the run charged nothing: %+v", d)
	}
	for n := byte(2); ; n++ { // fill the domain
		if n > 100 {
			t.Fatal("the domain is never full")
		}
		x := private(t, dir, n, "patients", "a", "b", "c")
		c, err := x.open()
		if err != nil {
			break
		}
		c.Close()
	}
	before := siteView(t, dir)
	files := filesOf(t, dir)
	for name, x := range map[string]*trial{
		"the same again":  private(t, dir, 201, "patients", "a", "b", "c"),
		"an appended row": private(t, dir, 202, "patients", "a", "b", "c", "d"),
		"fewer rows":      private(t, dir, 203, "patients", "b"),
	} {
		x.refused(name, "the budget of the data domain does not allow this run")
	}
	register(t, dir, "others", 30_000_000)
	for name, x := range map[string]*trial{
		"another domain":                    private(t, dir, 204, "others", "a", "b", "c"),
		"another domain, an appended row":   private(t, dir, 205, "others", "a", "b", "c", "d"),
		"another domain, one image of many": private(t, dir, 206, "others", "c", "e", "f"),
		"another domain, an earlier image":  private(t, dir, 211, "others", "gone since"),
	} {
		x.refused(name, `belong to data domain "patients"`)
	}
	turned := private(t, dir, 212, "others", "a, saved upright", "e")
	turned.id.Units = func(key []byte, _ bool) ([]tags.Unit, error) {
		own, _ := tagsOf("a, saved upright")(key)
		likenesses, _ := tagsOf("a")(key)
		return []tags.Unit{{Images: []tags.Image{{Stored: own[0], Likenesses: likenesses}}}}, nil
	}
	turned.refused("another domain, an image that was turned", `belong to data domain "patients"`)
	public := private(t, dir, 207, "", "a", "z")
	public.id.Public = true
	public.refused("declared public", `belong to the private data domain "patients"`)
	public.seed, public.id.Budget.EpsilonMicro = seed(1), ledger.Unlimited
	public.refused("declared public, in test mode", `belong to the private data domain "patients"`)
	private(t, dir, 208, "nobody", "x").refused("no domain", `"nobody" is not registered in `+dir+`; register it with 'dploda domain register nobody --epsilon E --delta D --state `+dir+`'`)
	after := siteView(t, dir)
	if after.Entries != before.Entries+1 || filesOf(t, dir) != files { // the entry that registered others
		t.Errorf("refused runs left %d entries, and of files\n%s\nwhere there were\n%s", after.Entries-before.Entries-1, filesOf(t, dir), files)
	}
	private(t, dir, 209, "others", "x", "y").admitted("other images in another domain")
	open := private(t, dir, 210, "", "z")
	open.id.Public = true
	open.admitted("other images, declared public")
}

func filesOf(t testing.TB, dir string) string {
	t.Helper()
	keys, err1 := filepath.Glob(filepath.Join(dir, "*.key"))
	tags, err2 := filepath.Glob(filepath.Join(dir, "domains", "*"))
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return strings.Join(append(keys, tags...), "\n")
}

// Runs that are admitted before anything is charged compose; a run that could
// have been chosen in the light of outputs passes the filter. In both cases the
// domain is full at some time.
func TestRunsDeclaredFirstCompose(t *testing.T) {
	t.Parallel()
	count := func(spend bool) int {
		dir := memoryDir(t)
		register(t, dir, "patients", 2_500_000)
		n := 0
		for ; n < 50; n++ {
			x := private(t, dir, byte(n+1), "patients", "a", "b", "c")
			if spend {
				if err := x.process(context.Background()); err != nil {
					break
				}
				continue
			}
			c, err := x.open()
			if err != nil {
				break
			}
			c.Close()
		}
		view := siteView(t, dir)
		for i, r := range view.Runs {
			if later := r.Admit.Declared == 0; later != (spend && i > 0) {
				t.Errorf("run %d of %d declares %d", i+1, n, r.Admit.Declared)
			}
		}
		return n
	}
	// A run that is complete has given its reserve back: more of them fit.
	declared, later := count(false), count(true)
	if declared < 2 || declared == 50 || later < 2 || later == 50 {
		t.Errorf("%d runs are declared first, %d follow one another", declared, later)
	}
}

// What allows a run holds when it is admitted, not only when it was looked at: neither the
// domain's budget nor the images are another run's by then.
func TestARunIsHeldAgainstThoseAdmittedMeanwhile(t *testing.T) {
	t.Parallel()
	alone := private(t, memoryDir(t), 1, "patients", "a", "b")
	register(t, alone.dir, "patients", 30_000_000)
	alone.admitted("one run")
	one := siteView(t, alone.dir).Runs[0].Admit.Declared
	for _, c := range []struct{ arrow, domain, want string }{
		{"before admit", "patients", "the budget of the data domain does not allow this run"},
		{"before attach", "others", `belong to data domain "others"`},
	} {
		dir := memoryDir(t)
		register(t, dir, "patients", one)
		register(t, dir, "others", one)
		onSite(t, dir, func(s *Store) error {
			run := func(id byte, domain string) *trial {
				x := private(t, dir, id, domain, "a", "b")
				x.change = func(o *Options) { o.Store = s }
				return x
			}
			x := run(1, "patients")
			x.arrow = func(name string) error {
				if _, overtaken := s.View().Run(ledger.RunID{2}); name == c.arrow && !overtaken {
					run(2, c.domain).admitted("the run that overtakes")
				}
				return nil
			}
			if _, err := x.open(); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("overtaken %s: error %v", c.arrow, err)
			}
			return nil
		})
		if n := len(siteView(t, dir).Runs); n != 1 {
			t.Errorf("overtaken %s: %d runs are admitted", c.arrow, n)
		}
	}
}

// Each run attaches one version of the images, whatever they are. The ledger's length is in
// every statement: it must not tell whether an image came or went between two runs.
func TestVersions(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 30_000_000)
	for n, images := range []string{"a b", "b a", "a b c", "a a b", "a b c"} {
		before := siteView(t, dir).Entries
		private(t, dir, byte(n+1), "patients", strings.Fields(images)...).admitted(images)
		view := siteView(t, dir)
		if d, _ := view.Domain("patients"); len(d.Versions) != n+1 || view.Entries != before+2 {
			t.Errorf("after %s there are %d versions, want %d, and %d entries more, want 2", images, len(d.Versions), n+1, view.Entries-before)
		}
	}
	x := private(t, dir, 1, "patients", "a", "b", "c")
	x.refused("run 1 with the images of run 3", "not those that run")
}

// A process that ends anywhere on the way to Admit leaves a state from which the
// same run is admitted once, with one version.
func TestCrashOnTheWayToAdmit(t *testing.T) {
	t.Parallel()
	arrows := []string{"before attach", "after attach", "before key", "before admit", "after admit"}
	for _, name := range arrows {
		dir := memoryDir(t)
		register(t, dir, "patients", 30_000_000)
		x := private(t, dir, 1, "patients", "a", "b")
		stopAfter(x, name, 1)
		x.mustRun()
		view := siteView(t, dir)
		if d, _ := view.Domain("patients"); len(d.Versions) != 1 || len(view.Runs) != 1 {
			t.Errorf("a crash %s leaves %d versions and %d runs", name, len(d.Versions), len(view.Runs))
		}
	}
}

// What a run is recognised by is kept before anything of it is in the ledger, and only if
// the domain allows the run.
func TestKeepComesFirst(t *testing.T) {
	t.Parallel()
	dir, kept := memoryDir(t), 0
	attempt := func(domain string) *trial {
		x := private(t, dir, 1, domain, "a")
		x.change = func(o *Options) {
			o.Keep = func() error { kept++; return errors.New("the disk is full") }
		}
		return x
	}
	register(t, dir, "patients", 30_000_000)
	register(t, dir, "few", 1_000)
	before := siteView(t, dir).Entries
	attempt("nobody").refused("no domain", "not registered")
	attempt("few").refused("a small domain", "cannot be admitted")
	if kept != 0 {
		t.Error("a refused run was kept")
	}
	attempt("patients").refused("a full disk", "the disk is full")
	if after := siteView(t, dir).Entries; kept != 1 || after != before {
		t.Errorf("%d calls, and %d entries of a run that was not kept", kept, after-before)
	}
}

// What the comparison needs is missing or was changed: nothing is admitted.
func TestLostTagsAreRefused(t *testing.T) {
	t.Parallel()
	x := private(t, memoryDir(t), 1, "patients", "a", "b")
	register(t, x.dir, "patients", 30_000_000)
	x.admitted("the first run")
	tagFiles, err := filepath.Glob(filepath.Join(x.dir, "domains", "*.tags"))
	if err != nil || len(tagFiles) != 1 {
		t.Fatalf("%v, %v", tagFiles, err)
	}
	name := filepath.Base(tagFiles[0])
	for _, c := range []struct {
		what, want string
		damage     func(dir string) error
	}{
		{"no tags", "are missing", func(dir string) error { return os.Remove(filepath.Join(dir, "domains", name)) }},
		{"no key", "site.key", func(dir string) error { return os.Remove(filepath.Join(dir, "site.key")) }},
		{"another key", "another site's", func(dir string) error { return os.WriteFile(filepath.Join(dir, "site.key"), make([]byte, 32), 0o600) }},
		{"cut tags", "damaged", func(dir string) error { return os.Truncate(filepath.Join(dir, "domains", name), 50) }},
		{"no ledger", "is missing or empty", func(dir string) error { return os.RemoveAll(filepath.Join(dir, ledgerFolder)) }},
		{"an earlier ledger", "does not know a version of data", func(dir string) error {
			earlier := memoryDir(t)
			register(t, earlier, "patients", 30_000_000)
			to := filepath.Join(dir, ledgerFolder)
			return errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(filepath.Join(earlier, ledgerFolder))))
		}},
	} {
		y := copyOf(x)
		if err := c.damage(y.dir); err != nil {
			t.Fatal(err)
		}
		y.refused("the same run, "+c.what, c.want)
		y.id.ID = ledger.RunID{2}
		y.refused("another run, "+c.what, c.want)
	}
}

// A closed run is over: it takes no step, its secret is gone, and what it had
// reserved is free.
func TestClosedRun(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 30_000_000)
	x := private(t, dir, 1, "patients", "a", "b")
	stopAfter(x, "after commit", 1)
	left := func() float64 {
		view := siteView(t, dir)
		balance, err := domain.Left(view, view.Domains[0])
		if err != nil {
			t.Fatal(err)
		}
		return balance.Fraction
	}
	before := left()
	for range 2 { // the second time finds it closed
		onSite(t, dir, func(s *Store) error { return s.CloseRun(x.id.ID) })
	}
	if after := left(); after <= before || after >= 1 {
		t.Errorf("closing leads from %v to %v of the budget", before, after)
	}
	if _, err := os.Stat(keyPath(dir, x.id.ID)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the closed run's secret: %v", err)
	}
	closed := siteView(t, dir)
	x.mustRun()
	if !reflect.DeepEqual(siteView(t, dir), closed) {
		t.Error("a closed run has added to the ledger")
	}
	onSite(t, dir, func(s *Store) error {
		if err := s.CloseRun(ledger.RunID{9}); err == nil || !strings.Contains(err.Error(), "does not know run") {
			return fmt.Errorf("closing no run: %v", err)
		}
		return nil
	})
}

// A domain's δ may not allow what no run's may: one of its 40 units to be published. Under such
// a δ hundreds of runs fit into the budget. A domain that was charged keeps its word, for its
// images can go to no other one.
func TestADomainsDeltaIsSmall(t *testing.T) {
	t.Parallel()
	for exponent, want := range map[uint8]string{1: "allows one of the 40 declared images to be published", 2: ""} { // 0.1, 0.01
		dir := memoryDir(t)
		onSite(t, dir, func(s *Store) error {
			return s.Propose(func(prev ledger.Hash) ledger.Entry {
				r := domain.Register("patients", ledger.Budget{EpsilonMicro: 8e6, DeltaNumerator: 1, DeltaExponent: exponent}, ledger.UnitImage, ledger.AddRemove)
				r.Prev = prev
				return r
			})
		})
		x := private(t, dir, 1, "patients", "a", "b")
		if want != "" {
			x.refused("a large δ", want)
			continue
		}
		x.mustRun()
		larger := private(t, dir, 2, "patients", "a", "b", "c")
		for i := range larger.id.Phases {
			larger.id.Phases[i].Divisor *= 10 // of 400 units
		}
		larger.admitted("more units in a domain that was charged")
	}
}

// A run whose noise is for one adjacency is not admitted to a domain that
// promises another: replace-one needs more noise.
func TestAdjacencyIsTheDomains(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 10e6)
	x := private(t, dir, 1, "patients", "a", "b")
	x.id.Adjacency = ledger.ReplaceOne
	if _, err := x.open(); err == nil || !strings.Contains(err.Error(), "set privacy.adjacency: add-remove") {
		t.Errorf("error %v", err)
	}
	x.id.Adjacency = ledger.AddRemove
	x.admitted("with the domain's adjacency")
}
