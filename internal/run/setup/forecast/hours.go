package forecast

import (
	"fmt"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Workload is what a run computes, in images.
type Workload struct {
	Finetune int `json:"finetune"` // units, of all steps
	Sample   int `json:"sample"`   // the rows beside ours included
	// Classifiers are by their networks, of all epochs and rows.
	Classifiers map[string]int `json:"classifiers"`
}

// WorkloadOf mirrors what the run's stages compute.
func WorkloadOf(r *runplan.Plan) Workload {
	s, rows := r.SyntheticImages(), r.BaselineImages()
	w := Workload{
		Finetune: r.Spec.Finetune.Batch * r.Spec.Finetune.Steps, Sample: s + r.BeforeImages(),
		Classifiers: map[string]int{},
	}
	if r.Generative == nil {
		w.Sample = 0
		return w
	}
	e := r.Spec.Evaluate
	train := func(network string, images int) {
		// In whole batches: one that is not full takes as long.
		kept := images - int(e.HoldOut*float64(images))
		w.Classifiers[network] += (kept + e.Batch - 1) / e.Batch * e.Batch * e.Epochs
	}
	for _, network := range e.Classifiers {
		train(network, s)
	}
	if !r.Baselines() {
		return w
	}
	first := e.Classifiers[0]
	train(first, s) // as many real images
	train(first, rows)
	if r.Base.PublicClasses() > 1 {
		w.Sample += rows
		train(first, rows)
	}
	for _, p := range r.Phases {
		for _, a := range p.About().Ablations {
			if train(first, a.Images); a.Title != "" {
				w.Sample += a.Images
			}
		}
	}
	return w
}

// Hours is how long the stages take. Reading the images, the probe and writing
// are not in it.
type Hours struct {
	Latents  float64 `json:"latents,omitempty"` // of all images: each machine computes them, unless it has kept them
	Finetune float64 `json:"finetune"`
	Sample   float64 `json:"sample"`
	Evaluate float64 `json:"evaluate"` // the samples beside ours and the classifiers
	Total    float64 `json:"total"`    // of phases without a field here, too

	phases   string  // the time of each, for people
	steering float64 // the part of Sample that phases forecast
}

// machines each run one worker of some threads, and have so many cores together.
type machines struct {
	count, threads, cores int
	link                  float64 // bytes per second between them; 0: they are one
}

// gigabit is the network that a cluster is taken to have, in bytes per second.
const gigabit = 125e6

// Phases is the time of each phase beside DP-SGD, for people; every item ends with ", ".
func (h *Hours) Phases() string { return h.phases }

// Steering is the part of Sample that does not depend on the base.
func (h *Hours) Steering() float64 { return h.steering }

// hours spreads the workload over machines whose threads are each as fast as the
// measured ones were beside one another.
func hours(r *runplan.Plan, rates *Rates, on machines) *Hours {
	w, f, h := WorkloadOf(r), r.Spec.Finetune, &Hours{}
	perHour := func(perSecond float64) float64 { return max(perSecond, 1e-9) * 3600 }
	// A thread computes a group of examples at a time, and a group that is not full
	// takes as long.
	workers, group := on.count*on.threads, r.MicroBatch()
	groups := (f.Batch + workers*group - 1) / (workers * group)
	h.Finetune = float64(f.Steps*groups*group) / perHour(rates.Finetune/float64(rates.FinetuneThreads))
	if on.link > 0 {
		// Reduce-scatter among the workers, the segments to the coordinator, and the
		// new parameters from it to each worker.
		n := float64(on.count)
		h.Finetune += float64(f.Steps) * 4 * float64(r.Dim()) * ((n-1)/n + 1 + n) / on.link / 3600
	}
	if r.Generative == nil {
		h.Total = h.Finetune
		return h
	}
	drawn, phases := r.Spec.Sample.Images, map[string]float64{}
	var judging float64 // an image of a trial, by the slowest statistics on one machine
	for _, p := range r.Phases {
		name, own := p.About().Name, p.Forecast()
		for _, work := range own.Work {
			phases[name] += float64(work.Images) / float64(workers) / perHour(rates.work[work.Name])
			if work.PerSample > 0 {
				judging = max(judging, 1/float64(on.threads)/perHour(rates.work[work.Name]))
			}
			h.steering += float64(work.PerSample*r.Spec.Sample.Images) / float64(workers) / perHour(rates.work[work.Name])
		}
		if own.Work != nil {
			h.Total, h.phases = h.Total+phases[name], h.phases+name+" "+FormatHours(phases[name])+", "
		}
	}
	perCore := func(perSecond float64, cores int) float64 {
		return perHour(perSecond / float64(rates.Cores) * float64(cores))
	}
	sample, oneMachine := perCore(rates.Sample, on.cores), on.cores
	if on.link > 0 {
		oneMachine /= on.count
	}
	if r.Base.Autoencoder != nil {
		h.Latents = float64(r.Spec.Data.NominalSize) / perCore(rates.Encode, oneMachine)
		sample = 1 / (1/sample + 1/perCore(rates.Decode, on.cores))
	}
	if r.Spec.Sample.Tune { // steering its thumbnails takes little beside a large network
		took := float64(sampler.TrialBatches*sampler.TrialImages(r.Spec.Sample)) * (1/sample + judging)
		h.Total, h.phases = h.Total+took, h.phases+"trial "+FormatHours(took)+", "
	}
	h.Sample = h.steering + float64(drawn)/sample
	h.Evaluate = float64(w.Sample-r.Spec.Sample.Images) / sample
	// A classifier's batch has work for so many threads of one machine and no more.
	// Its rate is that of one GPU.
	lanes, cards := choice.Current().Lanes(), len(device.Cards(choice.Current()))
	for network, images := range w.Classifiers {
		useful := min(oneMachine, (r.Spec.Evaluate.Batch+lanes-1)/lanes)
		if network != config.ClassifierWRN {
			useful = min(on.cores, useful*r.Spec.Evaluate.Replicas)
		}
		h.Evaluate += float64(images) / perCore(float64(cards)*rates.Classifiers[network], max(1, useful))
	}
	h.Total += h.Latents + h.Finetune + h.Sample + h.Evaluate
	return h
}

// Local is the time on this machine with the config's workers.
func Local(r *runplan.Plan, rates *Rates) *Hours {
	return hours(r, rates, machines{count: r.Spec.Workers.Count, threads: runplan.Streams(r.Spec.Workers), cores: rates.Cores})
}

// FormatHours is a duration in the unit that people would use.
func FormatHours(hours float64) string {
	d := time.Duration(hours * float64(time.Hour))
	switch {
	case hours > 1e5:
		return "over 10 years"
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case hours < 100:
		return fmt.Sprintf("%.1f h", hours)
	}
	return fmt.Sprintf("%.0f days", hours/24)
}

// OnCluster is the time on so many machines, each with one worker of so many threads.
func OnCluster(r *runplan.Plan, rates *Rates, count, threads int) *Hours {
	each := choice.Current().Streams(threads)
	m := machines{count: count, threads: each, cores: count * each}
	if count > 1 {
		m.link = gigabit
	}
	return hours(r, rates, m)
}
