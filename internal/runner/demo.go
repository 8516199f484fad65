package runner

import (
	_ "embed"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/config"
)

//go:embed demo.yaml
var demoConfig []byte

// DemoSpec is the config of `dploda demo`.
func DemoSpec() (*config.RunSpec, error) {
	return config.ParseRun("demo.yaml", demoConfig, os.LookupEnv)
}

// DemoSpecIn is the demo's config for a run folder. A demo that has begun keeps its settings, and so stays the same run.
func DemoSpecIn(folder string) (*config.RunSpec, error) {
	spec, err := DemoSpec()
	begun, reading := config.LoadRun(filepath.Join(folder, "config.yaml"))
	if err != nil || reading != nil || !slices.Contains(earlierDemos, begun.Hash()) {
		return spec, err
	}
	begun.Workers = spec.Workers
	return begun, nil
}
