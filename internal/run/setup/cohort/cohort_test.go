package cohort_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"image"
	"image/png"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/run/setup/cohort"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(inputs.ForOwner(err))
	}
}

// folderOf writes the files a/PATIENT/FILE.png. "ann/1=x" has the pixels x.
func folderOf(t *testing.T, files string) string {
	folder := t.TempDir()
	for _, file := range strings.Fields(files) {
		name, pixels, _ := strings.Cut(file, "=")
		sum := sha256.Sum256([]byte(pixels))
		var content bytes.Buffer
		must(t, png.Encode(&content, &image.Gray{Pix: sum[:], Stride: 8, Rect: image.Rect(0, 0, 8, 4)}))
		path := filepath.Join(folder, "a", name+".png")
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content.Bytes(), 0o600)))
	}
	return folder
}

var (
	byImage = config.Data{
		Kind: config.KindFolder, ClassNames: []string{"a"}, NominalSize: 4, Split: config.Split{Train: "."}, Paths: "CLASS/*/*",
		Transform: config.Transform{Resize: []int{4, 4}},
	}
	byPatient = func() config.Data { d := byImage; d.UnitFolder = 1; return d }()
)

// site is a ledger with the data domain d, and its tags.
type site struct {
	t      *testing.T
	state  string
	ledger ledger.Machine
}

var budget = ledger.Budget{EpsilonMicro: 8e6, DeltaNumerator: 1, DeltaExponent: 5}

func newSite(t *testing.T) *site {
	s := &site{t: t, state: t.TempDir()}
	must(t, domain.Try(&s.ledger, domain.Register("d", budget, ledger.UnitGroup, ledger.AddRemove)))
	return s
}

// run charges a folder's images to a cohort, with the tags that a coordinator would keep.
func (s *site) run(name string, data config.Data, folder string) {
	t := s.t
	t.Helper()
	if r, ok := domain.OpenCohort(s.ledger.View(), name); ok {
		r.Prev = s.ledger.Head()
		must(t, domain.Try(&s.ledger, r))
	}
	store, err := tags.Open(s.state, 0)
	must(t, err)
	images, err := inputs.Train(data, folder)
	must(t, err)
	sorted, err := dataset.Tags(store.Key(), images)
	must(t, err)
	names, err := inputs.UnitNames(data, folder, images)
	must(t, err)
	id := ledger.RunID{byte(1 + len(s.ledger.View().Runs))}
	must(t, store.Prepare(id, tags.Merge(sorted, tags.OfNames(store.Key(), names))))
	must(t, domain.Try(&s.ledger, ledger.Attach{Prev: s.ledger.Head(), Domain: name, Version: ledger.VersionID(id)}))
	_, err = domain.TryAdmit(&s.ledger, ledger.Admit{Run: id, Domain: name, Version: ledger.VersionID(id),
		Unit: ledger.UnitGroup, Budget: budget, Phases: []plan.Mechanism{domaintest.Mechanism(t)}})
	must(t, errors.Join(err, domain.TryFinish(&s.ledger, id)))
}

// choose returns the choice, and the config of a run on it.
func (s *site) choose(data config.Data, folder string, number int) (*cohort.Choice, config.Data) {
	s.t.Helper()
	c, err := cohort.Choose(cohort.Request{Ledger: s.ledger.View(), State: s.state, Domain: "d", Number: number, Data: data, Folder: folder})
	must(s.t, err)
	if c.Images != nil {
		data.Cohort = filepath.Join(s.t.TempDir(), "run.cohort"+config.ManifestEnding)
		must(s.t, inputs.WriteCohort(data.Cohort, c.Images))
	}
	return c, data
}

// read lists the units that a run reads, each as its files.
func read(t *testing.T, data config.Data, folder string) string {
	t.Helper()
	images, err := inputs.Train(data, folder)
	must(t, err)
	units, err := inputs.Reader{Begun: true}.Units(data, folder, images)
	must(t, err)
	var all []string
	for unit := range units.Len() {
		var files []string
		for _, i := range units.Images(unit) {
			file := images.(*dataset.Opened).Names[i]
			files = append(files, strings.TrimSuffix(strings.TrimPrefix(file, "a/"), path.Ext(file)))
		}
		all = append(all, strings.Join(files, "+"))
	}
	return strings.Join(all, " ")
}

func TestAGrownFolderGivesItsNewUnits(t *testing.T) {
	const first = "ann/1=a bob/1=b cy/1=c"
	for name, c := range map[string]struct {
		before, now  config.Data
		files        string
		number       int
		domain, want string
	}{
		"a patient returns":            {byPatient, byPatient, first + " ann/2=x dee/1=d dee/2=e", 0, "d@2", "dee/1+dee/2"},
		"with new files alone":         {byPatient, byPatient, "ann/7=x bob/1=b dee/1=d", 0, "d@2", "dee/1"},
		"under another name":           {byPatient, byPatient, "bob/1=b cy/1=c dee/1=d zoe/8=a zoe/9=x", 0, "d@2", "dee/1"},
		"in another spelling":          {byPatient, byPatient, "A-NN/7=x bob/1=b dee/1=d", 0, "d@2", "dee/1"},
		"all have new names":           {byPatient, byPatient, "p1/2=x p2/1=b p3/1=c", 0, "d", "p1/2 p2/1 p3/1"},
		"a reused file name":           {byImage, byImage, "ann/1=d bob/1=b cy/1=c cy/2=a", 0, "d@2", "ann/1"},
		"nothing is new":               {byPatient, byPatient, "ann/1=a ann/2=x", 0, "d", "ann/1+ann/2"},
		"earlier runs knew no names":   {byImage, byPatient, first + " ann/2=x dee/1=d", 0, "d@2", "dee/1"},
		"and an earlier image is gone": {byImage, byPatient, "ann/2=x bob/1=b cy/1=c", 0, "d", "ann/2 bob/1 cy/1"},
		"an image was converted":       {byImage, byImage, "ann/1=A bob/1=b cy/1=c", 0, "d", "ann/1 bob/1 cy/1"},
		"nobody is known":              {byPatient, byPatient, "dee/1=d eve/1=e", 0, "d", "dee/1 eve/1"},
		"but the owner says so":        {byPatient, byPatient, "dee/1=d eve/1=e", 2, "d@2", "dee/1 eve/1"},
		"the owner keeps one cohort":   {byPatient, byPatient, "ann/1=a dee/1=d", 1, "d", "ann/1 dee/1"},
	} {
		s := newSite(t)
		s.run("d", c.before, folderOf(t, first))
		folder := folderOf(t, c.files)
		choice, data := s.choose(c.now, folder, c.number)
		if got := read(t, data, folder); choice.Domain != c.domain || got != c.want {
			t.Errorf("%s: %s of %s, want %s of %s", name, got, choice.Domain, c.want, c.domain)
		}
	}
}

// Whoever is left out of both folders, the others' cohorts stay as they are.
func TestAUnitsCohortDependsOnNoOtherUnit(t *testing.T) {
	const before, after = "ann/1=a bob/1=b cy/1=c", "ann/2=x bob/1=b cy/1=c cy/2=y dee/1=d dee/2=e eve/1=f"
	for _, absent := range []string{"ann", "bob", "cy", "dee", "eve"} {
		without := func(files string) string {
			return strings.Join(slices.DeleteFunc(strings.Fields(files), func(f string) bool { return strings.HasPrefix(f, absent) }), " ")
		}
		s := newSite(t)
		s.run("d", byPatient, folderOf(t, without(before)))
		folder := folderOf(t, without(after))
		_, data := s.choose(byPatient, folder, 0)
		if got, want := read(t, data, folder), without("dee/1+dee/2 eve/1"); got != want {
			t.Errorf("without %s the cohort is %s, want %s", absent, got, want)
		}
	}
}

// A config reaches the raft log, so it must be the same whether or not a patient has returned.
func TestALaterCohortHasAListWhoeverReturns(t *testing.T) {
	s := newSite(t)
	s.run("d", byPatient, folderOf(t, "ann/1=a"))
	for _, files := range []string{"dee/1=d", "dee/1=d ann/2=x"} {
		if choice, _ := s.choose(byPatient, folderOf(t, files), 2); !slices.Equal(choice.Images[dataset.Train], []string{"a/dee/1.png"}) {
			t.Errorf("of %s the list has %v", files, choice.Images)
		}
	}
}

func TestCohortsFollowOneAnother(t *testing.T) {
	s := newSite(t)
	files := "ann/1=a bob/1=b"
	s.run("d", byPatient, folderOf(t, files))
	for i, patient := range []string{"cy", "dee"} {
		files += " " + patient + "/1=" + patient
		folder := folderOf(t, files)
		choice, data := s.choose(byPatient, folder, 0)
		if got := read(t, data, folder); choice.Domain != domain.CohortName("d", i+2) || got != patient+"/1" {
			t.Fatalf("%s of %s", got, choice.Domain)
		}
		s.run(choice.Domain, data, folder)
	}
	folder := folderOf(t, files+" eve/1=e")
	few := byPatient
	few.NominalSize = 5
	if choice, data := s.choose(few, folder, 0); choice.Domain != "d" || read(t, data, folder) != "ann/1 bob/1 eve/1" {
		t.Errorf("with too few new units for a cohort: %+v", choice)
	}
	_, text, err := statedir.DescribeDomains(s.ledger.Events(), "d", "")
	if err != nil || !strings.Contains(text, "d@3: ε 8") || !strings.Contains(text, "one of its 3 cohorts: ε 8 at") {
		t.Errorf("%s%v", text, err)
	}
}

// init writes the cohort into its config, also of arrays, and a run reads just those images.
func TestInitOffersTheNewUnitsOfArrays(t *testing.T) {
	s, folder, beside := newSite(t), t.TempDir(), t.TempDir()
	must(t, dataset.WriteIdx(folder, dataset.Train, drawn.Shapes(1, 100)))
	s.run("d", config.Data{Kind: config.KindIdx, ClassNames: drawn.ShapeNames()}, folder)
	all := drawn.Shapes(1, 400)
	must(t, dataset.WriteIdx(folder, dataset.Train, all))
	view := s.ledger.View()
	d, err := draft.New(t.Context(), folder, draft.Options{
		Name: "d", Epsilon: 8, Nominal: 300, Method: "loda", Ledger: &view, State: s.state,
		Beside: beside, Manifest: "run" + config.ManifestEnding,
	})
	must(t, err)
	got, err := inputs.Train(d.Spec.Data, folder)
	must(t, err)
	if d.Spec.Privacy.Domain != "d@2" || got.Len() != 300 || !bytes.Equal(got.Image(0), all.Image(100)) || got.Label(299) != all.Label(399) {
		t.Errorf("%s has %d images, or others:\n%s", d.Spec.Privacy.Domain, got.Len(), d.Owner())
	}
}
