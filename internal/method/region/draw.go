package region

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/region/outline"
	"github.com/dploda/dploda/internal/nn/draws"
)

// choose draws an index in proportion to the weights, and the last where all are zero.
func choose(weights []float32, random *draws.Stream) (i int) {
	for u := float32(float32(random.Float64()) * linalg.Sum(weights)); i < len(weights)-1 && u >= weights[i]; i++ {
		u -= weights[i]
	}
	return i
}

// histograms returns the histograms of the numbers of a kind's free and nested objects beside a primary one.
func (m *model) histograms(primary, kind int) (free, within []float32) {
	both := row(m.others, primary*len(m.Kinds)+kind, 2*bins)
	return both[:bins], both[bins:]
}

// chance returns the probability of an object of a kind, given the primary kind or none.
func (m *model) chance(primary, kind int) float32 {
	switch primary {
	case kind:
		return 1
	case len(m.Kinds):
		return 0
	}
	free, within := m.histograms(primary, kind)
	return 1 - float32((1-linalg.Sum(free))*(1-linalg.Sum(within)))
}

// weights are the probabilities of each primary kind, and of none, together with the kinds that where asks for.
func (m *model) weights(class int, labels attributes.Row, where map[int]bool, floor float32) []float32 {
	weights := m.effects.Predict(class, labels)
	for primary, p := range row(m.primaries, class, len(weights)) {
		if weights[primary] = max(p+weights[primary], floor); p == 0 { // no label brings what the class never has
			weights[primary] = floor
		}
		for kind := range m.Kinds {
			if wanted, ok := where[kind]; ok && wanted {
				weights[primary] *= m.chance(primary, kind)
			} else if ok {
				weights[primary] *= 1 - m.chance(primary, kind)
			}
		}
	}
	return weights
}

// count draws from a histogram. What it leaves of the total is the weight of none.
func count(histogram []float32, total float32, random *draws.Stream) int {
	bin := choose(append(slices.Clone(histogram), max(total-linalg.Sum(histogram), 0)), random)
	if bin == bins {
		return 0
	}
	return counts[bin] + random.Intn(counts[bin+1]-counts[bin])
}

// drawKinds returns an image's objects without their codes, the primary one first.
func (m *model) drawKinds(class int, labels attributes.Row, where map[int]bool, random *draws.Stream) (objects []object) {
	const floor = 1e-9 // lets where have what a class lacks
	primary := choose(m.weights(class, labels, where, floor), random)
	if primary == len(m.Kinds) {
		return nil
	}
	objects, extra := []object{{kind: primary}}, []object(nil)
	for kind := range m.Kinds {
		wanted, asked := where[kind]
		if asked && !wanted {
			continue
		}
		free, within := m.histograms(primary, kind)
		totals := [2]float32{1, 1}
		if wanted {
			totals[0] = m.chance(primary, kind)
		}
		beside := count(free, totals[0], random)
		if wanted && beside == 0 && kind != primary {
			totals[1] = 0
		}
		own := slices.Concat(slices.Repeat([]object{{kind: kind, role: later}}, beside), slices.Repeat([]object{{kind: kind, role: nested}}, count(within, totals[1], random)))
		if kind != primary && len(own) > 0 {
			if own[0].role == later {
				own[0].role = first
			}
			objects, own = append(objects, own[0]), own[1:]
		}
		extra = append(extra, own...)
	}
	return append(objects, extra[:min(len(extra), max(regions.MaxDrawn-len(objects), 0))]...)
}

// draw places an image's objects on its start, and returns them with the largest first.
func (m *model) draw(class int, labels attributes.Row, where map[int]bool, start []float32, random *draws.Stream) []object {
	const attempts = 24
	objects, layout := m.drawKinds(class, labels, where, random), m.layouts.of(start, m.thumbnail())
	for i := range objects {
		var least float32
		normals := make([]float32, codeTerms)
		random.Normals(normals)
		for attempt := 0; attempt < attempts && (attempt == 0 || least > 0); attempt++ {
			random.Normals(normals[:outline.PlaceTerms]) // small objects fit more often, so the size is drawn only once
			candidate := m.decodeObject(objects[i], &objects[0], layout, slices.Clone(normals))
			if misfit := m.misfit(&candidate, objects[:i], start); attempt == 0 || misfit < least {
				objects[i], least = candidate, misfit
			}
		}
	}
	slices.SortStableFunc(objects, func(a, b object) int { return outline.Larger(&a.Outline, &b.Outline) })
	return objects
}

// decodeObject turns normal numbers into an object's code, in place.
func (m *model) decodeObject(o object, primary *object, layout, code []float32) object {
	const outlier = 2.5
	g := o.group()
	copy(code, linalg.Combine(row(m.factors, g, frameTerms*frameTerms), code[:frameTerms]))
	linalg.AddRows(code[:frameTerms], layout, row(m.loadings, g, layoutTerms*frameTerms))
	linalg.Clamp(code, outlier)
	linalg.Multiply(code, code, row(m.deviations, g, codeTerms))
	linalg.AddScaled(code, 1, row(m.means, g, codeTerms))
	o.Outline, o.profile = outline.Outline(code), outline.Profile(code[outline.Terms:])
	if o.role == nested {
		o.Outline = o.Absolute(&primary.Outline)
	}
	if m.Boxes {
		o.Outline = o.Upright()
	}
	return o
}

// misfit is 0 for an object whose surroundings in the start are like the real ones', and which is clear of the earlier objects.
func (m *model) misfit(o *object, earlier []object, start []float32) (misfit float32) {
	const usual, overlap = 1.5, 4 // deviations
	profile, at := o.Measure(start, m.thumbnail()), o.group()*codeTerms+outline.Terms
	for j := outline.SurroundAt; j < outline.ProfileTerms; j++ {
		misfit += max(linalg.Abs(profile[j]-m.means[at+j])/max(m.deviations[at+j], minDeviation)-usual, 0)
	}
	for i, e := range earlier {
		if o.role != nested || i > 0 { // about 1 where two discs touch
			misfit += float32(overlap * max(1/(e.Depth(&o.Outline)+1e-6)+1/(o.Depth(&e.Outline)+1e-6)-1, 0))
		}
	}
	return misfit
}
