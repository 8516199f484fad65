package sampling

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// Remote has a cluster's workers complete a set with g's images, and returns their kind of device.
// It moves the set to a replicated store. The recipe and the files are those of g's chain.
type Remote func(ctx context.Context, g *sampler.Generator, recipe results.Recipe, files map[string][]byte, set *parts.Images) (kind string, err error)

// JobOptions returns the options that a queued job names.
func JobOptions(s *config.SampleJob) SampleOptions {
	return SampleOptions{
		Images: s.Images, Classes: s.Classes, Proportions: s.Proportions, Counts: s.Counts, Where: s.Where,
		Sampler: s.Sampler, Steps: s.Steps, Guidance: s.Guidance, Eta: s.Eta, Seed: s.Seed, Own: s.Seed == nil, Formats: s.Formats,
	}
}

// Check refuses options as Sample would, as far as the run's config tells without its model.
func (opts SampleOptions) Check(run *config.RunSpec) error {
	data := run.JointData()
	table := attributes.Table{ClassColumn: data.Table.Label, Classes: data.ClassNames, Schema: data.Attributes.Schema()}
	schema := data.Annotations.Schema()
	_, err := opts.settings(run.Sample)
	if err = cmp.Or(err, opts.checkFormats(schema)); err != nil {
		return err
	}
	if len(table.Classes) == 0 { // public images bring their own
		opts.Classes, opts.Counts = nil, nil
		opts.Where = slices.DeleteFunc(slices.Clone(opts.Where), func(condition string) bool { return strings.HasPrefix(condition, table.ClassColumn+"=") })
	}
	m := &sharedModel{Recipe: &results.Recipe{Classes: table.Classes}}
	if opts.Proportions != ProportionsReleased {
		_, err = m.counts(opts, 0)
	}
	_, ofClasses := m.turn(opts.Classes)
	_, labels, ofKinds := parseKinds(schema, table, opts.Where)
	_, ofLabels := parseWhere(table, labels)
	return cmp.Or(err, ofClasses, ofKinds, ofLabels)
}
