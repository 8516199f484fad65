package pretraining

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// What a picture of a base under way shows. It is cheap: few classes, few
// images, few steps of DPM-Solver++.
const (
	gridClasses = 10
	gridSteps   = 10
)

// gridAt says whether the step that was the done-th of all is one after which a
// picture is drawn: count of them, evenly, the last after the last step.
func gridAt(done, total, count int) bool {
	return done*count/total > (done-1)*count/total
}

// previewAt reports that the base is measured after so many steps, and drawn if grids are asked for.
func (p *pretrainer) previewAt(done int) bool {
	return done > 0 && gridAt(done, len(p.rates), max(p.grids, 1))
}

func (p *pretrainer) picture(ctx context.Context, folder string, done int) error {
	if !p.previewAt(done) {
		return nil
	}
	if p.monitor != nil {
		if err := p.monitor.report(ctx, p, folder, done); err != nil {
			return err
		}
	}
	if p.grids == 0 {
		return nil
	}
	return p.drawGrid(ctx, folder, done)
}

// drawGrid draws what the average of the weights so far makes of the same noise
// as in every such picture, into folder/samples-STEP.png.
func (p *pretrainer) drawGrid(ctx context.Context, folder string, step int) error {
	base, err := p.averaged()
	if err != nil {
		return err
	}
	g := images.Grid{Title: fmt.Sprintf("%s after %d steps", base.Traits.PublicData, step), Scale: 2}
	shown, classes := p.shownClasses(), images.Legible(p.data.Classes())
	for _, class := range shown {
		g.RowLabels = append(g.RowLabels, classes[class])
	}
	panels := []struct {
		title     string
		prototype bool
	}{{"by class", false}, {"by class and prototype", true}}
	if base.Layout().ClassRows == 0 {
		g.RowLabels = make([]string, len(shown))
		panels[0].title, panels[1].title = "unconditional", "by prototype"
	}
	if p.flow == nil {
		panels = panels[:1]
	}
	for _, panel := range panels {
		rows, err := p.gridRows(ctx, base, shown, panel.prototype)
		if err != nil {
			return err
		}
		g.Panels = append(g.Panels, images.Panel{Title: panel.title, Rows: rows})
	}
	return g.Write(filepath.Join(folder, fmt.Sprintf("samples-%d.png", step)))
}

// shownClasses are a few of all classes, one from each even part of them. Its place in the part
// moves on, or classes whose kinds take turns might all be shown by one kind.
func (p *pretrainer) shownClasses() []int {
	all := len(p.data.Classes())
	shown := make([]int, min(all, gridClasses))
	for i := range shown {
		shown[i] = i*all/len(shown) + i%(all/len(shown))
	}
	return shown
}

// gridRows samples a row of images of each class.
func (p *pretrainer) gridRows(ctx context.Context, base *pretrained.Base, classes []int, prototypes bool) ([][]images.Image, error) {
	key := draws.SeedKey(0, "grid")
	g := &sampler.Generator{
		Base: base, Classes: make([]string, max(1, base.PublicClasses())), Times: p.preparation.Times,
		Settings: config.Sample{Sampler: "dpm++", Steps: gridSteps}, Key: key, Threads: p.threads, Device: p.dev,
	}
	d, err := g.Compile()
	if err != nil {
		return nil, err
	}
	requests, of := make([]diffusion.Request, len(classes)*sampler.GridColumns), draws.New(key)
	for i := range requests {
		class := classes[i/sampler.GridColumns]
		requests[i] = diffusion.Request{Index: uint64(i), Class: class}
		if prototypes {
			requests[i].Prototype = make([]float32, p.flow.pixels)
			p.flow.draw(requests[i].Prototype, of.Stream(uint64(i), 0, draws.Prototype), -1, class)
		}
	}
	rows := make([][]images.Image, len(classes))
	for i := range rows {
		rows[i] = make([]images.Image, sampler.GridColumns)
	}
	shape := base.Codec().Image
	err = d.Sampler.Sample(ctx, d.Denoiser, requests, func(i int, pixels []uint8) {
		rows[i/sampler.GridColumns][i%sampler.GridColumns] = images.Image{C: shape.C, H: shape.H, W: shape.W, Pix: append([]uint8(nil), pixels...)}
	})
	return rows, err
}
