package forecast

import (
	"context"
	"runtime"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Rates are the images a second of a config's work, measured on random images.
type Rates struct {
	// Finetune counts units of the batch, each with all its copies, on
	// FinetuneThreads threads.
	Finetune        float64 `json:"finetune"`
	FinetuneThreads int     `json:"finetune_threads"`
	// Sample and Classifiers, by their networks, are on Cores threads: all cores, or
	// as many as keep a GPU busy.
	Sample      float64            `json:"sample"`
	Classifiers map[string]float64 `json:"classifiers,omitempty"`
	// Encode and Decode are an autoencoder's, on as many; Sample is without decoding.
	Encode float64 `json:"encode,omitempty"`
	Decode float64 `json:"decode,omitempty"`
	Cores  int     `json:"cores"`
	Device string  `json:"device"`
	// Busy is the share of the processors' time that the measured threads got: well below
	// 1, other programs ran beside them.
	Busy    float64 `json:"busy"`
	Seconds float64 `json:"seconds"` // that measuring took

	alone *Rates
	work  map[string]float64 // of the phases, by phase.Work.Name
}

// Alone are the rates by processor time: what they would be without other programs.
func (r *Rates) Alone() *Rates { return r.alone }

// The parts of the time that each work is measured for; compiling and first steps
// come on top.
const (
	shareFinetune    = 0.4
	shareSample      = 0.2
	shareClassifier  = 0.1
	sharePhase       = 0.05
	shareAutoencoder = 0.05
)

// rate is images a second by the clock on the wall, and the share of its threads'
// processors that it got.
type rate struct{ perSecond, busy float64 }

func (r rate) alone() float64 {
	if r.perSecond == 0 { // of work that the run does not have
		return 0
	}
	return r.perSecond / min(1, r.busy)
}

// benchmark runs a plan's work on random images.
type benchmark struct {
	*runplan.Plan
	dev  device.Device
	data dataset.Dataset
}

// Measure times what the run would do for about so long, through the code that does
// it.
func Measure(ctx context.Context, r *runplan.Plan, about time.Duration) (*Rates, error) {
	start := time.Now()
	b := benchmark{r, choice.Current(), WorkData(r.Base.Codec().Image, r.Classes)}
	part := func(share float64) time.Duration { return time.Duration(share * float64(about)) }
	own, cores := runplan.Streams(r.Spec.Workers)*r.Spec.Workers.Count, b.dev.Streams(runtime.NumCPU())
	measured := map[string]rate{} // by the networks' and the works' names
	finetune, err := b.finetuneRate(ctx, own, part(shareFinetune))
	var sample, encode, decode rate
	if err == nil && r.Generative != nil {
		sample, err = b.sampleRate(ctx, part(shareSample))
	}
	if err == nil && r.Base.Autoencoder != nil {
		encode, decode, err = b.autoencoderRates(ctx, part(shareAutoencoder))
	}
	networks := WorkloadOf(r).Classifiers
	for name := range networks {
		if err == nil {
			measured[name], err = b.classifierRate(ctx, name, part(shareClassifier))
		}
	}
	for _, p := range r.Phases {
		for _, w := range p.Forecast().Work {
			if err == nil && w.Step != nil {
				measured[w.Name], err = b.workRate(ctx, w, part(sharePhase))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	by := func(clock func(rate) float64) *Rates {
		rates := &Rates{
			FinetuneThreads: own, Cores: cores, Device: choice.Description(), Busy: finetune.busy, Seconds: time.Since(start).Seconds(),
			Finetune: clock(finetune), Sample: clock(sample), Encode: clock(encode), Decode: clock(decode), Classifiers: map[string]float64{},
		}
		work := map[string]float64{}
		for name, got := range measured {
			if work[name] = clock(got); networks[name] > 0 {
				rates.Classifiers[name] = work[name]
			}
		}
		rates.work = work
		return rates
	}
	rates := by(func(r rate) float64 { return r.perSecond })
	rates.alone = by(rate.alone)
	return rates, nil
}

// finetuneRate takes steps of whole groups on every thread: one group, then as
// many as a worker of this run would have, or as the time allows.
func (r benchmark) finetuneRate(ctx context.Context, threads int, about time.Duration) (rate, error) {
	if r.Network == nil {
		work := r.Trainer.Forecast().Work[0]
		got, err := r.workRate(ctx, work, about)
		got.perSecond *= float64(threads*WorkloadOf(r.Plan).Finetune) / float64(work.Images)
		return got, err
	}
	group := threads * r.MicroBatch()
	images := group
	for {
		step, err := FinetuneStep(r.Plan, r.data, r.dev, threads, min(images, WorkDataImages))
		if err != nil {
			return rate{}, err
		}
		got, err := rateOf(ctx, step, threads, about/4)
		if err != nil {
			return rate{}, err
		}
		whole := (r.Spec.Finetune.Batch + group - 1) / group * group
		within := int(got.perSecond*about.Seconds()/4) / group * group
		if next := min(whole, within, WorkDataImages/group*group); next > images {
			images = next
			continue
		}
		return got, nil
	}
}

func rateOf(ctx context.Context, step *device.Workload, threads int, atLeast time.Duration) (r rate, err error) {
	r.perSecond, r.busy, err = bench.Rate(ctx, step, threads, atLeast)
	if choice.Process().Beside() {
		r.busy = 1
	}
	return r, err
}

// workRate measures the rate of a phase's work on one thread and one GPU.
func (r benchmark) workRate(ctx context.Context, w phase.Work, atLeast time.Duration) (rate, error) {
	step, err := w.Step(ctx, r.PublicWorker(r.data, device.Cards(r.dev)[0], 1))
	if err != nil {
		return rate{}, err
	}
	return rateOf(ctx, step, 1, atLeast)
}

// measuredSteps is how many steps of a sampler are measured at most; their time is
// alike.
const measuredSteps = 12

// sampleRate draws a group of images on each core, with the config's sampler.
func (r benchmark) sampleRate(ctx context.Context, atLeast time.Duration) (rate, error) {
	g, err := r.Untrained(r.dev, runtime.NumCPU())
	if err != nil {
		return rate{}, err
	}
	g.Settings.Steps = min(g.Settings.Steps, measuredSteps)
	if r.Base.Text != nil { // one step takes a processor most of a minute
		g.Settings.Steps = 1
	}
	cores := r.dev.Streams(runtime.NumCPU())
	step, err := SampleStep(g, cores*r.dev.Lanes())
	if err != nil {
		return rate{}, err
	}
	got, err := rateOf(ctx, step, cores, atLeast)
	got.perSecond *= float64(g.Settings.Steps) / float64(r.Spec.Sample.NetworkSteps())
	return got, err
}

// classifierRate takes steps of a classifier's training.
func (r benchmark) classifierRate(ctx context.Context, network string, atLeast time.Duration) (rate, error) {
	c := evaluate.Config(&r.Run, runtime.NumCPU())
	c.Network, c.HoldOut = classifier.Network(network), 0
	c.Batch = min(c.Batch, r.data.Len())
	step, err := ClassifierStep(r.data, r.dev, c)
	if err != nil {
		return rate{}, err
	}
	defer step.Close()
	return rateOf(ctx, step, c.Threads, atLeast)
}

// autoencoderRates returns the rates on all cores, from a measurement of one thread. A large autoencoder may leave some
// cores idle.
func (r benchmark) autoencoderRates(ctx context.Context, atLeast time.Duration) (encode, decode rate, err error) {
	a, image, n := r.Base.Autoencoder, r.Base.Codec().Image, r.dev.Lanes()
	encoder, err := a.Encoder(r.dev, runtime.NumCPU(), image)
	if err != nil {
		return encode, decode, err
	}
	latents, ids := r.BlankLatents(n).Values, make([]int, n)
	if encode, err = rateOf(ctx, &device.Workload{Images: n * encoder.Streams(), Run: func(ctx context.Context) error {
		_, err := encoder.Encode(ctx, r.data, ids)
		return err
	}}, 1, atLeast); err != nil {
		return encode, decode, err
	}
	decoder, err := a.Decoder(r.dev, runtime.NumCPU(), image)
	if err != nil {
		return encode, decode, err
	}
	decode, err = rateOf(ctx, &device.Workload{Images: n * decoder.Streams(), Run: func(ctx context.Context) error {
		return decoder.Decode(ctx, latents, func(int, []uint8) {})
	}}, 1, atLeast)
	return encode, decode, err
}
