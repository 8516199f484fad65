package sampler

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

// FuzzRecipe: whatever an adapter's metadata say, they are refused or can be
// sampled by.
func FuzzRecipe(f *testing.F) {
	text, err := (&Recipe{Format: RecipeFormat, Name: "tiny", RunID: strings.Repeat("0a", 16), Classes: []string{"a", "b"}, TimeRange: [2]int{200, 800},
		Sample: config.Sample{Images: 9, Sampler: "dpm++", Steps: 2}}).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add(`{"format":1,"classes":[""],"time_range":[9,3]}`)
	f.Add(`{"format":1,"more":0}`)
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRecipe(text)
		if err != nil {
			return
		}
		if len(r.Classes) == 0 || r.TimeRange[0] > r.TimeRange[1] || r.Sample.Validate() != nil || len(r.RunID) != 32 {
			t.Errorf("accepted: %+v", r)
		}
	})
}
