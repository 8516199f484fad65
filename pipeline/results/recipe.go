package results

import "github.com/dploda/dploda/internal/phase/sampler"

// A Recipe, in the metadata of adapter.safetensors, says how to sample as the run did. Starts is a part of it.
type (
	Recipe = sampler.Recipe
	Starts = sampler.Starts
)

// OriginDrawn is the origin of an image that the network drew, as samples.npz and images/origins.csv say it.
const OriginDrawn = sampler.OriginDrawn

// RecipeFormat is the version of a Recipe.
const RecipeFormat = sampler.RecipeFormat

// ParseRecipe reads the recipe in an adapter's metadata; the words of its errors follow a path.
func ParseRecipe(text string) (*Recipe, error) { return sampler.ParseRecipe(text) }
