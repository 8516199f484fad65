package runplan

import (
	"cmp"
	"crypto/sha256"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/worker"
)

// Threads is how many threads each worker uses.
func Threads(w config.Workers) int {
	if w.Threads > 0 {
		return w.Threads
	}
	return max(1, runtime.NumCPU()/w.Count)
}

// workerDevice returns the device of the first worker on this machine.
func workerDevice(w config.Workers) device.Device { return choice.Process().Part(0, w.Count).Device }

// Streams is how many micro-batches a worker of this process's device computes at once.
func Streams(w config.Workers) int { return workerDevice(w).Streams(Threads(w)) }

// Cards is how many GPUs a worker of this process's device has, or 1.
func Cards(w config.Workers) int { return len(device.Cards(workerDevice(w))) }

// MicroBatch is how many examples a stream of DP-SGD computes at once.
func (r *Plan) MicroBatch() int {
	w := r.Spec.Workers
	return cmp.Or(w.MicroBatch, dpsgd.Fitted(workerDevice(w), r.Spec, w.Count, Threads(w)).Lanes())
}

// HostBytes is what a fine-tuning worker holds besides its device's memory: the
// base, the trained weights with the sum that they came in and go out by, and
// each thread's sum.
func (r *Plan) HostBytes(threads int) int64 {
	base := 0
	for _, p := range r.Base.Parameters() {
		base += p.Len()
	}
	if e := r.Base.TextEncoder(); e != nil {
		base += e.Parameters()
	}
	const value = 4 // bytes
	return value * (int64(base) + int64(3+threads)*int64(r.Training().Dim))
}

// StartTraining is the task and the learner of DP-SGD before any private step.
func (r *Plan) StartTraining(w *phase.Worker) (worker.Task, *dpsgd.Learner, error) {
	_, learners, err := r.Learners(false, phase.Coordinator{})
	if err != nil {
		return nil, nil, err
	}
	t, err := r.Trainer.Task(r.Training().Total(), w)
	return t, learners[r.TrainerIndex].(*dpsgd.Learner), err
}

// PublicWorker computes on made-up images; their latents are blank.
func (r *Plan) PublicWorker(images dataset.Dataset, dev device.Device, threads int) *phase.Worker {
	return &phase.Worker{Data: images, Attributes: RandomAttributes(r.Attributes), Annotation: RandomAnnotations(r.Regions, images), Latents: r.BlankLatents(images.Len()), Units: dataset.EachImage(images.Len()), Device: dev, Threads: threads}
}

// RandomAttributes are public: uniform from a fixed key, and some unknown. It is nil for an empty schema.
func RandomAttributes(schema attributes.Schema) func(image int) attributes.Row {
	if len(schema) == 0 {
		return nil
	}
	return func(image int) attributes.Row {
		s, row := draws.New(draws.SeedKey(uint64(image), "probe attributes")).Stream(0, 0, draws.Noise), make(attributes.Row, len(schema))
		for j, a := range schema {
			row[j] = int16(s.Intn(len(a.Values)+1)) + attributes.Unknown
		}
		return row
	}
}

// RandomAnnotations are a function of each image's pixels alone. It is nil for an empty schema.
func RandomAnnotations(schema regions.Schema, images dataset.Dataset) func(image int) regions.Annotation {
	if schema.Empty() {
		return nil
	}
	_, h, w := images.Shape()
	return func(image int) regions.Annotation {
		return regions.Random(schema, h, w, draws.New(sha256.Sum256(images.Image(image))).Stream(0, 0, draws.Regions).Intn)
	}
}

// BlankLatents stand for those of n images where only time counts; nil where the network sees pixels.
func (r *Plan) BlankLatents(n int) *autoencoder.Latents {
	if r.Base.Autoencoder == nil {
		return nil
	}
	shape := r.Base.Codec().Latent
	return &autoencoder.Latents{Shape: shape, Values: slices.Repeat([][]float32{make([]float32, shape.Len())}, n)}
}

// RandomImages are public: uniform noise from a fixed key, of the classes in turn.
func RandomImages(image device.Shape, classes []string, n int) dataset.Dataset {
	s := draws.New(draws.SeedKey(0, "probe images")).Stream(0, 0, draws.Noise)
	pixels, labels := make([]uint8, n*image.Len()), make([]uint16, n)
	for i := range pixels {
		pixels[i] = uint8(s.Intn(256))
	}
	for i := range labels {
		labels[i] = uint16(i % len(classes))
	}
	m, err := dataset.NewMemory(image.C, image.H, image.W, classes, pixels, labels)
	if err != nil {
		panic(err) // the shapes above are right
	}
	return m
}
