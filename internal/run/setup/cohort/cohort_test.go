package cohort_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"math/rand/v2"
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
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/persons"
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

// folderOf writes the files a/PATIENT/FILE.png. "ann/1=x" has the pixels x; the pixels _ are flat.
func folderOf(t *testing.T, files string) string {
	folder := t.TempDir()
	for _, file := range strings.Fields(files) {
		name, pixels, _ := strings.Cut(file, "=")
		sum := sha256.Sum256([]byte(pixels))
		if pixels == "_" {
			sum = [sha256.Size]byte{}
		}
		content := testfiles.PNG(t, &image.Gray{Pix: sum[:], Stride: 8, Rect: image.Rect(0, 0, 8, 4)})
		path := filepath.Join(folder, "a", name+".png")
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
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
	vague  bool // its records do not say whose each image is, as stored ones may not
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
	units, err := inputs.Reader{}.TagUnits(data, folder, store.Key(), false, images)
	must(t, err)
	c, h, w := images.Shape()
	id := ledger.RunID{byte(1 + len(s.ledger.View().Runs))}
	record := tags.NewRecord(units, data.Appearance([3]int{c, h, w}).Encode())
	if s.vague {
		record.Units = nil
	}
	must(t, store.Prepare(id, record))
	must(t, domain.Try(&s.ledger, ledger.Attach{Prev: s.ledger.Head(), Domain: name, Version: ledger.VersionID(id)}))
	_, err = domain.TryAdmit(&s.ledger, ledger.Admit{Run: id, Domain: name, Version: ledger.VersionID(id),
		Unit: ledger.UnitGroup, Budget: budget, Phases: []plan.Mechanism{domaintest.Mechanism(t)}})
	must(t, errors.Join(err, domain.TryFinish(&s.ledger, id)))
}

// choose returns the choice, and the config of a run on it.
func (s *site) choose(data config.Data, folder string, number int) (*cohort.Choice, config.Data, error) {
	s.t.Helper()
	c, err := cohort.Choose(cohort.Request{Ledger: s.ledger.View(), State: s.state, Domain: "d", Number: number, Data: data, Folder: folder})
	if err == nil && c.Images != nil {
		data.Cohort = filepath.Join(s.t.TempDir(), "run.cohort"+config.ManifestEnding)
		must(s.t, inputs.WriteCohort(data.Cohort, c.Images))
	}
	return c, data, err
}

// outcome is the cohort and the units that a run would read, or else why init stops.
func (s *site) outcome(data config.Data, folder string, number int) string {
	s.t.Helper()
	c, data, err := s.choose(data, folder, number)
	if err != nil {
		return "stops: " + err.Error()
	}
	return c.Domain + ": " + read(s.t, data, folder)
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

// The folders of an earlier run, and enough new patients for a cohort.
const (
	first, five = "ann/1=a bob/1=b cy/1=c", " v/1=v w/1=w x/1=xx y/1=yy z/1=z"
	theFive     = "d@2: v/1 w/1 x/1 y/1 z/1"
)

func TestAGrownFolderGivesItsNewUnits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before, now config.Data
		files       string
		number      int
		want        string // the outcome, or a part of the question
	}{
		"a patient returns":            {byPatient, byPatient, first + " ann/2=x" + five, 0, theFive},
		"in another spelling":          {byPatient, byPatient, first + " A-NN/7=x" + five, 0, theFive},
		"a reused file name":           {byImage, byImage, "ann/2=a bob/1=b cy/1=c cy/2=a" + five, 0, theFive},
		"earlier runs knew no names":   {byImage, byPatient, first + " ann/2=x" + five, 0, theFive},
		"nothing is new":               {byPatient, byPatient, "ann/1=a ann/2=x", 0, "d: ann/1+ann/2"},
		"a patient is gone":            {byPatient, byPatient, "ann/1=a bob/1=b" + five, 0, "gone or renamed since earlier runs: 1 unit"},
		"the names are dealt anew":     {byPatient, byPatient, "ann/1=B bob/1=C cy/1=V" + five, 0, "gone or changed since earlier runs: 3 images"},
		"an image was converted":       {byImage, byImage, "ann/1=A bob/1=b cy/1=c" + five, 0, "gone or changed since earlier runs: 1 image"},
		"a second name":                {byPatient, byPatient, first + " al/1=a" + five, 0, "under a new name, by an image such as a/al/1.png"},
		"few are new":                  {byPatient, byPatient, first + " dee/1=d", 0, "the new units are few"},
		"the owner knows of renaming":  {byPatient, byPatient, "bob/1=b cy/1=c al/8=a al/9=x" + five, 2, theFive},
		"the owner knows they are new": {byPatient, byPatient, "dee/1=d eve/1=e", 2, "d@2: dee/1 eve/1"},
		"the owner keeps one cohort":   {byPatient, byPatient, "ann/1=a dee/1=d", 1, "d: ann/1 dee/1"},
		"a flat image":                 {byImage, byImage, first + " flat/1=_" + five, 0, theFive},
		"patients are merged":          {byPatient, byPatient, "ann/1=a ann/2=b cy/1=c" + five, 2, "One of those concerned is a/ann/1.png"},
		"strangers share an image":     {byPatient, byPatient, first + five + " v/card=a w/card=a", 2, "an image that another cohort has read for another unit"},
	} {
		s := newSite(t)
		s.run("d", c.before, folderOf(t, first))
		got := s.outcome(c.now, folderOf(t, c.files), c.number)
		if isQuestion := !strings.HasPrefix(c.want, "d"); got != c.want && !(isQuestion && strings.Contains(got, c.want)) {
			t.Errorf("%s: %s\nwant %s", name, got, c.want)
		}
	}
}

func TestAWithdrawnPatientIsNotMissed(t *testing.T) {
	t.Parallel()
	for _, vague := range []bool{false, true} {
		s := newSite(t)
		s.vague = vague
		s.run("d", byPatient, folderOf(t, first+" cy/2=cc ann/3=_"))
		q := statedir.Query{Domain: "d", IDs: []string{"CY", "dee"}}
		if vague { // its record does not tell which images were cy's
			q.Images = []string{folderOf(t, "cy/1=c cy/2=cc")}
		}
		p, err := statedir.LookUp(s.ledger.Events(), s.state, q)
		must(t, err)
		store, err := tags.Open(s.state, 1)
		must(t, err)
		must(t, p.Withdraw(persons.Consent{Unread: true}, func(w tags.Withdrawal) error {
			path, content := store.EncodeWithdrawal(w)
			return os.WriteFile(filepath.Join(s.state, path), content, 0o600)
		}))
		for files, want := range map[string]string{
			"ann/1=a ann/3=_ bob/1=b" + five:             theFive,
			first + " ann/3=_ cy/9=later dee/1=d" + five: theFive,
			"ann/1=a" + five:                             "gone or renamed since earlier runs: 1 unit",
			"ann/1=a bob/1=exported-again" + five:        "gone or changed since earlier runs",
		} {
			if got := s.outcome(byPatient, folderOf(t, files), 0); got != want && (want == theFive || !strings.Contains(got, want)) {
				t.Errorf("of %s (vague: %v): %s", files, vague, got)
			}
		}
	}
}

// Of two sequences of folders that differ by one patient, init stops in one, or else every run has the same cohort and
// the same other patients in both, and only one cohort reads that patient.
func TestNeighbouringFoldersHaveNeighbouringCohorts(t *testing.T) {
	t.Parallel()
	compared := 0
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		folders, asked := growingFolders(r), []int{0, r.IntN(3), r.IntN(4)}
		with := history(t, folders, asked, "nobody")
		for _, patient := range []string{"p00", "p03", "p07", fmt.Sprintf("p%02d", r.IntN(13))} {
			without, cohorts := history(t, folders, asked, patient), map[string]bool{}
			for run := range min(len(with), len(without)) {
				others := slices.DeleteFunc(slices.Clone(with[run]), func(unit string) bool { return strings.HasPrefix(unit, patient) })
				if len(others) < len(with[run]) {
					cohorts[with[run][0]] = true
				}
				if compared += min(run, 1); !slices.Equal(others, without[run]) || len(cohorts) > 1 {
					t.Fatalf("%s decides run %d of %q with --cohort %v:\n%v\n%v", patient, run, folders, asked, with, without)
				}
			}
		}
	}
	if compared < 20 {
		t.Errorf("only %d later runs were compared", compared)
	}
}

// growingFolders returns three states of a folder, in which patients come, return, leave, and share a test card.
func growingFolders(r *rand.Rand) (folders []string) {
	var files []string
	patients := 0
	for step := range 3 {
		if step > 0 && r.IntN(4) == 0 {
			files = slices.Delete(files, 0, 1)
		}
		for range []int{3, 3 + r.IntN(4), r.IntN(7)}[step] {
			files = append(files, fmt.Sprintf("p%02d/1=%[1]d", patients))
			patients++
		}
		files = append(files, fmt.Sprintf("p%02d/visit%d=visit%[2]d", r.IntN(patients), step))
		if r.IntN(3) == 0 {
			for _, patient := range [][]int{{0}, {3, 4}, {patients - 2, patients - 1}}[step] {
				files = append(files, fmt.Sprintf("p%02d/card%d=card", patient, step))
			}
		}
		folders = append(folders, strings.Join(files, " "))
	}
	return folders
}

// history gives init and runs on each folder without a patient, until init stops. Each run is its cohort and its units.
func history(t *testing.T, folders []string, asked []int, absent string) (runs [][]string) {
	s := newSite(t)
	for i, files := range folders {
		rest := slices.DeleteFunc(strings.Fields(files), func(f string) bool { return strings.HasPrefix(f, absent) })
		folder := folderOf(t, strings.Join(rest, " "))
		choice, data, err := s.choose(byPatient, folder, asked[i])
		if err != nil {
			break
		}
		runs = append(runs, append([]string{choice.Domain}, strings.Fields(read(t, data, folder))...))
		s.run(choice.Domain, data, folder)
	}
	return runs
}

// A config reaches the raft log, so it must be the same whether or not a patient has returned.
func TestALaterCohortHasAListWhoeverReturns(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run("d", byPatient, folderOf(t, "ann/1=a"))
	for _, files := range []string{"dee/1=d", "dee/1=d ann/2=x"} {
		choice, _, err := s.choose(byPatient, folderOf(t, files), 2)
		must(t, err)
		if !slices.Equal(choice.Images[dataset.Train], []string{"a/dee/1.png"}) {
			t.Errorf("of %s the list has %v", files, choice.Images)
		}
	}
}

func TestCohortsFollowOneAnother(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	files := first
	s.run("d", byPatient, folderOf(t, files))
	for number := 2; number <= 3; number++ {
		for patient := range 5 {
			files += fmt.Sprintf(" p%d%d/1=%[1]d%[2]d", number, patient)
		}
		folder := folderOf(t, files)
		choice, data, err := s.choose(byPatient, folder, 0)
		must(t, err)
		if choice.Domain != domain.CohortName("d", number) || choice.Units != 5 {
			t.Fatalf("%d units of %s", choice.Units, choice.Domain)
		}
		s.run(choice.Domain, data, folder)
	}
	if got := s.outcome(byPatient, folderOf(t, files), 0); !strings.Contains(got, "3 units of cohort 1, 5 units of cohort 2, 5 units of cohort 3") {
		t.Errorf("without new units: %s", got)
	}
	_, text, err := statedir.DescribeDomains(s.ledger.Events(), "d", "")
	if err != nil || !strings.Contains(text, "d@3: ε 8") || !strings.Contains(text, "one of its 3 cohorts: ε 8 at") {
		t.Errorf("%s%v", text, err)
	}
}

func TestAMovedFileRefusesANewRun(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run("d", byPatient, folderOf(t, first))
	folder := folderOf(t, first+five)
	_, data, err := s.choose(byPatient, folder, 0)
	must(t, errors.Join(err, os.Rename(filepath.Join(folder, "a/v/1.png"), filepath.Join(folder, "a/v/2.png"))))
	images, err := inputs.Train(data, folder)
	must(t, err)
	if _, err := inputs.Units(data, folder, images); err == nil || !strings.Contains(inputs.ForOwner(err), "out of date") {
		t.Errorf("got %v", err)
	}
}

// clinic is a folder of noisy images, on whose first 60 a run was made at 16 pixels without its top.
type clinic struct {
	*site
	folder string
}

func newClinic(t *testing.T) clinic {
	c := clinic{newSite(t), t.TempDir()}
	for i := range 60 {
		c.draw(fmt.Sprintf("%s/patient%d_1.png", []string{"b", "a", "rare"}[i%3], i), i, false)
	}
	c.run("d", config.Data{Kind: config.KindFolder, ClassNames: []string{"rare", "b", "a"}, Transform: config.Transform{
		CropMargins: "top=10", Window: "0..99", Channels: "rgb", Resize: []int{12, 16}, Fill: true, Pad: []int{16, 16},
	}}, c.folder)
	return c
}

// draw writes the image of a seed, or else a brighter mirror image of it.
func (c clinic) draw(file string, seed int, converted bool) {
	c.drawWith(file, seed, func(at int, shade uint8) (int, uint8) {
		if converted {
			return mirror(at), shade + 1
		}
		return at, shade
	})
}

func mirror(at int) int { return at/24*24 + 23 - at%24 }

// drawWith writes the image of a seed, with each pixel moved and changed.
func (c clinic) drawWith(file string, seed int, change func(at int, shade uint8) (int, uint8)) {
	picture, r := image.NewGray(image.Rect(0, 0, 24, 24)), rand.New(rand.NewPCG(uint64(seed), 0))
	for at := range picture.Pix {
		to, shade := change(at, uint8(r.IntN(200)))
		picture.Pix[to] = shade
	}
	file = filepath.Join(c.folder, file)
	must(c.t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(c.t, os.WriteFile(file, testfiles.PNG(c.t, picture), 0o600))
}

func (c clinic) init(o draft.Options) (*draft.Draft, error) {
	o.Name, o.Epsilon, o.Nominal, o.Method = "d", 8, 40, "loda"
	o.Ledger, o.State, o.Beside, o.Manifest = new(c.ledger.View()), c.state, c.t.TempDir(), "run"+config.ManifestEnding
	return draft.New(c.t.Context(), c.folder, o)
}

func TestInitSeesEarlierPatientsAmongTheNewFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		converted bool
		want      string
	}{
		{"patient%d_2.png", false, "suggest people"},
		{"patient%d_1_flipped.png", false, "augmented copy"},
		{"export%d.png", true, "look like converted or mirrored copies"},
	} {
		site := newClinic(t)
		for i := range 40 {
			site.draw([]string{"b/", "a/", "rare/"}[i%3]+fmt.Sprintf(c.name, i), map[bool]int{true: i, false: 100 + i}[c.converted], c.converted)
		}
		if _, err := site.init(draft.Options{}); err == nil || !strings.Contains(inputs.ForOwner(err), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestOneMirroredImageGetsNoSecondBudget(t *testing.T) {
	t.Parallel()
	site := newClinic(t)
	for i := 100; i < 140; i++ {
		site.draw(fmt.Sprintf("%s/patient%d_1.png", []string{"b", "a"}[i%2], i), i, false)
	}
	site.drawWith("b/patient999_1.png", 0, func(at int, shade uint8) (int, uint8) { return mirror(at), shade })
	d, err := site.init(draft.Options{})
	must(t, err)
	if !strings.Contains(d.Owner(), "budget of its own: 40 images") {
		t.Error(d.Owner())
	}
}

func TestANewCohortInheritsItsSettings(t *testing.T) {
	t.Parallel()
	site := newClinic(t)
	for i := 100; i < 140; i++ {
		site.draw(fmt.Sprintf("%s/patient%d_1.png", []string{"b", "a"}[i%2], i), i, false)
	}
	inherits := func(o draft.Options) {
		t.Helper()
		d, err := site.init(o)
		must(t, err)
		data := d.Spec.Data
		if tr := data.Transform; d.Spec.Privacy.Domain != "d@2" || d.Image != [3]int{3, 16, 16} || tr.CropMargins != "top=10" || tr.Window != "0..99" ||
			!tr.Fill || !slices.Equal(data.ClassNames, []string{"rare", "b", "a"}) || slices.Contains(data.EnforcedChecks(), config.CheckEmptyClass) {
			t.Errorf("got\n%s", d.Content)
		}
	}
	inherits(draft.Options{})
	if _, err := site.init(draft.Options{Size: 24}); err == nil || !strings.Contains(err.Error(), "size (--size): [16 16], and now [24 24]") {
		t.Errorf("at another size: %v", err)
	}
	if d, err := site.init(draft.Options{Size: 24, Cohort: 2}); err != nil || !strings.Contains(d.Owner(), "would not make one data set") {
		t.Errorf("at another size, as the owner insists: %v", err)
	}
	must(t, os.RemoveAll(filepath.Join(site.folder, "rare")))
	inherits(draft.Options{Cohort: 2})
}

// init writes the cohort into its config, also of arrays, and a run reads just those images.
func TestInitOffersTheNewUnitsOfArrays(t *testing.T) {
	t.Parallel()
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
