package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/display/charts"
)

// drawUnits plots accuracy against the number of units, from the record of tools/guard.py beside it.
func drawUnits(root fs.FS, name string) ([]byte, error) {
	content, err := fs.ReadFile(root, strings.TrimSuffix(name, ".svg")+".json")
	if err != nil {
		return nil, err
	}
	var cases []struct {
		Collection string
		Units      float64
		figures
	}
	if err := json.Unmarshal(content, &cases); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	plot := charts.Plot{Title: "the default run at ε = 8", XLabel: "units", YLabel: "balanced accuracy, %"}
	add := func(name string, x, y float64) {
		i := slices.IndexFunc(plot.Series, func(s charts.Series) bool { return s.Name == name })
		if i < 0 {
			i, plot.Series = len(plot.Series), append(plot.Series, charts.Series{Name: name})
		}
		plot.Series[i].Points = append(plot.Series[i].Points, charts.Point{X: x, Y: y, Low: y, High: y})
	}
	for _, c := range cases {
		add(c.Collection+", cnn", c.Units, c.CNN)
		add(c.Collection+", probe", c.Units, c.Probe)
	}
	return plot.SVG(), nil
}
