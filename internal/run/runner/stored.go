package runner

import (
	"fmt"
	"os"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/pipeline/results"
)

// takeOverStored makes the originals of a stored run that has only share/. It takes the few files that the finished
// stages wrote. The images' own files are written again from their archive.
func takeOverStored(folder *rundir.Folder) error {
	for _, name := range []string{linearmodel.File, results.ClassifierFile} {
		content, _ := os.ReadFile(folder.Shown(name)) // The run may have no such file, or one of another kind.
		model, err := linearmodel.Decode(content)
		if err == nil && model.Adapted != "" {
			return fmt.Errorf("%s is an adapted classifier, which no ε covers: move it away, and bring the run's own file back",
				folder.Shown(name))
		}
	}
	names := append(madeOnce(), results.ArchiveFile, devicesFile(rundir.StageSample), devicesFile(stageClassifier))
	return folder.TakeOver(names)
}
