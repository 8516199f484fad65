package pipeline

import (
	_ "embed"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/config"
)

var (
	//go:embed demo.yaml
	demoConfig []byte
	//go:embed demo-unguided.yaml
	unguidedDemoConfig []byte
	//go:embed prototypes.yaml
	prototypesConfig []byte
)

// DemoSpec is the config of `dploda demo`.
func DemoSpec() (*config.RunSpec, error) {
	return config.ParseRun("demo.yaml", demoConfig, os.LookupEnv)
}

// prototypesSpec is a run with prototypes on the demo's images.
func prototypesSpec() (*config.RunSpec, error) {
	return config.ParseRun("prototypes.yaml", prototypesConfig, os.LookupEnv)
}

// DemoSpecIn is the demo's config for a run folder. One that an earlier version began keeps its
// settings, and so stays the same run.
func DemoSpecIn(folder string) (*config.RunSpec, error) {
	begun, err := config.LoadRun(filepath.Join(folder, "config.yaml"))
	if err != nil {
		return DemoSpec()
	}
	last, err := prototypesSpec()
	if err != nil {
		return DemoSpec()
	}
	unguided, err := config.ParseRun("demo-unguided.yaml", unguidedDemoConfig, os.LookupEnv)
	if err != nil {
		return DemoSpec()
	}
	format4, err := DemoSpec()
	if err != nil {
		return nil, err
	}
	format4.Mixture.Format, format4.Mixture.Share, format4.Guide.Format, format4.Guide.Share = config.LayoutFormat, 0.45, config.LayoutFormat, 0.78
	format4.Finetune.LearningRate, format4.Finetune.FinalLearningRate = 0.013, 0.0013
	longer := *last
	longer.Finetune.Steps = 85
	first := longer
	first.Sample.Steps = 12
	first.Evaluate.Epochs, first.Evaluate.Batch, first.Evaluate.LearningRate = 9, 64, 1e-3
	for _, earlier := range []*config.RunSpec{format4, unguided, last, &longer, &first} {
		if begun.Hash() == earlier.Hash() {
			return earlier, nil
		}
	}
	return DemoSpec()
}
