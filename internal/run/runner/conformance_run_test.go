package runner

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
)

// eachExample runs a subtest for every method's config, on private images.
func eachExample(t *testing.T, test func(*testing.T, *config.RunSpec, phase.Info)) {
	base := tinyBase(t, true)
	eachMethod(t, func(t *testing.T, s *subject) {
		text := fileOf(t, s.testdata("conformance.yaml"))
		if !bytes.Contains(text, []byte("\ndata:")) {
			text = append(text, "\ndata: {kind: idx, class_names: [a, b, c], nominal_size: 300, skip_checks: [empty_class, noise]}"...)
		}
		spec, err := config.ParseRun(s.testdata("conformance.yaml"), append(text, `
privacy: {domain: tiny, epsilon: 20}
finetune: {batch: 1, steps: 2}
workers: {count: 1, threads: 1}
`...), nil)
		must(t, err)
		if spec.Encoder() != "" {
			spec.EncoderFolder = vittest.Write(t, 1)
		}
		if spec.Finetune.Batch = spec.Nominal(); spec.HasBase() {
			spec.Base, spec.Sample.Images, spec.Sample.Steps = base, 30, 1
			spec.Evaluate.Epochs, spec.Evaluate.Baselines = 1, false
		}
		r, err := runplan.Load(spec, spec.Base)
		must(t, err)
		i := slices.IndexFunc(r.Phases, func(p phase.Phase) bool { return packageOf(p) == s.name })
		if i < 0 {
			t.Fatalf("%s does not ask for the phase", s.testdata("conformance.yaml"))
		}
		test(t, spec, r.Phases[i].About())
	})
}

// onPrivate are options for a new run, in a new site, on these images.
func onPrivate(t *testing.T, images dataset.Dataset) RunOptions {
	o := RunOptions{Out: t.TempDir(), State: registered(t, 20, 1e-5), Data: t.TempDir()}
	must(t, dataset.WriteIdx(o.Data, dataset.Train, images))
	return o
}

// withTable replaces the data by a folder with random attributes or masks, if the config has any.
func withTable(t *testing.T, spec *config.RunSpec, o RunOptions, set dataset.Dataset) RunOptions {
	if schema := spec.Data.Attributes.Schema(); schema != nil {
		random := specimen.Attributes(&phase.Run{Attributes: schema}, set)
		known := func(i int) (row attributes.Row) {
			for _, value := range random(i) {
				row = append(row, max(value, 0))
			}
			return row
		}
		table := attributes.Table{ClassColumn: spec.Data.Table.Label, Classes: spec.Data.ClassNames, Schema: schema}
		must(t, images.WriteFolder(o.Data, images.Annotated{Set: set, Metadata: &images.Metadata{Table: table, Row: known}}, images.Remote{}))
	}
	if schema := spec.Data.Annotations.Schema(); !schema.Empty() {
		_, h, w := set.Shape()
		annotation := runplan.RandomAnnotations(schema, set)
		for i := range set.Len() {
			split, name := "train", filepath.Join(spec.Data.ClassNames[set.Label(i)], fmt.Sprint(i, ".png"))
			if i < 9 {
				split = "test"
			}
			for folder, image := range map[string]images.Image{"images": images.At(set, i), "masks": {C: 1, H: h, W: w, Pix: annotation(i).Mask}} {
				path := filepath.Join(o.Data, split, folder, name)
				must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), images.WritePNG(path, image)))
			}
		}
	}
	return o
}

// filesUnder reads a folder's files, by their paths in it. Some may vanish meanwhile.
func filesUnder(t *testing.T, folder string) map[string][]byte {
	files := map[string][]byte{}
	err := fs.WalkDir(os.DirFS(folder), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var content []byte
			if content, err = os.ReadFile(filepath.Join(folder, path)); err == nil {
				files[path] = content
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return files
}

// differing are the names of the files that are not the same in both.
func differing(a, b map[string][]byte) []string {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(name string) bool { return bytes.Equal(a[name], b[name]) })
}

// tapped is a learner whose sums pass through a function; nil from it drops the sum.
type tapped struct {
	coordinator.Learner
	tap func(step uint64, noised []int32) []int32
}

func (l tapped) Apply(step uint64, noised []int32) error {
	if noised = l.tap(step, noised); noised == nil {
		return nil
	}
	return l.Learner.Apply(step, noised)
}

// Two runs whose learners get the same sums leave the same files, though the second has other
// images, fewer of them, and none of one class.
func TestPhasesLeaveOnlyWhatWasReleased(t *testing.T) {
	full := testtier.Full(t)
	eachExample(t, func(t *testing.T, spec *config.RunSpec, _ phase.Info) {
		if name := path.Base(t.Name()); (name == "guide" || name == "mixture") && !full {
			return // the examples of labels, of regions and of the linear classifier have these phases too
		}
		r, err := runplan.Load(spec, spec.Base)
		must(t, err)
		released := map[string][]int32{}
		left := func(images dataset.Dataset) map[string][]byte {
			o := withTable(t, spec, onPrivate(t, images), images)
			o.intercept = func(m plan.Mechanism, l coordinator.Learner) coordinator.Learner {
				return tapped{l, func(step uint64, noised []int32) []int32 {
					at := fmt.Sprint(m.Phase, step)
					if released[at] == nil {
						released[at] = slices.Clone(noised)
					}
					return released[at]
				}}
			}
			cryptotest.SetGlobalRandom(t, 1) // for the same run id, which seeds the images
			_, err := Run(t.Context(), spec, o, nil)
			must(t, err)
			share := filepath.Join(o.Out, "share")
			s, err := results.ReadStatement(share)
			must(t, err)
			files := filesUnder(t, share)
			for _, p := range r.Phases {
				file := p.About().File
				if file != "" && !strings.Contains(strings.Join(s.OtherUses, "\n"), file) {
					t.Errorf("the statement does not say what %s holds", file)
				}
				if file != "" && (s.CheckFile(file, files[file]) != nil || s.CheckFile(file, nil) == nil) {
					t.Errorf("the statement does not hold the hash of %s", file)
				}
			}
			delete(files, "SHA256SUMS") // a function of the others
			files["metrics.jsonl"] = fileOf(t, o.Out, "metrics.jsonl")
			for name, content := range files { // the ledger's head names the real releases
				files[name] = bytes.ReplaceAll(content, []byte(s.LedgerHead), nil)
			}
			return files
		}
		if names := differing(left(barred(t, 300, 2)), left(withoutLastClass(tinyImages(t, 330, 3)))); len(names) > 0 {
			t.Errorf("%v depend on the private images, and not through the released sums", names)
		}
	})
}

// onProgress is an observer.
type onProgress struct {
	watch.Quiet
	do func(watch.Progress)
}

func (o onProgress) Progress(p watch.Progress) { o.do(p) }

// From what is on the disk at any step, a run goes on to the same files. Test mode fixes the noise,
// and keeps the ledger in the run folder.
func TestPhasesResumeAfterAKillAtEveryStep(t *testing.T) {
	testtier.Need(t, "some fifty runs")
	t.Parallel()
	eachExample(t, func(t *testing.T, spec *config.RunSpec, own phase.Info) {
		spec.Data.Public, spec.Privacy.Domain = true, ""
		if spec.HasBase() && spec.Mixture != nil { // it has many steps, and a classifier would take most of each run
			spec.Evaluate.Classifiers = nil
		}
		o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: barredFolder(t), TestSeed: new(uint64(1))}
		if o = withTable(t, spec, o, barred(t, 300, 1)); spec.Data.Attributes != nil {
			spec.Data.Split = config.Split{Train: ".", TestTables: []string{"test.csv"}}
			lines := bytes.SplitAfter(fileOf(t, o.Data, images.MetadataCSV), []byte("\n"))
			must(t, os.WriteFile(filepath.Join(o.Data, "test.csv"), slices.Concat(lines[:10]...), 0o600))
			must(t, os.WriteFile(filepath.Join(o.Data, images.MetadataCSV), slices.Concat(slices.Delete(lines, 1, 10)...), 0o600))
		}
		snapshots := map[string]map[string][]byte{} // of the run folder, as a kill would leave it
		want := finishedFiles(t, spec, o, onProgress{do: func(p watch.Progress) {
			at := fmt.Sprintf("%s after %d steps", p.Stage, p.Done)
			if snapshots[at] == nil && slices.ContainsFunc(own.Mechanisms, func(m plan.Mechanism) bool { return m.Phase == p.Stage }) {
				snapshots[at] = filesUnder(t, o.Out)
			}
		}})
		if len(snapshots) < max(2, len(own.Mechanisms)) {
			t.Fatalf("only %d steps were seen", len(snapshots))
		}
		for at, files := range snapshots {
			replaceFiles(t, o.Out, files)
			if names := differing(want, finishedFiles(t, spec, o, nil)); len(names) > 0 {
				t.Errorf("killed in %s, the run ends with other %v", at, names)
			}
		}
	})
}

// finishedFiles carries a run to its end, and returns its share/ without what tells of times.
func finishedFiles(t *testing.T, spec *config.RunSpec, o RunOptions, obs watch.Observer) map[string][]byte {
	report, err := Run(t.Context(), spec, o, obs)
	must(t, err)
	files := filesUnder(t, filepath.Join(o.Out, "share"))
	delete(files, results.PageFile)
	delete(files, "SHA256SUMS") // it has the hashes of the reports
	report.History, report.Seconds, report.ImagesPerSecond, report.SamplesPerSec = nil, nil, 0, 0
	files["report.json"], err = report.JSON()
	must(t, err)
	return files
}

// replaceFiles leaves a folder with these files alone.
func replaceFiles(t *testing.T, folder string, files map[string][]byte) {
	must(t, os.RemoveAll(folder))
	for name, content := range files {
		path := filepath.Join(folder, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
	}
}

// Crashes can use up a phase's charges before it has released anything.
func TestPhasesMayEndBeforeTheirFirstRelease(t *testing.T) {
	testtier.Need(t, "a run for each phase")
	t.Parallel()
	eachExample(t, func(t *testing.T, spec *config.RunSpec, own phase.Info) {
		set := barred(t, 300, 2)
		o := withTable(t, spec, onPrivate(t, set), set)
		o.intercept = func(m plan.Mechanism, l coordinator.Learner) coordinator.Learner {
			if !slices.ContainsFunc(own.Mechanisms, func(own plan.Mechanism) bool { return own.Phase == m.Phase }) {
				return l
			}
			return tapped{l, func(uint64, []int32) []int32 { return nil }}
		}
		_, err := Run(t.Context(), spec, o, nil)
		must(t, err)
	})
}

// A phase's mechanisms cost what it declares, under either adjacency, and are sized for the nominal number.
func TestPhasesCostWhatTheyDeclare(t *testing.T) {
	t.Parallel()
	eachExample(t, func(t *testing.T, spec *config.RunSpec, own phase.Info) {
		for _, spec.Privacy.Adjacency = range []string{config.AddRemove, config.ReplaceOne} {
			r, err := runplan.Resolve(spec)
			must(t, err)
			if all, err := r.Epsilon(r.Mechanisms...); err != nil || all > spec.Privacy.Epsilon {
				t.Errorf("%s: the run costs ε %v (%v)", spec.Privacy.Adjacency, all, err)
			}
			for p, m := range r.Releases() {
				i, nominal := p.About(), spec.Nominal()
				if i.HeldOut() {
					nominal = spec.NominalHeldOut()
				}
				if m.Nominal() != int64(nominal) {
					t.Errorf("%s is sized for %d units, not %d", m.Phase, m.Nominal(), nominal)
				}
				if m.Capacity() < plan.SlackNominal*nominal {
					t.Errorf("%s has room for only %d units", m.Phase, m.Capacity())
				}
				if p == r.Trainer {
					continue
				}
				if alone, err := r.Epsilon(i.Mechanisms...); err != nil || alone > i.Epsilon || alone < 0.95*i.Epsilon {
					t.Errorf("%s: %s costs ε %v and declares %v (%v)", spec.Privacy.Adjacency, i.Name, alone, i.Epsilon, err)
				}
			}
		}
	})
}
