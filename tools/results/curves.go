package main

import (
	"cmp"
	"io/fs"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/format/plots"
)

// drawCurves plots each generator's accuracy against its steps, from the reports beside the named file.
func drawCurves(root fs.FS, name string) ([]byte, error) {
	folder := path.Dir(name)
	plot := plots.Plot{Title: path.Base(folder) + ", all images, ε = 10", XLabel: "steps", YLabel: "accuracy, %"}
	for _, method := range []struct{ stem, name string }{{"loda", "DP-LoDA"}, {"lora", "DP-LoRA"}, {"full", "full fine-tuning"}} {
		points, err := curve(root, path.Join(folder, method.stem))
		if err != nil {
			return nil, err
		}
		plot.Series = append(plot.Series, plots.Series{Name: method.name, Points: points})
	}
	return plot.SVG()
}

// curve has a point for the grid's run, STEM.json, and for each of another length, STEM-STEPS.json.
func curve(root fs.FS, stem string) (points []plots.Point, err error) {
	reports, err := fs.Glob(root, stem+"-[0-9]*.json")
	if err != nil {
		return nil, err
	}
	for _, report := range append(reports, stem+".json") {
		steps, err := number(root, report, "/steps")
		if err != nil {
			return nil, err
		}
		accuracy, err := number(root, report, accuracyPointer)
		if err != nil {
			return nil, err
		}
		y := 100 * accuracy
		points = append(points, plots.Point{X: steps, Y: y, Low: y, High: y})
	}
	slices.SortFunc(points, func(a, b plots.Point) int { return cmp.Compare(a.X, b.X) })
	return points, nil
}
