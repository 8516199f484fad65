package stablediffusion_test

import (
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/internal/stablediffusion"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// published is the config of Stable Diffusion 1.5 or 2.1, for images of so many pixels a side.
func published(t testing.TB, version string, pixels int) denoiser.Config {
	content, err := os.ReadFile("testdata/" + version + ".json")
	must(t, err)
	c, _, err := stablediffusion.Parse(content)
	must(t, err)
	return c.Resized(pixels/8, pixels/8)
}

// random is n numbers of about this size. 65,537 of them repeat, since drawing 860 million takes longer than a step.
func random(n int, size float32) []float32 {
	values := make([]float32, n)
	first := values[:min(n, 1<<16+1)]
	draws.New(draws.SeedKey(uint64(n), "bench")).Stream(0, 0, draws.Init).Normals(first)
	for i := range first {
		first[i] *= size
	}
	for at := len(first); at < n; {
		at += copy(values[at:], first)
	}
	return values
}

type randomText struct{}

func (randomText) Shape() (tokens, width int)          { return 77, 768 }
func (randomText) Embed(p []string) ([]float32, error) { return random(len(p)*77*768, 1), nil }

// BenchmarkPrivateStep is a worker's part of a step of Stable Diffusion 1.5 at 256 pixels, with random weights:
// 16 examples, and LoDA of rank 4. tools/bench_stable_diffusion.py compares it with PyTorch.
func BenchmarkPrivateStep(b *testing.B) {
	c := published(b, "1.5", 256)
	params, err := denoiser.Parameters(c)
	must(b, err)
	var tensors []safetensors.Tensor
	for _, p := range params {
		values := random(p.Len(), 0.02)
		for i := 0; i < len(values) && p.Module.Role == denoiser.RoleNorm && p.Name == p.Module.Name+".weight"; i++ {
			values[i]++
		}
		tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: values})
	}
	base, err := denoiser.FromTensors(c, tensors)
	must(b, err)
	must(b, base.UseTextEncoder(randomText{}))
	for _, target := range []string{adapter.TargetConv, adapter.TargetAttention} {
		b.Run(target, func(b *testing.B) {
			debug.FreeOSMemory()
			g, step := privateStep(b, base, target)
			step() // touches all memory
			start := bench.ProcessTime()
			for b.Loop() {
				step()
			}
			examples := float64(b.N * g.Lanes)
			b.ReportMetric(b.Elapsed().Seconds()/examples, "s/example")
			b.ReportMetric((bench.ProcessTime()-start).Seconds()/examples, "cpu-s/example")
			b.ReportMetric(float64(g.Mechanism.GradientDim()), "parameters")
		})
	}
}

func privateStep(b *testing.B, base *denoiser.Base, target string) (*task.Gradient, func()) {
	spec := adapter.Spec{Kind: adapter.LoDA, Rank: 4, Alpha: 4, Nonlinearity: adapter.SiLU, Targets: []string{target}, Classes: 1, Prompts: []string{"x"}}
	list, err := task.TrainList(base.Config, spec, device.PerExample)
	must(b, err)
	dev, weights, latent := cpu.New(), random(list.Trainable(), 0.02), device.Shape{C: 4, H: 32, W: 32}
	n := dev.Lanes()
	g := &task.Gradient{
		Lanes: n, Copies: 1, Threads: runtime.GOMAXPROCS(0), Units: dataset.EachImage(n), Time: base.Config.TimeTable(1000),
		Latents: &autoencoder.Latents{Shape: latent, Values: slices.Collect(slices.Chunk(random(n*latent.Len(), 1), latent.Len()))},
		Preparation: &diffusion.Preparation{
			Prediction: diffusion.Epsilon, Codec: diffusion.Codec{Latent: latent, Factor: 1}, Times: diffusion.Range{To: 1000}, Mix: diffusion.LabelDrop(0), NoLabel: 1,
		},
	}
	g.Data, err = dataset.NewMemory(1, 1, 1, spec.Prompts, make([]uint8, n), make([]uint16, n))
	must(b, err)
	g.Preparation.Tables, err = diffusion.NewTables(diffusion.Linear, 1000)
	must(b, err)
	g.Mechanism, err = plan.New(plan.Spec{Phase: "finetune", SampleRate: 0.1, Nominal: 10 * n, NoiseMultiplier: 1, ClipNorm: 1e-3, Dim: len(weights), Steps: 1})
	must(b, err)
	g.Executable, err = dev.Compile(list)
	must(b, err)
	must(b, base.SetPrompted(g.Executable, list, spec.Prompts, func(name string) []float32 {
		if p := list.Params()[slices.IndexFunc(list.Params(), func(p device.Param) bool { return p.Name == name })]; p.Trainable {
			return weights[p.Offset:][:p.Len()]
		}
		return nil
	}))
	must(b, g.Prepare())
	ids := make([]uint32, n)
	for i := range ids {
		ids[i] = uint32(i)
	}
	return g, func() {
		sum := make([]int32, g.Mechanism.Dim+1)
		must(b, g.SetParameters(task.EncodeParameters(g.Mechanism.ClipNorm, weights)))
		must(b, g.Accumulate(b.Context(), 0, [32]byte{}, ids, sum))
		if !slices.ContainsFunc(sum[:len(weights)], func(v int32) bool { return v != 0 }) {
			b.Fatal("the step's sum is zero")
		}
	}
}
