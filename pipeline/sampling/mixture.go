package sampling

import (
	"cmp"
	"fmt"
	"math"

	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format3"
	"github.com/dploda/dploda/pipeline/results"
)

// MixtureFile lies beside the adapter of a run whose images start from a mixture.
const MixtureFile = "mixture.safetensors"

// starts is a mixture, and how much noise its samples get.
type starts struct {
	*format3.Mixture
	noise float64
}

// of is the sample that a request starts from.
func (s *starts) of(r *diffusion.Request, random *draws.Draws) format3.Start {
	return s.Sample(r.Class, random.Stream(r.Index, 0, draws.Mixture))
}

// attachMixture makes the generator's images start from the mixture in a file.
func (g *Generator) attachMixture(how results.Starts, file []byte) error {
	if how.Hash != sha256Hex(file) {
		return fmt.Errorf("%s is damaged, or another run's", MixtureFile)
	}
	m, err := format3.Decode(file)
	if err != nil {
		return fmt.Errorf("%s %w", MixtureFile, err)
	}
	codec := g.Base.Codec()
	if s := cmp.Or(codec.Latent, codec.Image); m.Classes != len(g.Classes) || m.Shape != [3]int{s.C, s.H, s.W} {
		return fmt.Errorf("%s has %d classes of %v values, which do not fit the adapter and its base", MixtureFile, m.Classes, m.Shape)
	}
	g.starts = &starts{m, how.Noise}
	return nil
}

// start gives a request a sample of the mixture, and the timestep whose noise is in proportion to
// the spread of its component: a smooth image keeps its faint texture, a varied one gets new edges.
func (d *Drawer) start(r *diffusion.Request, random *draws.Draws) {
	start := d.starts.of(r, random)
	r.Start, r.Guide = start.Values, start.Guide
	spread := start.Spread
	if d.Sampler.Codec.Replicate {
		spread *= math.Sqrt(3) // the noise of three channels averages out
	}
	if r.From = min(d.Sampler.Tables.TimestepOf(d.starts.noise*spread), d.Times.To-1); d.starts.noise == 0 {
		r.From = -1
	}
}
