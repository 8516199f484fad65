package sampling

import (
	"context"

	"github.com/dploda/dploda/pipeline/internal/parts"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// Remote has a cluster's workers complete a set with g's images, and returns their kind of device.
// It moves the set to a replicated store. The recipe and the files are those of g's chain.
type Remote func(ctx context.Context, g *sampler.Generator, recipe results.Recipe, files map[string][]byte, set *parts.Images) (kind string, err error)
