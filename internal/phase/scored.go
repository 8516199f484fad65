package phase

import "errors"

// Models are the files of the models that are tested on the held-out units. A model that the run lacks is nil.
type Models struct{ Segmenter, Probe, Linear, Classifier []byte }

// ScoresLinear reports whether a score counts the direct classifier's answers too. Models.Linear is then not nil, but
// empty if its phase ended without a result.
func (r *Run) ScoresLinear() bool { return r.Spec.LinearShare() > 0 && len(r.Classes) > 1 }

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
	if len(r.Attributes) > 0 && whole {
		m.Probe, parameters, whole = CutSection(parameters)
	}
	if r.ScoresLinear() && whole {
		m.Linear, parameters, whole = CutSection(parameters)
	}
	if m.Classifier = parameters; !whole {
		return m, errors.New("the parameters of the score are cut off")
	}
	return m, nil
}
