package results

import "github.com/dploda/dploda/internal/phase/sampler"

// A Recipe, in the metadata of adapter.safetensors, says how to sample as the run did. The others are its parts,
// and the credit for public images.
type (
	Recipe       = sampler.Recipe
	Starts       = sampler.Starts
	Teaching     = sampler.Teaching
	Distilling   = sampler.Distilling
	PublicImages = sampler.PublicImages
)

// Where an image comes from, as samples.npz and images/origins.csv say it.
const (
	OriginDrawn     = sampler.OriginDrawn
	OriginDistilled = sampler.OriginDistilled
	OriginPublic    = sampler.OriginPublic
)

// RecipeFormat is the version of a Recipe.
const RecipeFormat = sampler.RecipeFormat

// ParseRecipe reads the recipe in an adapter's metadata; the words of its errors follow a path.
func ParseRecipe(text string) (*Recipe, error) { return sampler.ParseRecipe(text) }
