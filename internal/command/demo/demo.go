// Package demo holds the config of `dploda demo`. It is not in package main because the tests of runs use it too.
package demo

import (
	_ "embed"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
)

//go:embed demo.yaml
var demoConfig []byte

// Spec returns the config of `dploda demo`.
func Spec() (*config.RunSpec, error) {
	return config.ParseRun("demo.yaml", demoConfig, os.LookupEnv)
}

// SpecIn returns the demo's config for a run folder. A demo that has begun keeps its settings, and so stays the same run.
func SpecIn(folder string) (*config.RunSpec, error) {
	spec, err := Spec()
	begun, reading := config.LoadRun(filepath.Join(folder, "config.yaml"))
	if err != nil || reading != nil || !slices.Contains(stored.Demos, begun.Hash()) {
		return spec, err
	}
	begun.Workers = spec.Workers
	return begun, nil
}
