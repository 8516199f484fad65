package runner

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/inspect"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/sampling"
)

// largeSide is the side of images which only a latent base takes, and classifiers through their stem.
const largeSide = 72

// latentBase is a folder with random weights; scale multiplies those of its autoencoder.
func latentBase(t *testing.T, scale float32) string {
	random := draws.New(draws.SeedKey(1, "latent"))
	training, err := autoencoder.NewTraining(autoencoder.Small(1, 8, 2, 2), 8, 1)
	must(t, err)
	weights := training.Initial(random)
	for i := range weights {
		weights[i] *= scale
	}
	a, err := training.Autoencoder(weights, autoencoder.Origin{PublicData: "no images"})
	must(t, err)
	b := &pretrained.Base{Traits: tinyRun(t).Base.Traits}
	b.Traits.Image = [3]int{1, largeSide, largeSide}
	must(t, b.UseAutoencoder(a))
	c, err := pretraining.Network(config.UNet{
		SampleSize: config.Square(largeSide / 8), BlockOutChannels: []int{8}, LayersPerBlock: 1, NormNumGroups: 2, NormEps: 1e-5, AttentionHeadDim: 8,
		DownBlockTypes: []string{"DownBlock2D"}, UpBlockTypes: []string{"UpBlock2D"},
	}, b.Codec().Grid(), b.PrototypeChannels(), 2)
	must(t, err)
	b.Base, err = denoiser.NewBase(c, random)
	must(t, err)
	folder := t.TempDir()
	must(t, b.Save(folder))
	return folder
}

// latentRun is one on private images in files, with its domain registered.
func latentRun(t *testing.T) (*config.RunSpec, RunOptions, dataset.Dataset) {
	spec := tinySpec(t, "[a, b, c]", "[a, b, c, d, e, f]", "size: 8", "size: 9", "batch: 16, steps: 4", everyone+", steps: 2")
	spec.Base = latentBase(t, 1)
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir()}
	images := drawn.Parts(1, 40, drawn.Format{Side: largeSide})
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, images))
	_, err := statedir.RegisterDomain(opts.State, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	return spec, opts, images
}

// TestARunOnLatents gives images of full size, says in its statement which autoencoder it had, and
// leaves the private images' latents where it keeps these images and nowhere else.
func TestARunOnLatents(t *testing.T) {
	spec, opts, images := latentRun(t)
	_, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	base, err := pretrained.Load(spec.Base)
	must(t, err)
	if want := "| autoencoder, public | sha256 " + base.Autoencoder.Hash + ", trained on no images"; !bytes.Contains(fileOf(t, opts.Out, "share", "PRIVACY.md"), []byte(want)) {
		t.Errorf("the statement lacks %q", want)
	}
	files, out := sampling.SharedFiles{Run: opts.Out}, t.TempDir()
	again, err := sampling.Sample(t.Context(), sampling.SampleOptions{Files: files, Out: out, Own: true, Formats: []string{sampling.FormatNPZ}, Threads: 2}, nil)
	must(t, err)
	if own := fileOf(t, opts.Out, "share", "samples.npz"); !bytes.Equal(fileOf(t, out, "samples.npz"), own) || again.Shape != [3]int{1, largeSide, largeSide} {
		t.Errorf("'sample' gives other images than the run, of %v", again.Shape)
	}
	files.Base = latentBase(t, 0.5)
	if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "another autoencoder") {
		t.Errorf("with the same network on another autoencoder: %v", err)
	}
	for _, path := range []string{spec.Base, filepath.Join(spec.Base, "vae"), filepath.Join(spec.Base, "vae", "config.json"), filepath.Join(spec.Base, "dploda.json")} {
		if _, said, err := inspect.Path(path); err != nil || !strings.Contains(said, "autoencoder") {
			t.Errorf("inspect %s: %v", path, err)
		}
	}

	latents, err := rundata.Encoding{Plan: &runplan.Plan{Run: phase.Run{Base: base}}, Device: choice.Current(), Threads: 1}.Latents(t.Context(), images)
	must(t, err)
	var secret []byte
	for _, v := range latents.Values[7][40:44] {
		secret = binary.LittleEndian.AppendUint32(secret, math.Float32bits(v))
	}
	var holders []string
	for _, root := range []string{opts.Out, opts.State} {
		must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() && bytes.Contains(fileOf(t, path), secret) {
				holders = append(holders, filepath.Dir(path))
			}
			return err
		}))
	}
	if !slices.Equal(holders, []string{rundata.KeptIn(opts.State).Folder}) {
		t.Errorf("a private latent lies in %q", holders)
	}
}

// otherKind is a device under another name.
type otherKind struct{ device.Device }

func (otherKind) Kind() string { return "another" }

// TestKeptLatentsNameWhatMadeThem: a worker takes none of another autoencoder or kind of device, and
// its integers are the same whether it has computed them or found them.
func TestKeptLatentsNameWhatMadeThem(t *testing.T) {
	spec, opts, images := latentRun(t)
	r, err := runplan.Resolve(spec)
	must(t, err)
	var computed int
	e := rundata.Encoding{Plan: r, Device: choice.Current(), Threads: 1, Kept: rundata.KeptIn(opts.State), Folder: opts.Data, Progress: func(done, _ int) { computed = done }}
	sums := func(e rundata.Encoding, want int) (sums [][]int32) {
		t.Helper()
		computed = 0
		latents, err := e.Latents(t.Context(), images)
		must(t, err)
		if computed != want {
			t.Errorf("%d latents were computed, not %d", computed, want)
		}
		byPhase, err := (&tasks.Factory{Plan: e.Plan, Data: eachImage(images), Latents: latents, Device: choice.Current(), Threads: 1}).Tasks()
		must(t, err)
		for _, m := range r.Mechanisms {
			sum := make([]int32, m.Dim+1)
			must(t, byPhase[m.Phase].Accumulate(t.Context(), 0, [32]byte{1}, []uint32{3, 17}, sum))
			sums = append(sums, sum)
		}
		return sums
	}
	fresh := sums(e, images.Len())
	if !reflect.DeepEqual(sums(e, 0), fresh) {
		t.Error("kept latents give other integers")
	}
	other := e
	other.Device = otherKind{e.Device}
	sums(other, images.Len())
	other = e
	other.Plan, err = runplan.ResolveAt(spec, latentBase(t, 0.5))
	must(t, err)
	for phase, sum := range sums(other, images.Len()) {
		if slices.Equal(sum, fresh[phase]) {
			t.Errorf("%s does not depend on the latents", r.Mechanisms[phase].Phase)
		}
	}
	kept, _ := filepath.Glob(filepath.Join(e.Kept.Folder, "*"))
	if head := fmt.Sprintf(", contributions %d, ", task.Version); len(kept) != 3 || !bytes.Contains(fileOf(t, kept[0]), []byte(head)) {
		t.Errorf("kept are %q, without %q", kept, head)
	}
}

// TestALatentThatIsNoNumberAddsNothing, in silence: an error would tell of its image.
func TestALatentThatIsNoNumberAddsNothing(t *testing.T) {
	spec, _, images := latentRun(t)
	r, err := runplan.Resolve(spec)
	must(t, err)
	latents := r.BlankLatents(images.Len())
	latents.Values[1] = slices.Clone(latents.Values[0])
	latents.Values[1][5] = float32(math.NaN())
	byPhase, err := (&tasks.Factory{Plan: r, Data: eachImage(images), Latents: latents, Device: choice.Current(), Threads: 1}).Tasks()
	must(t, err)
	for _, m := range r.Mechanisms {
		with, without := make([]int32, m.Dim+1), make([]int32, m.Dim+1)
		must(t, byPhase[m.Phase].Accumulate(t.Context(), 0, [32]byte{1}, []uint32{0, 1, 2}, with))
		must(t, byPhase[m.Phase].Accumulate(t.Context(), 0, [32]byte{1}, []uint32{0, 2}, without))
		if !slices.Equal(with[:m.Dim], without[:m.Dim]) || slices.Max(with[:m.Dim]) == 0 {
			t.Errorf("%s: it changes the sum, or the others add nothing either", m.Phase)
		}
	}
}

func TestADamagedAutoencoderIsFoundBeforeAnyCharge(t *testing.T) {
	spec, opts, _ := latentRun(t)
	spec.Base = latentBase(t, 1e30)
	_, err := Run(t.Context(), spec, opts, nil)
	if _, admitted := os.Stat(filepath.Join(opts.Out, "stages", rundir.MarkAdmitted)); err == nil || !strings.Contains(err.Error(), "latents that are no numbers") || admitted == nil {
		t.Errorf("%v; admitted: %v", err, admitted == nil)
	}
}

// TestPlansCountLatents: their memory grows with the nominal size, their time is part of the whole.
func TestPlansCountLatents(t *testing.T) {
	spec, opts, _ := latentRun(t)
	spec.Evaluate.Classifiers = nil
	f, err := forecast.New(t.Context(), spec, forecast.Options{Epsilons: []float64{8.2}, Measure: time.Millisecond, State: opts.State})
	must(t, err)
	h := f.Rows[0].Hours
	if l := f.Latents; l.MemoryBytes != 60*2*9*9*4 || h.Latents <= 0 || h.Total < h.Latents+h.Sample+h.Finetune || !strings.Contains(f.Text(), "here: latents ") {
		t.Errorf("%+v in %+v:\n%s", l, h, f.Text())
	}
	few, err := forecast.DryRun(spec, opts.State)
	must(t, err)
	spec.Data.NominalSize, spec.Finetune.Batch = 600, 600
	many, err := forecast.DryRun(spec, opts.State)
	must(t, err)
	size := int(f.Latents.ImageBytes / 60)
	moreImages := dataset.Footprint(config.KindIdx, 600, size) - dataset.Footprint(config.KindIdx, 60, size)
	if more := many.MemoryBytes - few.MemoryBytes; more != 9*f.Latents.MemoryBytes*3/2+moreImages || !strings.Contains(many.Text(), "# latents: 2x9x9") {
		t.Errorf("ten times the images take %d bytes more:\n%s", more, many.Text())
	}
}

// TestAWorkerEncodesOnlyWhileThatIsOfUse: not once its process is to end, and not for a run that has
// taken its private steps.
func TestAWorkerEncodesOnlyWhileThatIsOfUse(t *testing.T) {
	spec, opts, images := latentRun(t)
	r := preparedRun(t, spec, images)
	r.opts = opts
	ended, end := context.WithCancel(t.Context())
	end()
	if _, err := (&tasks.Provider{Process: ended}).New(jobOnFolder(t, r)); !errors.Is(err, context.Canceled) {
		t.Errorf("a worker that is to end: %v", err)
	}
	must(t, r.folder.MarkDone(rundir.StageFit))
	if byPhase, err := (&tasks.Provider{Process: ended}).New(jobOnFolder(t, r)); err != nil || byPhase[tasks.PhaseSample] == nil || byPhase[phaseFinetune] != nil {
		t.Errorf("after the private steps: %v, %v", byPhase, err)
	}
}

func TestARefusedRunComputesNoLatents(t *testing.T) {
	spec, opts, _ := latentRun(t)
	spec.Privacy.Domain = "unknown"
	opts.Read = func(int, int) { t.Error("latents were computed") }
	if _, err := Run(t.Context(), spec, opts, nil); err == nil || !strings.Contains(err.Error(), "register") {
		t.Error(err)
	}
}
