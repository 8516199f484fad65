package draft

import (
	"math"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
)

// The adapters' fraction of μ². More adds nothing measurable beside mixture and guide.
// Source: the rows "no adapters" of tools/suite.py.
const adapterShare = 0.015

// divideBudget sets the shares of mixture, guide and direct classifier. Where classes are small, noise in the guide's means is most of the loss.
// As they grow, that noise stops mattering long before the mixture's does, whose components have far fewer units.
func divideBudget(r *phase.Run) error { return divideBudgetBeside(r, linearShare) }

// divideBudgetBeside takes the rule for the direct classifier's fraction.
func divideBudgetBeside(r *phase.Run, classifier func(r *phase.Run, effectiveSize float64) float64) error {
	const (
		// The mixture's part of what it and the guide get: for small classes, for large ones, and for large ones with an encoder and one label.
		// Source: trials on the sets of tools/suite.py.
		least, most, mostWithTargets = 0.2, 0.35, 0.85
		// The effective size of a class at which that part is halfway up, and that of all units at which the encoder's limit is.
		// Source: trials on the sets of tools/suite.py.
		halfway, halfwayToTargets = 500, 2000
		// The mixture's least part beside masks or boxes. Source: trials on the sets of tools/pairs.py.
		leastWithRegions = 0.45
	)
	s := r.Spec
	total, err := r.MuSquared(s.Privacy.Epsilon)
	if err != nil {
		return err
	}
	encoder, top, whole := s.Guide.Encoder != "", most, float64(s.Nominal())*math.Sqrt(total)/r.ExcessNoise()
	if encoder && len(r.Attributes) == 0 { // the labels' effects need the guide's share
		top += (mostWithTargets - most) * whole * whole / (whole*whole + halfwayToTargets*halfwayToTargets)
	}
	signal := whole / float64(len(r.Classes))
	share := least + (top-least)*signal/(signal+halfway)
	if encoder { // with more ε, the guide needs to encode fewer units
		share = min(share, max(usefulToMixture(r)/total, least))
	}
	s.Mixture.Share, s.Guide.Share = share, 1-share
	if s.Regions != nil { // which need a layout to lie in, and steer beside the guide
		s.Regions.Share, share = config.DefaultRegions().Share, max(share, leastWithRegions)
		s.Mixture.Share, s.Guide.Share = (1-s.Regions.Share)*share, (1-s.Regions.Share)*(1-share)
	}
	if encoder {
		s.Guide.LinearShare = classifier(r, whole)
	}
	scaleShares(s, 1-adapterShare-s.Guide.LinearShare)
	return nil
}

func scaleShares(s *config.RunSpec, scale float64) {
	s.Mixture.Share, s.Guide.Share = math.Round(1000*scale*s.Mixture.Share)/1000, math.Round(1000*scale*s.Guide.Share)/1000
	if s.Regions != nil {
		s.Regions.Share = math.Round(1000*scale*s.Regions.Share) / 1000
	}
}
