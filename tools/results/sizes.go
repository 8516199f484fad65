package main

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/plots"
)

// drawSizes plots accuracy against the number of images, from the records of tools/paper.py beside SET.svg.
func drawSizes(root fs.FS, name string) ([]byte, error) {
	set := strings.TrimSuffix(name, ".svg")
	plot := plots.Plot{Title: path.Base(set) + ", a CNN from scratch", XLabel: "images it learns from", YLabel: "accuracy, %"}
	for _, source := range []struct{ cell, name string }{{"real", "real"}, {"epsilon10-default", "default, ε = 10"}, {"epsilon10-encoder", "encoder, ε = 10"}} {
		points, err := bySize(root, set+"-"+source.cell+".json")
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // init gives MNIST no encoder
			return nil, err
		}
		plot.Series = append(plot.Series, plots.Series{Name: source.name, Points: points})
	}
	return plot.SVG()
}

func bySize(root fs.FS, name string) (points []plots.Point, _ error) {
	var record struct {
		Accuracy map[int]float64 `json:"from_scratch"`
	}
	if err := readJSON(root, name, &record); err != nil {
		return nil, err
	}
	for _, images := range slices.Sorted(maps.Keys(record.Accuracy)) {
		y := 100 * record.Accuracy[images]
		points = append(points, plots.Point{X: float64(images), Y: y, Low: y, High: y})
	}
	return points, nil
}
