package latent

import (
	"math"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

const barSide = 16

// bar draws a bright bar on a dark ground, at some distance from the centre. At angle 0 it is horizontal.
func bar(angle, offset float64) (plane []float32) {
	sin, cos := math.Sincos(angle)
	for y := range barSide {
		for x := range barSide {
			d := float64(pose.Coordinate(y, barSide))*cos + float64(pose.Coordinate(x, barSide))*sin - offset
			plane = append(plane, float32(1.6*math.Exp(-d*d/0.06)-0.8))
		}
	}
	return plane
}

// fitBars fits one class of bars, whose angles are a function of a uniform number.
func fitBars(t *testing.T, angle func(uniform float64) float64) *Mixture {
	t.Helper()
	const n = 400
	m := New(Choose(device.Shape{C: 1, H: barSide, W: barSide}, 1, 1, n, 1), 0)
	for round := range Rounds {
		sum := make([]float32, m.Dim())
		for i := range n {
			s := random.Stream(uint64(i), 7, draws.Start)
			m.Contribute(clip.NewVector(sum), bar(angle(s.Float64()), 1.4*s.Float64()-0.7), 0)
		}
		if err := m.Update(round, sum); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func anyAngle(u float64) float64      { return 2 * math.Pi * u }
func axisAngle(u float64) float64     { return math.Pi / 2 * math.Floor(4*u) }
func diagonalAngle(u float64) float64 { return axisAngle(u) + math.Pi/4 }

// disc returns the pixels that every rotation keeps within the image.
func disc(plane []float32) (inside []float32) {
	for i, v := range plane {
		if x, y := pose.Coordinate(i%barSide, barSide), pose.Coordinate(i/barSide, barSide); x*x+y*y < 0.9 {
			inside = append(inside, v)
		}
	}
	return inside
}

func TestOrientationTurnsEdgesHorizontal(t *testing.T) {
	for degrees := 0.0; degrees < 360; degrees += 17 {
		angle := degrees * math.Pi / 180
		plane := bar(angle, 0.5)
		a, axial := orientationOf(plane, barSide)
		turned := warped(a, plane, barSide, barSide)
		// Which side counts as bright is open for a bar.
		if d := min(distance(disc(turned), disc(bar(0, 0.5))), distance(disc(turned), disc(bar(0, -0.5)))); d > 0.1 || math.Abs(float64(axial)-math.Cos(4*angle)) > 0.2 {
			t.Errorf("%g°: %.3f from a horizontal bar, and cos 4θ is %.2f", degrees, d, axial)
		}
	}
}

// crookedness is the share of a plane's variance that lies along its dominant edges, and cos 4θ of these.
func crookedness(plane []float32) (share float64, axial float32) {
	a, axial := orientationOf(plane, barSide)
	turned := warped(a, plane, barSide, barSide)
	_, whole := meanAndDeviation(turned)
	for y := range barSide {
		_, along := meanAndDeviation(turned[y*barSide:][:barSide])
		share += along * along / (whole * whole) / barSide
	}
	return share, axial
}

func TestBarsStayStraightAndKeepTheirAngles(t *testing.T) {
	testtier.Need(t, "judges the images of a frozen format")
	t.Parallel()
	const drawn = 200 // the mean of cos 4θ has a deviation of 0.05 at most
	for name, c := range map[string]struct {
		angle func(float64) float64
		axial float64
	}{"any": {anyAngle, 0}, "axes": {axisAngle, 1}, "diagonals": {diagonalAngle, -1}} {
		m := fitBars(t, c.angle)
		var crooked, axial, horizontal float64
		for i := range drawn {
			x := m.Sample(0, random.Stream(uint64(i), 0, draws.Mixture)).Values
			share, cos4 := crookedness(x)
			crooked, axial = crooked+share/drawn, axial+float64(cos4)/drawn
			if a, _ := orientationOf(x, barSide); linalg.Abs(a[1]) < 0.5 {
				horizontal += 1.0 / drawn
			}
		}
		if crooked > 0.25 || math.Abs(axial-c.axial) > 0.3 || horizontal > 0.7 {
			t.Errorf("%s: samples have %.2f of their variance along their edges, cos 4θ of %.2f, and %.2f are horizontal", name, crooked, axial, horizontal)
		}
	}
}

func TestImagesWithAnUprightAreNotRotated(t *testing.T) {
	if m := fitBars(t, func(u float64) float64 { return 1.6 * (u - 0.5) }); m.isOriented() {
		t.Error("bars within 45° of the horizontal are rotated")
	}
}

const orientedInPyTorch = `
import json, sys, torch, mixture
tensors, samples = json.load(sys.stdin)
fitted = {t["Name"]: torch.tensor(t["Data"]).reshape(t["Dims"]) for t in tensors}
for *normals, values, edges, spread in samples:
    queue = iter([[0.0], *normals])
    start, own = mixture.sample(fitted, torch.tensor([0]), lambda *shape: torch.tensor(next(queue)).reshape(shape))
    torch.testing.assert_close(start.values.flatten(), torch.tensor(values), atol=5e-3, rtol=0)
    torch.testing.assert_close(start.edges.flatten(), torch.tensor(edges), atol=5e-3, rtol=0)
    torch.testing.assert_close(own, torch.tensor(spread))
`

func TestPyTorchRotatesAlike(t *testing.T) {
	m := fitBars(t, anyAngle)
	for _, axial := range []float32{0.25, -0.25} { // half of the samples snap to an axis, or to a diagonal
		m.mean(0)[m.Frequencies] = axial * m.axisUnit()
		var samples [][][]float32
		for i := range uint64(8) {
			start, s := m.Sample(0, random.Stream(i, 0, draws.Mixture)), random.Stream(i, 0, draws.Mixture)
			s.Float64() // chose the component
			samples = append(samples, [][]float32{normals(s, m.Directions), normals(s, m.area()), normals(s, 4), start.Values, start.Edges, {float32(start.Spread)}})
		}
		inPyTorch(t, orientedInPyTorch, []any{append(m.tensors(), m.tables()...), samples})
	}
}
