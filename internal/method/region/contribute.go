package region

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
)

// counted is an image's item in the stages that count objects.
func (f *fit) counted(objects []object, class int, labels attributes.Row) item {
	_, width := f.sumLayout(f.stage())
	values, primary := make([]float32, width), len(f.Kinds)
	if len(objects) > 0 {
		primary = objects[0].kind
	}
	switch f.stage() {
	case primaryStage:
		values[primary] = 1
		return item{class, values}
	case effectStage:
		residual := linalg.Scaled(-1, row(f.primaries, class, len(f.Kinds)+1))
		residual[primary]++
		f.effects.Add(values, class, labels, residual, 1)
		return item{0, values}
	}
	numbers := make([]int, 2*len(f.Kinds))
	for _, o := range objects[1:] {
		numbers[2*o.kind+int(o.role/nested)]++
	}
	for i, n := range numbers {
		if bin, _ := slices.BinarySearch(counts[:], n+1); bin > 0 {
			values[i*bins+bin-1] = 1
		}
	}
	return item{primary, values}
}

// coded is an object's values in the stages on codes.
func (f *fit) coded(code []float32, group int, layout []float32) []float32 {
	const outlier = 4
	linalg.AddScaled(code, -1, row(f.means, group, codeTerms))
	if f.stage() == deviationStage {
		linalg.Rectify(code)
	}
	if f.stage() < covarianceStage {
		return code
	}
	code = code[:frameTerms]
	for i, deviation := range row(f.deviations, group, codeTerms)[:frameTerms] {
		code[i] /= deviation
	}
	linalg.Clamp(code, outlier)
	values := make([]float32, linalg.Triangle(frameTerms))
	linalg.AddOuter(values, code)
	for _, v := range layout {
		values = append(values, linalg.Scaled(v, code)...)
	}
	return values
}

// network is the statistics.Network of all feature maps.
type network struct{ *model }

func (n network) Record(g *statistics.Graph) device.Value {
	if n.Encoder == nil {
		return concat(g, n.filtered(g))
	}
	_, net := pooled.New(n.Encoder).Encode(g)
	if net == nil {
		return g.Image
	}
	return concat(g, n.layerTokens(net))
}

func (n network) Augment(s device.Stream, lane int, x statistics.Example) (err error) {
	for i, box := range n.boxes(x) {
		input := n.maps[i].name + ".box"
		if n.maps[i].encoded() {
			input = statistics.BoxName
		}
		err = errors.Join(err, s.SetInput(input, lane, box))
	}
	return err
}

// boxes draws a crop for each map.
func (m *model) boxes(x statistics.Example) (boxes [][]float32) {
	for _, f := range m.maps {
		if f.encoded() {
			boxes = append(boxes, m.Encoder.Crop(x.Objects, x.Random))
		} else {
			boxes = append(boxes, f.crop(x.Objects, m.image(), x.Random))
		}
	}
	return boxes
}

// outsideGain weighs the features outside all regions, which only tell how the images of one category differ from another's.
// Source: trials on the sets of tools/pairs.py.
const outsideGain = 0.6

func (s settings) outsideGain() float32 { return outsideGain * float32(min(len(s.Kinds)-1, 1)) }

// contrasts are the features of each kind of an image, from the maps of its crops, which it wipes. The inside and the edge are
// relative to the outside, so that what all of an image shares cancels. A zone that no crop shows has no contrast.
func (m *model) contrasts(a regions.Annotation, maps [][]float32, example func(crop int) statistics.Example) []float32 {
	kinds, pools := m.kindsOf(a), make([][]*pool, len(m.maps))
	for crop, values := range maps {
		for j, box := range m.boxes(example(crop)) {
			f := m.maps[j]
			c := f.cover(a, kinds, box)
			for i := range kinds {
				if crop == 0 {
					pools[j] = append(pools[j], f.newPool())
				}
				pools[j][i].add(f, values, c.weights(i))
			}
			values = values[f.tokens()*f.dim():]
		}
		clear(maps[crop])
	}
	all := make([]float32, len(kinds)*zones*m.dim)
	for j, f := range m.maps {
		for i, p := range pools[j] {
			around := p.around(f)
			for zone := range zones {
				dst := row(all, i*zones+zone, m.dim)[f.at:][:f.dim()]
				if zone == outside {
					linalg.AddScaled(dst, m.outsideGain(), around)
				} else {
					linalg.AddScaled(dst, 1, p.contrast(f, zone, around))
				}
			}
			clear(p.sums)
		}
	}
	return all
}

// around is the mean outside or, where regions take the whole image, the mean of all zones.
func (p *pool) around(f featureMap) []float32 {
	const fallback = 0.01
	weights := []float32{outside: 1, inside: fallback, edge: fallback}
	return linalg.Scaled(1/linalg.Dot(weights, p.weights[:]), linalg.Combine(p.sums[:len(weights)*f.dim()], weights))
}

func (p *pool) contrast(f featureMap, zone int, around []float32) []float32 {
	const unseen = 0.01
	sum := slices.Clone(row(p.sums, zone, f.dim()))
	if zone <= edge {
		linalg.AddScaled(sum, -p.weights[zone], around)
	}
	return linalg.Scaled(1/(p.weights[zone]+unseen), sum)
}
