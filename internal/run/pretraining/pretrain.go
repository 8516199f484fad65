// Package pretraining makes public bases: it trains a network on images that are declared
// public, without noise and without a ledger, in one process, with workers or on a cluster.
package pretraining

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
)

// Options are what a pre-training takes besides its config.
type Options struct {
	Out   string // the base's folder
	Data  string // takes the place of the config's folder
	Start string // takes the place of the config's folder: where the start that it names by its hash lies
	// State is the site's state folder, whose private images are refused; "" for none.
	State   string
	Threads int // 0: all cores; divided among the workers
	// Workers share the steps out; 0: this process computes alone. What comes
	// out does not depend on it.
	Workers   int
	Processes bool // each worker is a process of its own
	// Replica makes this process one of a cluster's coordinators, whose workers
	// compute; Out is a run folder then, and the base comes into its share/.
	Replica crew.Replica
}

// stagePretrain is the training itself, as a person is told of it.
const stagePretrain = "pre-train"

// Run trains a base on public images and writes its folder. An
// interrupted one goes on from its last checkpoint.
func Run(ctx context.Context, spec *config.PretrainSpec, opts Options, obs watch.Observer) error {
	if opts.Threads < 1 {
		opts.Threads = runtime.NumCPU()
	}
	if opts.Replica != nil {
		if err := FitsCluster(spec); err != nil {
			return err
		}
		return runOnCluster(ctx, spec, opts, obs)
	}
	if err := cmp.Or(refuseOthers(spec, opts.Out), os.MkdirAll(opts.Out, 0o755)); err != nil {
		return err
	}
	lockPath := filepath.Join(opts.Out, lockFile)
	lock, err := rundir.Lock(lockPath, opts.Out)
	if err != nil {
		return err
	}
	defer lock.Close()
	if disk.Exists(opts.Out, denoiser.ConfigFile) {
		_ = os.Remove(lockPath)
		return fmt.Errorf("%s holds a finished base; choose another --out", opts.Out)
	}
	begun, _ := fs.Glob(os.DirFS(opts.Out), "."+pretrainState+"[0-9]*") // by a process that was killed; what else is there may be anybody's
	for _, name := range begun {
		if err := os.Remove(filepath.Join(opts.Out, name)); err != nil {
			return err
		}
	}
	obs.Stage("read the public images")
	data, err := OpenBeside(opts.State, spec, opts.Data, obs)
	if err != nil {
		return err
	}
	dev := choice.Resume(begunOn(opts.Out), obs)
	coder, err := provideAutoencoder(ctx, spec, opts, dev, data, obs)
	if err != nil {
		return err
	}
	p, err := given{start: spec.Start, coder: coder, dev: dev, threads: opts.Threads, obs: obs}.pretrainer(ctx, spec, data)
	if err != nil {
		return err
	}
	if a := spec.Autoencoder; a != nil && a.From != "" { // the base will contain it
		if err := p.base.AddLicence(autoencoderFolder(spec, opts)); err != nil {
			return err
		}
	}
	if p.latents != nil {
		if err := p.showReconstructions(ctx, opts.Out, obs); err != nil {
			return err
		}
	}
	if err := p.prepareDescent(spec.Train); err != nil {
		return err
	}
	p.images, p.monitor = numbered(make([]byte, 32), data), newMonitor(spec, opts.Data, data, obs)
	begin, err := p.resume(opts.Out, obs)
	if err != nil {
		return err
	}
	if err := p.trainBy(ctx, spec, opts, begin, obs); err != nil {
		return err
	}
	base, err := p.averaged()
	if err != nil {
		return err
	}
	if err := base.Save(opts.Out); err != nil {
		return err
	}
	obs.Note(fmt.Sprintf("base of %d parameters in %s", len(p.weights), opts.Out))
	if err := os.Remove(filepath.Join(opts.Out, pretrainState)); err != nil && !errors.Is(err, os.ErrNotExist) { // a short one never saved
		return err
	}
	return os.Remove(lockPath)
}

// refuseOthers keeps a new pre-training from overwriting files. One that was stopped has left its lock or checkpoint.
func refuseOthers(spec *config.PretrainSpec, out string) error {
	if disk.Exists(out, lockFile) || disk.Exists(out, pretrainState) || disk.Exists(out, denoiser.ConfigFile) {
		return nil
	}
	patterns := []string{denoiser.WeightsFile, "dploda.json", "samples-[0-9]*.png", "events.out.tfevents.??????????"}
	if a := spec.Autoencoder; a != nil {
		patterns = append(patterns, reconstructionsFile)
		if a.From != "" || !disk.Exists(out, pretrained.AutoencoderFolder, denoiser.ConfigFile) { // else it is used as it is
			patterns = append(patterns, pretrained.AutoencoderFolder+"/"+denoiser.WeightsFile, pretrained.AutoencoderFolder+"/*.json")
		}
	}
	for _, pattern := range patterns {
		if found, _ := fs.Glob(os.DirFS(out), pattern); found != nil {
			return disk.InTheWay(filepath.Join(out, found[0]))
		}
	}
	return nil
}

// tagsOf are the tags of the images as they are in the files, and however they were saved before.
func tagsOf(spec *config.PretrainSpec, folder string) func(key []byte) ([]tags.Tag, error) {
	return func(key []byte) ([]tags.Tag, error) {
		originals, err := inputs.Train(spec.Data, folder)
		if err != nil {
			return nil, err
		}
		return dataset.Likenesses(key, originals)
	}
}

// trainBy trains in this process or with workers.
func (p *pretrainer) trainBy(ctx context.Context, spec *config.PretrainSpec, opts Options, begin int, obs watch.Observer) error {
	p.lanes, p.threads = p.dev.Lanes(), opts.Threads
	if opts.Workers > 0 {
		return p.trainWithWorkers(ctx, spec, opts, begin, obs)
	}
	if err := p.compile(p.dev, opts.Threads); err != nil {
		return err
	}
	return p.train(ctx, begin, opts.Out, obs)
}

// OpenBeside is Open that also refuses images which the site's state folder knows as
// private; "" is none. obs is told which files are left out.
func OpenBeside(state string, spec *config.PretrainSpec, folder string, obs watch.Observer) (dataset.Dataset, error) {
	data, leftOut, err := Open(spec, folder)
	if err == nil && state != "" && !spec.Data.Drawn() {
		err = tags.RefusePrivate(state, tagsOf(spec, folder))
	}
	if err != nil {
		return nil, err
	}
	for _, f := range leftOut { // by now they are public for all that is known
		obs.Note(terminal.Harmless("left out: " + f.File + " " + f.Reason))
	}
	return data, nil
}

// Open opens the images of a pre-training as it is told to see them.
// folder, if given, takes the place of the config's. A spec that does not declare
// them public is refused here, too, in every process that would read them.
func Open(spec *config.PretrainSpec, folder string) (data dataset.Dataset, leftOut []dataset.Unreadable, err error) {
	if !spec.Data.Public {
		return nil, nil, errors.New("nothing is trained without noise on images that the config does not declare public (data.public)")
	}
	if data, err = inputs.Train(spec.Data, folder); err != nil {
		return nil, nil, err
	}
	if files, ok := data.(*dataset.Opened); ok {
		leftOut = files.LeftOut
	}
	if h := spec.Train.Handwriting; h != nil {
		if data, err = redraw(data, h, spec.Seed); err != nil {
			return nil, nil, err
		}
	}
	if spec.Classes == config.ClassesBroad {
		data, err = broaden(data, spec.BroadClasses)
	}
	return data, leftOut, err
}

// Untrained is a base of a spec before its first step; the base that it begins from,
// if any, lies at start.
func Untrained(spec *config.PretrainSpec, start string, data dataset.Dataset, d *draws.Draws) (*pretrained.Base, error) {
	return given{start: start}.untrained(spec, data, d)
}

// given is what a pre-training takes from elsewhere than its config.
type given struct {
	start   string                   // where the base lies that it begins from
	coder   *autoencoder.Autoencoder // of the config's section
	latents *autoencoder.Latents     // of the images, if they are known
	dev     device.Device            // that computes them if not, and the steps
	threads int                      // that compute the latents
	obs     watch.Observer           // is told of that; may be nil
}

func (g given) untrained(spec *config.PretrainSpec, data dataset.Dataset, d *draws.Draws) (*pretrained.Base, error) {
	var start *pretrained.Base
	if spec.Start != "" {
		var err error
		if start, err = pretrained.Load(g.start); err != nil {
			return nil, err
		}
		start.Source, g.coder = spec.Start, start.Autoencoder
	}
	c, h, w := data.Shape()
	traits := pretrained.Traits{
		Format: 1, Image: [3]int{c, h, w}, Unshuffle: spec.Codec.Unshuffle, PrototypeChannel: spec.PrototypeChannel,
		Prediction: diffusion.Velocity, Schedule: diffusion.Cosine, Timesteps: 1000,
		NoLabelRow: spec.Classes != config.ClassesNone, PublicData: spec.Name, ImagesSeen: spec.Train.Images, ConfigHash: spec.Hash(),
	}
	if spec.Prediction == "epsilon" {
		traits.Prediction = diffusion.Epsilon
	}
	switch spec.Schedule {
	case "linear":
		traits.Schedule = diffusion.Linear
	case "scaled_linear":
		traits.Schedule = diffusion.ScaledLinear
	}
	base := &pretrained.Base{Traits: traits}
	if g.coder != nil {
		if err := base.UseAutoencoder(g.coder); err != nil {
			return nil, err
		}
	}
	codec := base.Codec()
	if err := codec.Validate(); err != nil {
		return nil, err
	}
	rows := 0
	if traits.NoLabelRow {
		rows = len(data.Classes()) + 1
	}
	network, err := Network(spec.UNet, codec.Grid(), base.PrototypeChannels(), rows)
	if err != nil {
		return nil, err
	}
	if base.Base, err = denoiser.NewBase(network, d); err != nil {
		return nil, err
	}
	if start != nil {
		return base, base.BeginFrom(start)
	}
	if spec.Train.ZeroInit {
		base.ZeroBranches()
	}
	return base, nil
}

// pretrainer builds the network and everything that its steps need.
func (g given) pretrainer(ctx context.Context, spec *config.PretrainSpec, data dataset.Dataset) (*pretrainer, error) {
	d := draws.New(draws.SeedKey(spec.Seed, "pretrain"))
	base, err := g.untrained(spec, data, d)
	if err != nil {
		return nil, err
	}
	tables, times, err := base.Schedule()
	if err != nil {
		return nil, err
	}
	m := spec.Train.ConditionMix
	p := &pretrainer{
		base: base, data: data, latents: g.latents, time: times, draws: d, grids: spec.Grids,
		preparation: &diffusion.Preparation{
			Tables: tables, Prediction: base.Traits.Prediction, Codec: base.Codec(), Times: diffusion.Range{From: 0, To: base.Traits.Timesteps},
			Mix:     diffusion.Mix{None: m.None, Class: m.Class, Both: m.Both, Prototype: m.Prototype},
			NoLabel: base.Layout().ClassRows - 1, PrototypeChannels: base.PrototypeChannels(), TimePower: spec.Train.TimePower,
		},
	}
	p.descent = descent{
		objective: p, stage: stagePretrain, hash: pretrainHash(spec, cmp.Or(base.Traits.StartHash, base.Traits.Autoencoder)),
		dev: g.dev, batch: spec.Train.Batch, weights: base.Flat(), exponent: firstExponent,
	}
	if err := p.preparation.Validate(); err != nil {
		return nil, err
	}
	if base.Autoencoder != nil && p.latents == nil {
		if p.latents, err = g.encodeAll(ctx, base.Autoencoder, data); err != nil {
			return nil, err
		}
	}
	if base.PrototypeChannel() {
		p.flow = newPublicPrototypes(p.source(), base.Codec().Grid().H, spec.Train.PrototypeClusters)
	}
	steps := max(1, spec.Train.Images/spec.Train.Batch)
	if p.rates, err = (optim.Schedule{Shape: optim.Cosine, Peak: spec.Train.LearningRate, WarmUp: spec.Train.Warmup, Steps: steps}).Table(); err != nil {
		return nil, err
	}
	return p, nil
}

// prepareDescent allocates what turns a batch's gradient into new weights.
func (p *pretrainer) prepareDescent(t config.Train) error {
	adam := optim.DefaultAdam()
	adam.WeightDecay = float32(t.WeightDecay)
	var matrices []optim.Matrix
	if t.Optimizer == "muon" {
		adam.Beta2, matrices = 0.99, hiddenMatrices(p.base.Parameters())
	}
	return p.allocate(adam, matrices, t.EMA)
}

// hiddenMatrices are the weights that Muon is for: all but the embedding, the first and the last layer.
func hiddenMatrices(parameters []denoiser.Parameter) (matrices []optim.Matrix) {
	offset := 0
	for _, q := range parameters {
		if m := q.Module; len(q.Dims) > 1 && m.Role != denoiser.RoleClass && m.Name != "conv_in" && m.Name != "conv_out" {
			matrices = append(matrices, optim.Matrix{Offset: offset, Rows: q.Dims[0], Cols: q.Len() / q.Dims[0]})
		}
		offset += q.Len()
	}
	return matrices
}

// pretrainHash is what a checkpoint belongs to: the config and, where there is
// one, the base that the training began from, or else its autoencoder.
func pretrainHash(spec *config.PretrainSpec, start string) string {
	if start == "" {
		return spec.Hash()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s from %s", spec.Hash(), start))
	return hex.EncodeToString(sum[:])
}

// Network is UNet2DModel's config for a network of the given grid.
func Network(u config.UNet, grid device.Shape, prototypes, classRows int) (unet.Config, error) {
	keys, err := json.Marshal(u) // in config.json's own names
	if err != nil {
		return unet.Config{}, err
	}
	c, _, err := unet.ParseConfig(keys)
	if err != nil {
		return c, err
	}
	if h, w := u.SampleSize[0], u.SampleSize[1]; h != grid.H || w != grid.W {
		return c, fmt.Errorf("unet.sample_size is %dx%d, but the images become %dx%d after codec.unshuffle and any autoencoder (heights first)", h, w, grid.H, grid.W)
	}
	c.InChannels, c.OutChannels = grid.C+prototypes, grid.C
	c.NumClassEmbeds = classRows
	return c, c.Validate()
}
