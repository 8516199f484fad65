// Package method is the registry of the methods that read private images. Each method is a package below this one,
// and the run reaches them all through the registry.
package method

import (
	"github.com/dploda/dploda/internal/method/direct"
	"github.com/dploda/dploda/internal/method/finetune"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/method/labels"
	"github.com/dploda/dploda/internal/method/linear"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/method/region"
	"github.com/dploda/dploda/internal/method/score"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// All is the registry of all that reads private images, in the order in which runs take it.
var All = []phase.Method{
	labels.Method,
	latent.Method,
	mixture.After(labels.Method),
	guide.After(labels.Method),
	region.After(labels.Method),
	linear.Method,
	finetune.Method,
	direct.Method,
	score.AuditedOn(direct.Method),
}

// Formats are the methods' files that take part in sampling, in the order of the chain.
func Formats() (formats []sampler.Format) {
	for _, m := range All {
		if m.Format != nil {
			formats = append(formats, *m.Format)
		}
	}
	return stored.Formats(formats)
}
