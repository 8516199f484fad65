package phase

import "errors"

// Models are the files of the models that are tested on the held-out units. A model that the run lacks is nil.
type Models struct{ Segmenter, Probe, Linear, Classifier []byte }

// ScoresLinear reports whether a score counts the direct classifier's answers too, beside those of the synthetic-trained one.
func (r *Run) ScoresLinear() bool { return r.Spec.LinearShare() > 0 && len(r.Classes) > 1 }

// ScoresCurves reports whether a score has histograms of the direct classifier's probabilities.
func (r *Run) ScoresCurves() bool {
	return r.Spec.Score != nil && r.Spec.Score.Specificity > 0 && (r.Spec.LinearShare() > 0 || r.Spec.Direct.IsLinear())
}

// ScoresProbe reports whether a score judges the further labels by a probe, which learns them from synthetic images.
func (r *Run) ScoresProbe() bool { return len(r.Attributes) > 0 && !r.Spec.Direct.IsLinear() }

// HasLinearModel reports whether Models.Linear is not nil. It is empty if its phase ended without a result.
func (r *Run) HasLinearModel() bool {
	return r.ScoresLinear() || r.ScoresCurves() && r.Spec.LinearShare() > 0
}

// LinearOf returns the file of the direct classifier of the encoder's features, which is the only model of a direct run.
func (r *Run) LinearOf(m Models) []byte {
	if r.Spec.Direct.IsLinear() {
		return m.Classifier
	}
	return m.Linear
}

// Parameters joins them for the workers.
func (m Models) Parameters() (joined []byte) {
	for _, file := range [][]byte{m.Segmenter, m.Probe, m.Linear} {
		if file != nil {
			joined = AppendSection(joined, file)
		}
	}
	return append(joined, m.Classifier...)
}

// ModelsOf is the inverse of Parameters.
func (r *Run) ModelsOf(parameters []byte) (m Models, _ error) {
	whole := true
	if !r.Regions.Empty() {
		m.Segmenter, parameters, whole = CutSection(parameters)
	}
	if r.ScoresProbe() && whole {
		m.Probe, parameters, whole = CutSection(parameters)
	}
	if r.HasLinearModel() && whole {
		m.Linear, parameters, whole = CutSection(parameters)
	}
	if m.Classifier = parameters; !whole {
		return m, errors.New("the parameters of the score are cut off")
	}
	return m, nil
}
