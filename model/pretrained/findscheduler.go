package pretrained

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// findScheduler returns the path of the scheduler_config.json that belongs to a network, or "".
// It looks in the network's pipeline, if it has one, and then in its folder and the two above it,
// where training scripts leave the scheduler. The nearest folder with a scheduler decides.
func findScheduler(network, pipeline string) (string, error) {
	folders := []string{network, disk.Join(network, ".."), disk.Join(disk.Join(network, ".."), "..")}
	if pipeline != "" {
		usual := filepath.Join(pipeline, pipelineScheduler, SchedulerFile)
		if disk.Exists(usual) {
			return usual, nil
		}
		folders = []string{pipeline, network}
	}
	for _, folder := range folders {
		if found := schedulersIn(folder); len(found) > 0 {
			return found[0], agree(found, network)
		}
	}
	return "", nil
}

// schedulersIn lists a folder's own scheduler_config.json, and those of its sub-folders that are
// schedulers by their names or by the folder's model_index.json.
func schedulersIn(folder string) []string {
	index := indexOf(folder)
	paths := []string{filepath.Join(folder, SchedulerFile)}
	entries, _ := os.ReadDir(folder) // a folder above the base may be closed to this user
	for _, e := range entries {
		if strings.Contains(strings.ToLower(e.Name()+string(index[e.Name()])), "sched") {
			paths = append(paths, filepath.Join(folder, e.Name(), SchedulerFile))
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !disk.Exists(path) })
}

// indexOf returns the parts that a folder's model_index.json names, if it has one.
func indexOf(folder string) (index map[string]json.RawMessage) {
	if content, err := disk.ReadRegular(filepath.Join(folder, PipelineIndex), maxSchedulerBytes); err == nil {
		_ = json.Unmarshal(content, &index) // coderOf reports a damaged index
	}
	return index
}

// namesScheduler reports whether a pipeline was saved with a scheduler.
func namesScheduler(pipeline string) bool {
	for _, part := range indexOf(pipeline) {
		if pipeline != "" && strings.Contains(string(part), `Scheduler"`) {
			return true
		}
	}
	return false
}

// agree refuses schedulers that say different things of a network's training.
func agree(paths []string, network string) error {
	var first Traits
	for i, path := range paths {
		t := Traits{}.WithoutScheduler()
		if err := loadScheduler(path, &t); err != nil {
			return err
		}
		t.BetaStart, t.BetaEnd = t.betas()
		if i == 0 {
			first = t
		}
		if t != first {
			return fmt.Errorf("the schedulers %s and %s differ in prediction or noise: keep only the one that %s was trained with",
				paths[0], path, network)
		}
	}
	return nil
}
