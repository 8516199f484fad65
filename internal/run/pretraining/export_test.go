package pretraining

import (
	"path/filepath"
	"testing"
)

// SaveTinyState saves a tiny pre-training's state in folder. It is exported for the test of
// package inspect, which imports this package.
func SaveTinyState(t *testing.T, folder, configHash string, nextStep int) (path string, parameters int) {
	t.Helper()
	p := tinyPretrainer(t, false, 1)
	p.hash = configHash
	path = filepath.Join(folder, pretrainState)
	if err := p.save(path, nextStep); err != nil {
		t.Fatal(err)
	}
	return path, len(p.weights)
}
