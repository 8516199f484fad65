package guide

import (
	"errors"
	"reflect"
	"slices"
	"sync"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// oneStream has fewer streams than threads, as a GPU has, so that several goroutines share a stream's lanes.
type oneStream struct{ device.Device }

func (oneStream) Streams(int) int { return 1 }

func (d oneStream) Compile(l *device.OpList) (device.Executable, error) {
	e, err := d.Device.Compile(l)
	return sharing{e}, err
}

type sharing struct{ device.Executable }

func (e sharing) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	return &sharedStream{Stream: s}, err
}

type sharedStream struct {
	device.Stream
	reading sync.Mutex
}

func (s *sharedStream) Output(name string, lane int, dst []float32) error {
	s.reading.Lock()
	defer s.reading.Unlock()
	return s.Stream.Output(name, lane, dst)
}

func TestCohortsThatShareAStreamAreSteeredAsAlone(t *testing.T) {
	t.Parallel()
	const size, count = 4, 4
	encoder := vit.Random(1)
	s := newSettings(&phase.Run{Classes: []string{"a", "b"}}, [3]int{1, 12, 12}, [2]int{6, 6})
	own := tokens.ForRun(encoder, square, nil)
	s.Blocks, s.Steering.Cohort = []block{{"tokens", own}}, size
	s.Steering.Prepare.Steps, s.Steering.Enlarge.Steps, own.Encoder.Pass.Steps = 2, 1, 5
	r := newRelease(s)
	for _, m := range r.models {
		if _, err := m.kind.Prior(encoder, m.centre, make([]float32, m.dim)); err != nil {
			t.Fatal(err)
		}
		linalg.Fill(m.gains, 1)
	}
	steered := func(dev device.Device, together int) (images [][]float32) {
		steering, err := Link{r}.Compile(&sampler.Generator{Device: dev, Encoder: encoder, Threads: 3})
		var cohorts []sampler.Cohort
		for i := range count {
			c := sampler.Cohort{Class: i % 2, Random: phasetest.Random(i), Targets: map[string][][]float32{}}
			for range size {
				image, tokenMap := make([]float32, s.thumbnail().Len()), make([]float32, own.Tokens.Map.Len())
				c.Random.Normals(image)
				c.Random.Normals(tokenMap)
				c.Images, c.Targets[tokenmap.Name] = append(c.Images, linalg.Scaled(0.2, image)), append(c.Targets[tokenmap.Name], tokenMap)
			}
			cohorts = append(cohorts, c)
		}
		for some := range slices.Chunk(cohorts, together) {
			if err = errors.Join(err, steering.Prepare(t.Context(), some), steering.Enlarge(t.Context(), some)); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range cohorts {
			images = append(images, c.Images...)
		}
		return images
	}
	if !reflect.DeepEqual(steered(oneStream{cpu.New()}, count), steered(cpu.New(), 1)) {
		t.Error("the images differ")
	}
}
