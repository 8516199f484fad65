package forecast

import (
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Latents is what a base's autoencoder takes. It costs no ε.
type Latents struct {
	Autoencoder string `json:"autoencoder_sha256"`
	Shape       [3]int `json:"shape"` // of a latent: channels, height, width
	// MemoryBytes are the latents of the nominal number of images, which each process that has
	// workers holds; ImageBytes are these images, of which most may lie on the disk.
	MemoryBytes int64 `json:"memory_bytes"`
	ImageBytes  int64 `json:"image_bytes"`
	// EncoderBytes and DecoderBytes are what a worker needs while it computes either.
	EncoderBytes int64 `json:"encoder_bytes"`
	DecoderBytes int64 `json:"decoder_bytes"`
}

// LatentsOf is nil where the network sees pixels.
func LatentsOf(r *runplan.Plan) (*Latents, error) {
	a, codec := r.Base.Autoencoder, r.Base.Codec()
	if a == nil {
		return nil, nil
	}
	encoder, err := a.Encoder(choice.Current(), runplan.Threads(r.Spec.Workers), codec.Image)
	if err != nil {
		return nil, err
	}
	decoder, err := a.Decoder(choice.Current(), runplan.Threads(r.Spec.Workers), codec.Image)
	if err != nil {
		return nil, err
	}
	n, z := int64(r.Spec.Data.NominalSize), codec.Latent
	return &Latents{
		Autoencoder: a.Hash, Shape: [3]int{z.C, z.H, z.W}, MemoryBytes: 4 * n * int64(z.Len()), ImageBytes: n * int64(codec.Size()),
		EncoderBytes: encoder.Memory(), DecoderBytes: decoder.Memory(),
	}, nil
}

// Text is the forecast for people; unit is the run's.
func (l *Latents) Text(unit string) string {
	each := ""
	if unit == ledger.UnitGroup.String() {
		each = ", for one image a unit"
	}
	return fmt.Sprintf("latents: %dx%dx%d by a public autoencoder (sha256 %.12s…), at no ε; %s of them beside %s of images%s; a worker takes %s to encode and %s to decode",
		l.Shape[0], l.Shape[1], l.Shape[2], l.Autoencoder, terminal.Bytes(l.MemoryBytes), terminal.Bytes(l.ImageBytes), each, terminal.Bytes(l.EncoderBytes), terminal.Bytes(l.DecoderBytes))
}

// GPUMemory returns the least that fine-tuning takes of a GPU's memory, in bytes, and says so to people. It is for this
// process's GPUs. Without one it is for any in bfloat16, and only for a text-to-image base: others fit every card.
func GPUMemory(r *runplan.Plan) (least int64, text string, _ error) {
	w := r.Spec.Workers
	gpu, here := dpsgd.Fitted(choice.Process().Part(0, w.Count).Device, r.Spec, w.Count, runplan.Threads(w)).(device.Bounded)
	if r.Network == nil || !here && r.Base.Text == nil {
		return 0, "", nil
	}
	list, err := r.Network.List()
	if err != nil {
		return 0, "", err
	}
	if here {
		lanes, least := gpu.Room(list)
		return least, fmt.Sprintf("fine-tuning needs %s of the GPU's memory in %s; %s are free, for micro-batches of %d",
			terminal.Bytes(least), choice.Process().Precision(), terminal.Bytes(gpu.Free()), lanes), nil
	}
	least, err = cuda.LeastMemory(list, cuda.BFloat16)
	if err != nil { // a network that no GPU takes may still run on the processor
		return 0, "", nil
	}
	older, err := cuda.LeastMemory(list, cuda.SIMT)
	return least, fmt.Sprintf("fine-tuning needs %s of a GPU's memory in bf16, and %s in f32-simt", terminal.Bytes(least), terminal.Bytes(older)), err
}

// GarbagePercent is how far the program lets its heap grow beyond what is live, which is half of Go's default.
// The heap is mostly numbers, which a collection need not read.
const GarbagePercent = 50

// withGarbage returns the peak of a heap that has so many live bytes. Every step leaves garbage, so a run reaches it.
func withGarbage(live int64) int64 { return live + live*GarbagePercent/100 }

// Memory returns the peak of the run's processes together, in bytes, with the nominal number of images
// in each. l may be nil.
func Memory(r *runplan.Plan, l *Latents) (int64, error) {
	worker, err := workerMemory(r)
	if err != nil {
		return 0, err
	}
	w, d := r.Spec.Workers, r.Spec.Data
	processes, readers := int64(1), int64(1)
	var live int64
	if w.Processes {
		processes = int64(w.Count)
		readers = processes + 1
		live = coordinatorMemory(r)
	}
	if l != nil {
		network, err := denoiserMemory(r)
		if err != nil {
			return 0, err
		}
		// Sampling keeps the network's streams while it decodes.
		worker = max(worker, r.HostBytes(0)+max(l.EncoderBytes, network+l.DecoderBytes))
		live += processes * (l.MemoryBytes + 4*int64(r.Base.Autoencoder.Parameters()))
	}
	live += int64(w.Count) * worker
	// The footprint is measured, and has its garbage.
	return withGarbage(live) + readers*dataset.Footprint(d.Kind, d.NominalSize, r.Base.Codec().Image.Len()), nil
}

// coordinatorMemory returns the bytes of the networks that a coordinator holds in a process of its own.
func coordinatorMemory(r *runplan.Plan) int64 {
	bytes := r.HostBytes(0)
	if e := r.Encoder; e != nil {
		const weightsPerLayer = 12 // times the squared width
		bytes += 4 * weightsPerLayer * int64(e.Layers*e.Width*e.Width)
	}
	return bytes
}

// workerMemory compiles the training step and returns what a worker takes, in bytes.
func workerMemory(r *runplan.Plan) (int64, error) {
	if r.Network == nil {
		return r.HostBytes(runplan.Threads(r.Spec.Workers)) + r.Trainer.Forecast().CacheBytes, nil
	}
	list, err := r.Network.List()
	if err != nil {
		return 0, err
	}
	exe, err := device.Within(choice.Current(), list).Compile(list)
	if err != nil {
		return 0, err
	}
	defer device.Close(exe)
	var cache int64 // one phase's at a time
	for _, p := range r.Phases {
		cache = max(cache, p.Forecast().CacheBytes)
	}
	m, threads := exe.Memory(), runplan.Streams(r.Spec.Workers)
	onEach := m.Streams(threads / runplan.Cards(r.Spec.Workers)) // one GPU must have room for these
	return m.Weights + int64(onEach)*(m.ArenaPerStream+m.GradientPerStream) + r.HostBytes(threads) + cache, nil
}

// denoiserMemory compiles the networks of sampling and returns what they take in a worker, in bytes.
func denoiserMemory(r *runplan.Plan) (bytes int64, err error) {
	w := r.Spec.Workers
	g, err := r.Untrained(choice.Current(), runplan.Threads(w))
	if err != nil {
		return 0, err
	}
	d, err := g.Denoiser()
	if err != nil {
		return 0, err
	}
	streams := int64(d.Adapted.Memory().Streams(runplan.Streams(w) / runplan.Cards(w)))
	for _, exe := range []device.Executable{d.Adapted, d.Base} {
		if exe != nil {
			m := exe.Memory()
			bytes += m.Weights + streams*m.ArenaPerStream
			device.Close(exe)
		}
	}
	return bytes, nil
}
