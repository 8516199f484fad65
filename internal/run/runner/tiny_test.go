package runner

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/worker"
)

// tinyImages are n random 8x8 images of three classes.
func tinyImages(t testing.TB, n int, seed uint64) *dataset.Memory {
	t.Helper()
	return channeledImages(t, 1, n, seed)
}

// channeledImages is tinyImages of more channels than one.
func channeledImages(t testing.TB, channels, n int, seed uint64) *dataset.Memory {
	t.Helper()
	s := draws.New(draws.SeedKey(seed, "tiny images")).Stream(0, 0, draws.Noise)
	pixels, labels := make([]uint8, n*channels*64), make([]uint16, n)
	for i := range pixels {
		pixels[i] = uint8(s.Intn(256))
	}
	for i := range labels {
		labels[i] = uint16(i % 3)
	}
	d, err := dataset.NewMemory(channels, 8, 8, []string{"a", "b", "c"}, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const tinyPretrainConfig = `
name: tiny
data: {kind: idx, public: true}
unet:
  sample_size: 8
  block_out_channels: [8, 16]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
  norm_num_groups: 4
  add_attention: false
prototype_channel: %t
train: {images: 48, batch: 8, ema: 0.9, warmup: 2, learning_rate: 1e-3}
`

// untrained is the base of a pre-training before its first step.
func untrained(t testing.TB, text string, data dataset.Dataset) *pretrained.Base {
	t.Helper()
	spec, err := config.ParsePretrain("tiny.yaml", []byte(text), nil)
	must(t, err)
	b, err := pretraining.Untrained(spec, "", data, draws.New(draws.SeedKey(spec.Seed, "pretrain")))
	must(t, err)
	b.Hash, err = b.Base.Hash()
	must(t, err)
	return b
}

// tinyBases are the folders of a base without and one with a prototype channel.
var tinyBases struct {
	sync.Mutex
	saved map[bool]*pretrained.Base
}

func tinyBase(t testing.TB, prototypes bool) string {
	t.Helper()
	tinyBases.Lock()
	defer tinyBases.Unlock()
	b := tinyBases.saved[prototypes]
	if b == nil {
		b = untrained(t, fmt.Sprintf(tinyPretrainConfig, prototypes), tinyImages(t, 30, 1))
		if tinyBases.saved == nil {
			tinyBases.saved = map[bool]*pretrained.Base{}
		}
		tinyBases.saved[prototypes] = b
	}
	folder := filepath.Join(t.TempDir(), "base")
	if err := b.Save(folder); err != nil {
		t.Fatal(err)
	}
	return folder
}

const tinyMixture = "mixture: {share: 0.1, components: 1}"

const tinyRunConfig = `
name: tiny
data: {kind: idx, class_names: [a, b, c], nominal_size: 60, skip_checks: [noise]}
base: %s
privacy: {domain: tiny, epsilon: 8.2, delta: 1e-5}
` + tinyMixture + `
adapter: {kind: loda, rank: 2, alpha: 2}
finetune: {batch: 16, steps: 4, copies: 1, clip: 0.1, time_range: [0, 0.8]}
sample: {images: 9, steps: 2}
evaluate: {epochs: 1}
workers: {count: 2, threads: 1}
`

// tinySpec is a run on private images, changed by pairs of old and new text.
func tinySpec(t testing.TB, changes ...string) *config.RunSpec {
	t.Helper()
	text := strings.NewReplacer(changes...).Replace(fmt.Sprintf(tinyRunConfig, tinyBase(t, true)))
	spec, err := config.ParseRun("tiny.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// everyone makes each step take all examples, which is calibrated in no time.
const everyone = "batch: 60"

// The ledger's names of phases.
const (
	phaseMixture  = "mixture"
	phaseFinetune = "finetune"
	phaseDirect   = "direct"
	phaseScore    = "score"
)

var first = evaluate.First

// barred are faint tinyImages with a bright bar whose place is the class.
func barred(t *testing.T, n int, seed uint64) *dataset.Memory {
	d := tinyImages(t, n, seed)
	for i := range n {
		for at, v := range d.Image(i) {
			if d.Image(i)[at] = v / 8; at/16 == d.Label(i) {
				d.Image(i)[at] += 200
			}
		}
	}
	return d
}

func fileOf(t testing.TB, path ...string) []byte {
	content, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return content
}

func withoutLastClass(all dataset.Dataset) dataset.Dataset {
	some := evaluate.Subset{Dataset: all}
	for i := range all.Len() {
		if all.Label(i) < len(all.Classes())-1 {
			some.IDs = append(some.IDs, i)
		}
	}
	return some
}

// tinyRun is a prepared run of tinySpec on 60 images in memory.
func tinyRun(t testing.TB, changes ...string) *prepared {
	t.Helper()
	return preparedRun(t, tinySpec(t, changes...), tinyImages(t, 60, 2))
}

// preparedRun is what prepareStage would return for images in memory, without its checks.
func preparedRun(t testing.TB, spec *config.RunSpec, images dataset.Dataset) *prepared {
	t.Helper()
	resolved, err := runplan.Resolve(spec)
	must(t, err)
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run")}
	folder, err := rundir.Open(opts.Out, "hash", nil)
	must(t, err)
	t.Cleanup(func() { folder.Close() })
	s, err := newSession(resolved, opts, newExecutor(spec, opts), folder, io.Discard, nil)
	must(t, err)
	return &prepared{
		session:  s,
		data:     &rundata.Data{Train: rundata.Set{Images: images, Units: dataset.EachImage(images.Len())}},
		identity: &rundir.Identity{DataKey: []byte("a key of this run")},
		dev:      choice.Current(),
		kinds:    []string{choice.Current().Kind()},
	}
}

// stepsOf returns the private steps of a run without workers.
func stepsOf(r *prepared) *privateSteps { return newPrivateSteps(r, r.exec.ledgerOf(r), nil) }

// jobOf is what the workers of a run are told, on one machine or on a cluster.
func jobOf(r *prepared) ([]byte, error) {
	if r.opts.Replica == nil {
		return (&local{r.Spec, r.opts}).job(r)
	}
	job, err := newJob(r, r.Spec)
	if err != nil {
		return nil, err
	}
	return json.Marshal(job)
}

// tasksOf returns the tasks of a worker in the run's process.
func tasksOf(r *prepared) (map[string]worker.Task, error) {
	return (&tasks.Factory{Plan: r.Plan, Data: r.data, Device: r.dev, Threads: 1}).Tasks()
}

// eachImage makes every image a unit.
func eachImage(images dataset.Dataset) *rundata.Data {
	return &rundata.Data{Train: rundata.Set{Images: images, Units: dataset.EachImage(images.Len())}}
}
