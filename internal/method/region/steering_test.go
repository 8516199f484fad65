package region

import (
	"errors"
	"testing"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
)

// patches has one region of two kinds, which is bright or dark.
func patches(random *draws.Stream) scene {
	s, kind := newScene(0), random.Intn(2)
	s.ellipse(random.Uniform(10, 22), random.Uniform(10, 22), 9, 9, kind, flat(0.5-float32(kind)))
	return s
}

// steer descends along the regions' gradient alone, without painting.
func steer(t *testing.T, m *model, encoder *vit.Model, c sampler.Cohort) {
	const steps, rate = 24, 0.03
	g, pass, one := statistics.NewGraph(shape, encoder), link{model: m}.NewPass(), device.Shape{C: 1, H: 1, W: 1}
	momentum := device.Momentum{Velocity: g.Input("velocity", shape), Variance: g.Input("variance", shape), Averaging: g.Input("averaging", one), X: g.Image, Gain: 1}
	if momentum.G, _, momentum.Smoothing = pass.Filters(g); encoder != nil {
		_, net := pooled.New(m.Encoder).Encode(g)
		values, direction := pass.Tokens(g, net)
		momentum.G, momentum.Smoothing = g.Pullback(values, direction, g.Image), m.Encoder.Smoothing
	}
	g.Momentum(momentum)
	g.Step(g.Image, momentum.Velocity, g.Input("rate", one))
	g.Output(statistics.ImageName, g.Image)
	p, err := g.Compile(cpu.New())
	must(t, err)
	must(t, p.WithStream(func(s device.Stream) (err error) {
		for lane, image := range c.Images {
			err = errors.Join(err, s.SetInput(statistics.ImageName, lane, image), s.SetInput("rate", lane, []float32{rate}), s.SetInput("averaging", lane, []float32{1}))
		}
		state := pass.Begin(c, 0)
		for range steps {
			for lane := 0; lane < len(c.Images) && encoder != nil; lane++ {
				c.Crops[lane] = m.Encoder.Crop(c.Annotations[lane].Objects, c.Random)
				err = errors.Join(err, s.SetInput(statistics.BoxName, lane, c.Crops[lane]))
			}
			err = errors.Join(err, state.Schedule(s), s.Run(), state.Observe(s))
		}
		for lane, image := range c.Images {
			err = errors.Join(err, s.Output(statistics.ImageName, lane, image))
		}
		return err
	}))
}

// The images begin as faint noise, in which a region has its kind's sign half of the time, and 14 of 16 have with probability 0.002.
func TestSteeringDrawsEachKindWithinItsMask(t *testing.T) {
	t.Parallel()
	for name, encoder := range map[string]*vit.Model{"filters": nil, "encoder": vit.Random(1)} {
		m := fitted(t, regions.Schema{Kinds: []string{"bright", "dark"}}, patches, encoder)
		c := sampler.Cohort{Random: phasetest.Random(0), Crops: make([][]float32, 16)}
		for i := range c.Crops {
			image := make([]float32, shape.Len())
			c.Random.Normals(image)
			c.Images, c.Annotations = append(c.Images, linalg.Scaled(0.02, image)), append(c.Annotations, regions.FromMask(side, side, patches(phasetest.Random(1e6+i)).mask))
		}
		steer(t, m, encoder, c)
		var contrasts []float32
		right := 0
		for i, a := range c.Annotations {
			var sums, pixels [2]float32
			for p, v := range a.Mask {
				sums[min(v, 1)], pixels[min(v, 1)] = sums[min(v, 1)]+c.Images[i][p], pixels[min(v, 1)]+1
			}
			contrast := (sums[1]/pixels[1] - sums[0]/pixels[0]) * float32(1-2*a.Objects[0].Kind)
			if contrasts = append(contrasts, contrast); contrast > 0.05 {
				right++
			}
		}
		if right < 14 {
			t.Errorf("%s: the regions stand out by %.2f, and the real ones by 0.5", name, contrasts)
		}
	}
}

func TestNoisyMeansOfTheGuideSteerLess(t *testing.T) {
	l, textures, encoder := link{model: &model{settings: settings{Steering: defaultSteering}}}, statistics.Info{}, statistics.Info{Encoder: "hash"}
	if l.Damping(textures, 0.5) != 1 || l.Damping(encoder, 4) >= 1 || l.Damping(textures, 4) >= l.Damping(encoder, 4) {
		t.Error("textures must yield first, and only to much noise")
	}
}
