package mixture

import (
	"encoding/json"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/method/mixture/layout"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// A token map's terms are the lowest frequencies of its first channels. Its settings are a tokenmap.Shape.
var tokenMaps = blockType{name: tokenmap.Name, open: openTokens, choose: func(r *phase.Run, s spec, _ float64) any {
	// The fewest components with token maps. Fewer would give all images much the same, blurred map. Source: a choice, not measured.
	const minComponents = 4
	if r.Encoder == nil || s.Components < minComponents && r.Spec.Mixture.Components == 0 {
		return nil
	}
	return tokenmap.ShapeOf(r.Encoder, r.Base.Codec().Image)
}}

func openTokens(_ spec, settings json.RawMessage) *block {
	const maxTerms = 3072
	var s tokenmap.Shape
	if json.Unmarshal(settings, &s) != nil || !s.Valid() {
		return nil
	}
	ranks, side := make([]float32, s.Len()), linalg.Sqrt(float32(s.Grid[0]*s.Grid[1]))
	for i := range ranks {
		ranks[i] = (layout.Frequency(i/s.Channels, s.Grid[0], s.Grid[1]) + 0.25) * linalg.Sqrt(float32(i%s.Channels+8))
	}
	order := floatsOf(argsort(ranks)[:min(s.Len(), maxTerms)])
	return &block{
		subject: "feature maps", terms: len(order), weight: 1,
		tensors: []safetensors.Tensor{tensor("token_order", order), tensor("grid", floatsOf(s.Grid[:]))},
		decode: func(terms []float32) []float32 {
			tokenMap := make([]float32, s.Len())
			scatter(tokenMap, order, linalg.Scaled(side, terms))
			return tokenMap
		},
		network: func(r *phase.Run, fitted bool) (_ statistics.Network, err error) {
			p := tokenmap.NewProjection(s, r.Encoder.Width, s.Grid)
			if fitted {
				p, err = tokenmap.WholeProjection(s, r.Encoder, r.Base.Codec().Image)
			}
			return tokenmap.View{Layers: s.Layers, Grid: s.Grid, Box: tokenmap.WholeBox, Head: func(g *statistics.Graph, net *vit.Network) device.Value {
				return s.Transform(g, p.Project(g, net))
			}}, err
		},
		read: func(*phase.Run, *phase.Worker) reader { return tokenReader(order, side) },
	}
}

// tokenReader returns a reader of the network's map of tokens. It divides by side, the root of the number of tokens, so
// that the terms have the norm of one token.
func tokenReader(order []float32, side float32) reader {
	return reader{terms: func(_ int, tokenMap []float32) []float32 { return linalg.Scaled(1/side, gather(tokenMap, order)) }}
}
