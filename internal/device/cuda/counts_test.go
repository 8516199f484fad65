package cuda

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
)

// countedCards are planned for, and never run on. The first is what the others are held against.
var countedCards = []driver.GPU{
	{Name: "H200", Major: 9}, {Name: "A100", Major: 8}, {Name: "RTX4090", Major: 8, Minor: 9}, {Name: "B200", Major: 10}, {Name: "RTX5090", Major: 12},
}

// counts are those of one pass in bfloat16. The bytes are of one image: each op's inputs and outputs once, without
// weights and whatever the caches hold. Neither is a speed.
type counts struct{ launches, bytes, copies float64 }

func count(tb testing.TB, card driver.GPU, l *device.OpList) (c counts) {
	tb.Helper()
	check := func(err error) {
		if tb.Helper(); err != nil {
			tb.Fatal(err)
		}
	}
	card.Simulated, card.Multiprocessors = true, 100
	table := simulation.Machine{Cards: 1}.Driver()
	table.GPUs = func() ([]driver.GPU, error) { return []driver.GPU{card}, nil }
	d, err := New(table, Options{Precision: BFloat16, Lanes: 1})
	check(err)
	e, err := d.Compile(l)
	check(err)
	defer device.Close(e)
	opened, err := e.NewStream()
	check(err)
	s := opened.(*stream)
	table.Launch = func(driver.Stream, driver.Launch) error {
		c.launches++
		return nil
	}
	s.launchAll(func(int) {})
	for _, op := range s.plan.list.Ops {
		switch op.(type) {
		case *device.Concat, *device.SliceChannels:
			c.copies++
		}
		values := slices.Concat(op.Reads(), op.Writes())
		if fields := reflect.Indirect(reflect.ValueOf(op)); fields.FieldByName("Accumulate").IsValid() && fields.FieldByName("Accumulate").Bool() {
			values = append(values, op.Writes()...) // it reads what it adds to
		}
		for _, v := range values {
			if v != device.NoValue {
				x := s.plan.layout(v)
				c.bytes += float64(int64(x.rows*8*chunks(x.C)) * x.format.size())
			}
		}
	}
	return c
}

type countedWork struct {
	name string
	list *device.OpList
}

// countedWorks are passes of private steps.
func countedWorks(tb testing.TB) (works []countedWork) {
	add := func(name string, c denoiser.Config, spec adapter.Spec) {
		l, err := task.TrainList(c, spec, device.PerExample)
		if err != nil {
			tb.Fatal(err)
		}
		works = append(works, countedWork{fmt.Sprintf("%s-rank%d", name, spec.Rank), l})
	}
	read := func(path string) denoiser.Config {
		content, err := os.ReadFile("../../../model/" + path)
		if err != nil {
			tb.Fatal(err)
		}
		c, _, err := pretrained.ParseConfig(content)
		if err != nil {
			tb.Fatal(err)
		}
		return c
	}
	loda := func(rank int) adapter.Spec {
		return adapter.Spec{Kind: adapter.LoDA, Rank: rank, Alpha: float64(rank), Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv}, Classes: 10}
	}
	cifar := unet.Defaults() // google/ddpm-cifar10-32
	cifar.BlockOutChannels, cifar.DownsamplePadding, cifar.AttentionHeadDim = []int{128, 256, 256, 256}, 0, 0
	cifar.DownBlockTypes = []string{"DownBlock2D", "AttnDownBlock2D", "DownBlock2D", "DownBlock2D"}
	cifar.UpBlockTypes = []string{"UpBlock2D", "UpBlock2D", "AttnUpBlock2D", "UpBlock2D"}
	for _, rank := range []int{8, 16, 32} {
		add("cifar", cifar.Resized(32, 32), loda(rank))
	}
	add("cifar-at-128", cifar.Resized(128, 128), loda(32))
	add("general", read("pretrained/builtin/general/config.json"), loda(8))
	sd := read("internal/stablediffusion/testdata/1.5.json").(denoiser.Prompted).WithTokens(77)
	lora := adapter.Spec{Kind: adapter.LoRA, Rank: 4, Alpha: 4, Targets: []string{adapter.TargetAttention}, Classes: 2, Prompts: []string{"a", "b"}}
	add("sd15-at-256", sd.Resized(32, 32), lora)
	add("sd15-at-512", sd.Resized(64, 64), lora)
	return works
}

// TestCounts holds what fusion is for: no scores and no copies in memory, on every card with tensor cores.
func TestCounts(t *testing.T) {
	works := countedWorks(t)
	for _, w := range works {
		if !slices.Contains([]string{"cifar-rank32", "sd15-at-512-rank4"}, w.name) {
			continue
		}
		h200, rtx := count(t, countedCards[0], w.list), count(t, countedCards[2], w.list)
		if rtx.launches > 1.1*h200.launches || rtx.bytes > 1.1*h200.bytes || rtx.bytes > 5e9 || rtx.copies+h200.copies > 0 {
			t.Errorf("%s: %+v on the card with the least shared memory, and %+v on an H200", w.name, rtx, h200)
		}
		if w.name == "cifar-rank32" && rtx.launches > count(t, countedCards[0], works[0].list).launches {
			t.Errorf("rank 32 takes %g launches, which is more than rank 8", rtx.launches)
		}
	}
}

// BenchmarkCounts needs no GPU, and takes no time of one: go test -run '^$' -bench Counts -benchtime 1x.
func BenchmarkCounts(b *testing.B) {
	for _, w := range countedWorks(b) {
		for _, card := range countedCards {
			b.Run(w.name+"/"+card.Name, func(b *testing.B) {
				c := count(b, card, w.list)
				b.ReportMetric(0, "ns/op") // leaves it out
				b.ReportMetric(c.launches, "launches/pass")
				b.ReportMetric(c.bytes/1e6, "MB/image")
			})
		}
	}
}
