package runner

import (
	"context"
	"fmt"

	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// tune carries out sample.tune: it draws trial batches, and writes the guidance and noise that it chose into the
// adapter's recipe. It runs inside the sampling stage, so a new leader finds the batches among the partial results, and
// followers get the rewritten adapter with the images.
func tune(ctx context.Context, d *dispatcher, m *model) (*model, error) {
	judge, ok := sampler.First[sampler.Judge](m.Generator)
	if !ok || !m.recipe.Sample.Tune {
		return m, nil
	}
	start := sampler.TrialSetting{Guidance: m.recipe.Sample.Guidance, Noise: m.recipe.Mixture.Noise}
	chosen, err := sampler.ChooseByTrial(start, judge.SeesLayouts(), func(s sampler.TrialSetting) ([]float64, error) {
		candidate, err := m.from.newModel(m.Adapter, withSetting(m.recipe, s), m.files)
		if err != nil {
			return nil, err
		}
		candidate.BeginTrial()
		name := fmt.Sprintf("a trial at guidance %.3g and noise %.3g", s.Guidance, s.Noise)
		images, _, err := d.draw(ctx, imageOrder{model: candidate, images: sampler.TrialImages(m.from.Spec.Sample), title: name})
		if err != nil {
			return nil, err
		}
		terms, err := judge.Discrepancies(ctx, m.Generator, images)
		if err == nil {
			d.obs.Note(fmt.Sprintf("%s has a discrepancy of %.3g", name, stat.Mean(terms, nil)))
		}
		return terms, err
	})
	if err != nil {
		return nil, err
	}
	recipe := withSetting(m.recipe, chosen)
	if m.Adapter.Sampling, err = recipe.Encode(); err != nil {
		return nil, err
	}
	if err := m.Adapter.Save(d.folder.Share(sampler.AdapterFile)); err != nil {
		return nil, err
	}
	return m.from.load()
}

func withSetting(recipe results.Recipe, s sampler.TrialSetting) results.Recipe {
	recipe.Mixture = new(*recipe.Mixture)
	recipe.Sample.Tune, recipe.Sample.Guidance, recipe.Mixture.Noise = false, s.Guidance, s.Noise
	return recipe
}

// reportTrial adds the chosen guidance and noise to the report's section on the guide, whose statistics judged the
// trials.
func reportTrial(spec *config.RunSpec, m *model, report *results.Report) {
	if guide := report.Phases["guide"]; guide != nil && spec.Sample.Tune {
		guide.Summary += fmt.Sprintf(" Trials of %d images against these statistics, which cost no ε, chose a "+
			"guidance of %.3g and a noise of %.3g, where the config allows %g and %g.",
			sampler.TrialImages(spec.Sample), m.recipe.Sample.Guidance, m.recipe.Mixture.Noise, spec.Sample.Guidance, spec.Mixture.Noise)
	}
}
