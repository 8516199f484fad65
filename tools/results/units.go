package main

import (
	"io/fs"
	"path"
	"strings"

	"github.com/dploda/dploda/internal/format/plots"
)

// drawUnits plots accuracy against the number of units, from the records of tools/guard.py beside SET.svg.
func drawUnits(root fs.FS, name string) ([]byte, error) {
	set := strings.TrimSuffix(path.Base(name), ".svg")
	plot := plots.Plot{Title: set + " at 32 pixels without the encoder, ε = 8", XLabel: "units", YLabel: "balanced accuracy, %"}
	var cases []struct {
		Collection string
		Units      float64
		figures
	}
	if err := readJSON(root, path.Join(path.Dir(name), "runs.json"), &cases); err != nil {
		return nil, err
	}
	cnn, probe := plots.Series{Name: "cnn"}, plots.Series{Name: "probe"}
	for _, c := range cases {
		if c.Collection == set {
			cnn.Points = append(cnn.Points, plots.Point{X: c.Units, Y: c.CNN, Low: c.CNN, High: c.CNN})
			probe.Points = append(probe.Points, plots.Point{X: c.Units, Y: c.Probe, Low: c.Probe, High: c.Probe})
		}
	}
	plot.Series = []plots.Series{cnn, probe}
	return plot.SVG()
}
