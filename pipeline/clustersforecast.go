package pipeline

import (
	"context"
	"fmt"
	"time"

	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/model/distill"
)

// ForecastDistill is what the section distill costs and gives; it does not depend on the run's ε.
type ForecastDistill struct {
	Epsilon  float64 `json:"epsilon"` // alone, its reserve included
	Sigma    float64 `json:"noise_multiplier"`
	Clusters int     `json:"clusters"` // of each class
	// ClusterImages is what an average one has, and LeastImages what it needs to stand clear of the noise.
	ClusterImages float64 `json:"cluster_images"`
	LeastImages   float64 `json:"least_images"`
	Images        int     `json:"images"` // that are distilled
}

// forecastDistill is nil without the section.
func (r *resolved) forecastDistill() *ForecastDistill {
	if r.spec.Distill == nil {
		return nil
	}
	sigma := r.mechanism(phaseClusters).NoiseMultiplier()
	return &ForecastDistill{
		Epsilon: r.spec.Distill.Epsilon, Sigma: sigma, Clusters: r.clusters.PerClass, Images: r.mostDistilled(),
		ClusterImages: float64(r.spec.Nominal()) / float64(r.classes*r.clusters.PerClass), LeastImages: distill.LeastCount(sigma * distill.Norm),
	}
}

// distillNotes are what to know before the budget is spent.
func (r *resolved) distillNotes() []string {
	const margin = 3 // times the least count: below, pictures are mostly noise
	if d := r.forecastDistill(); d != nil && d.ClusterImages < margin*d.LeastImages {
		return []string{fmt.Sprintf("WARNING: a cluster of %.0f hardly stands clear of its noise (%.0f): raise distill.epsilon, take fewer distill.clusters or distill.rounds, or leave the section out", d.ClusterImages, d.LeastImages)}
	}
	return nil
}

// paintRate is how many images one thread distils in a second.
func (r *run) paintRate(ctx context.Context, atLeast time.Duration) (rate, error) {
	shape := r.base.Codec().Image
	p, err := distill.NewPainter(r.dev, 1, r.encoder, shape)
	if err != nil {
		return rate{}, err
	}
	p.Steps = 1 // their time is alike
	requests := make([]distill.Request, p.AtOnce())
	for i := range requests {
		requests[i] = distill.Request{Motif: r.clusters.Blank(), Varied: true}
	}
	got, err := rateOf(ctx, &bench.Step{Images: len(requests), Run: func(ctx context.Context) error {
		_, err := p.Paint(ctx, requests)
		return err
	}}, 1, atLeast)
	got.perSecond /= float64(r.spec.Distill.Steps)
	return got, err
}
