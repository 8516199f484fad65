package blob

import (
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// A patch has so many samples a side, and reaches so many radii from its middle. Places lie in a grid of so many cells
// a side. Source: the finest that the noise of a few hundred units allows.
const side, reach, grid = 15, 2.5, 12

// A Model has, for each class, a blob's mean patch at contrast 1, the probabilities of its places, and the mean and the
// standard deviation of the logarithms of its radius and of its contrast. All are zero for a class without a blob.
type Model struct {
	Image  device.Shape
	Values []float32 // [class][value]
}

// NewModel has no blobs.
func NewModel(s device.Shape, classes int) Model {
	return Model{s, make([]float32, classes*valuesLen(s))}
}

func valuesLen(s device.Shape) int { return s.C*side*side + grid*grid + 4 }

func (m Model) of(class int) []float32 {
	return m.Values[class*valuesLen(m.Image):][:valuesLen(m.Image)]
}

func (m Model) split(values []float32) (patch, places, moments []float32) {
	n := m.Image.C * side * side
	return values[:n], values[n:][:grid*grid], values[n+grid*grid:][:4]
}

// Has reports whether a class has a blob.
func (m Model) Has(class int) bool {
	_, places, _ := m.split(m.of(class))
	return linalg.Sum(places) > 0
}

// Draw returns a blob of a class, if the class has one.
func (m Model) Draw(class int, random *draws.Stream) (b Blob, ok bool) {
	if !m.Has(class) {
		return b, false
	}
	_, places, moments := m.split(m.of(class))
	cell := 0
	for u := float32(random.Float64()); cell < len(places)-1 && u >= places[cell]; cell++ {
		u -= places[cell]
	}
	within := func(cell, pixels int) float32 {
		return float32((float32(cell)+float32(random.Float64()))*float32(pixels)/grid) - 0.5
	}
	// A uniform distribution has no tail, where a blob would be too faint to see.
	uniform := func(mean, deviation float32) float32 {
		return linalg.Exp(mean + float32(deviation*float32(random.Uniform(-math.Sqrt(3), math.Sqrt(3)))))
	}
	return Blob{Y: within(cell/grid, m.Image.H), X: within(cell%grid, m.Image.W), Radius: uniform(moments[0], moments[1]), Contrast: uniform(moments[2], moments[3])}, true
}

// Paint adds a class's patch to an image, at the blob's place, size and contrast.
func (m Model) Paint(image []float32, class int, b Blob) {
	patch, _, _ := m.split(m.of(class))
	area := m.Image.H * m.Image.W
	for i := range image {
		y := (float32(i%area/m.Image.W) - b.Y) / (reach * b.Radius)
		x := (float32(i%m.Image.W) - b.X) / (reach * b.Radius)
		if max(y, -y, x, -x) < 1 {
			v := bilinear(patch[i/area*side*side:], side, side, float32((y+1)*(side/2)), float32((x+1)*(side/2)))
			image[i] = min(max(image[i]+float32(b.Contrast*v), -1), 1)
		}
	}
}

// window returns the weight of a patch's sample, which falls to zero at the patch's reach.
func window(i int) float32 {
	y, x := i/side-side/2, i%side-side/2
	return min(max((side/2-linalg.Sqrt(float32(y*y+x*x)))/2, 0), 1)
}

// bilinear interpolates a plane. It repeats the pixels at the edges.
func bilinear(plane []float32, h, w int, y, x float32) float32 {
	y, x = min(max(y, 0), float32(h-1)), min(max(x, 0), float32(w-1))
	row, column := int(y), int(x)
	between := func(a, b, t float32) float32 { return a + float32(t*(b-a)) }
	along := func(row int) float32 {
		return between(plane[row*w+column], plane[row*w+min(column+1, w-1)], x-float32(column))
	}
	return between(along(row), along(min(row+1, h-1)), y-float32(row))
}
