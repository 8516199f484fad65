package encoder

import (
	"math"
	"math/cmplx"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
)

// slowEdge is one feature of Edges by its definition, in float64.
func slowEdge(image []uint8, side, channel, row, column int) float64 {
	filter := func(x, y float64) float64 { return max(0, 1-x*x-y*y) / 16 }
	if channel > 0 {
		turn, phase := cmplx.Rect(1, -math.Pi*float64((channel-1)/4)/6), math.Pi/2*float64((channel-1)%4)
		at := func(x, y float64) (window, wave float64) {
			z := complex(x, y) * turn
			return math.Exp(-(real(z)*real(z) + imag(z)*imag(z)/4) / 1.28), math.Cos(0.75*math.Pi*real(z) + phase)
		}
		mass, mean := 0.0, 0.0
		for i := range 25 {
			window, wave := at(float64(i%5-2), float64(i/5-2))
			mass, mean = mass+window, mean+window*wave
		}
		filter = func(x, y float64) float64 {
			window, wave := at(x, y)
			return window * (wave - mean/mass) / mass
		}
	}
	tent := func(i, cell int) float64 {
		return max(0, 1-math.Abs((float64(i)+0.5)*7/float64(side)-0.5-float64(cell)))
	}
	sum, weights := 0.0, 0.0
	for p := range image {
		w, response := tent(p/side, row)*tent(p%side, column), 0.0
		for i := 0; i < 25 && w > 0; i++ {
			if x, y := p%side+i%5-2, p/side+i/5-2; min(x, y) >= 0 && max(x, y) < side {
				response += filter(float64(i%5-2), float64(i/5-2)) * float64(image[y*side+x]) / 255
			}
		}
		sum, weights = sum+w*max(response, 0), weights+w
	}
	return math.Sqrt(sum / weights)
}

func TestEdgesByDefinition(t *testing.T) {
	images := shades(1)
	images.c = 1
	n, err := Edges(images.h)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := n.Table(t.Context(), cpu.New(), 1, images)
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range rows.RawRowView(1) {
		if want := slowEdge(images.Image(1), images.h, i/49, i%49/7, i%7); math.Abs(got*got-want*want) > 1e-6 {
			t.Fatalf("feature %d is %v, by definition %v", i, got, want)
		}
	}
}

// Stored teachers name the shipped encoder by this hash.
func TestTheShippedEncoderStays(t *testing.T) {
	e, err := Shipped()
	if err != nil {
		t.Fatal(err)
	}
	if e.Hash != "0d30b43a5cb6cade12fca4ad17a31e41875323994d86b28c2d0fa626199623f7" {
		t.Errorf("its hash is %s", e.Hash)
	}
}
