package main

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/dploda/dploda/internal/display/charts"
)

// drawGradients plots the faces' rows with `init --gradients`, as far as they have been run.
func drawGradients(root fs.FS, _ string) ([]byte, error) {
	series, err := gradientSeries(root)
	return charts.Plot{Title: "faces, ε = 10", XLabel: "gradients", YLabel: "distance (lower is better)", Series: series}.SVG(), err
}

func gradientSeries(root fs.FS) ([]charts.Series, error) {
	series := []charts.Series{{Name: "real images"}, {Name: "adapters"}, {Name: "frozen base"}, {Name: "no network"}}
	for _, thousands := range []int{10, 30, 100} {
		r, err := readRecord(root, fmt.Sprintf("faces-%dk", thousands))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for i, f := range []figures{r.Real, r.Synthetic, r.Without["adapters"], r.Without["network"]} {
			series[i].Points = append(series[i].Points, charts.Point{X: float64(1000 * thousands), Y: f.Distance, Low: f.Distance, High: f.Distance})
		}
	}
	return series, nil
}
