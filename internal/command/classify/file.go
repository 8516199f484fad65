package classify

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// A File is a direct or an adapted classifier, as it was read.
type File struct {
	*linearmodel.Model
	Path string
}

// maxFileBytes bounds a classifier's file, whose 500 classes take 14 MB.
const maxFileBytes = 1 << 30

// Open reads the classifier of a run's folder, of its share/, or of a file. A file that the run wrote must match the statement beside it.
func Open(run string) (*File, error) {
	path, err := find(run)
	if err != nil {
		return nil, err
	}
	none := fmt.Errorf("%s has no direct classifier that this command can read: only a run with the encoder trains one. "+
		"For another %s, see docs/recipient.md#other-classifiers", run, results.ClassifierFile)
	content, err := disk.ReadRegular(path, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, none
	}
	if err != nil {
		return nil, err
	}
	if err := checkWithStatement(path, content); err != nil {
		return nil, err
	}
	if sums.IsPointer(content) {
		return nil, fmt.Errorf("%s %w", path, sums.ErrPointer)
	}
	model, err := linearmodel.Decode(content)
	if errors.Is(err, linearmodel.ErrOtherKind) {
		return nil, none
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &File{Model: model, Path: path}, nil
}

// find returns the path at which the classifier of a run would lie.
func find(run string) (string, error) {
	info, err := os.Stat(run)
	if err != nil || !info.IsDir() {
		return run, err
	}
	if disk.Exists(run, "share") {
		run = filepath.Join(run, "share")
	}
	if disk.Exists(run, linearmodel.File) {
		return filepath.Join(run, linearmodel.File), nil
	}
	return filepath.Join(run, results.ClassifierFile), nil // of a direct run
}

// checkWithStatement compares a file that is called like a run's with the statement beside it. Only a missing statement is no fault.
func checkWithStatement(path string, content []byte) error {
	folder, name := filepath.Split(path)
	if name != linearmodel.File && name != results.ClassifierFile {
		return nil
	}
	statement, err := results.ReadStatement(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s cannot be checked against the privacy statement beside it: %w. Copy the share again", name, err)
	}
	if statement.Files[name] == "" {
		return nil
	}
	return statement.CheckFile(name, content)
}

// FindEncoder returns the folder that the run's config names, or else the encoder's name on the hub, or "".
func (f *File) FindEncoder() string {
	spec, err := config.ReadRun(filepath.Join(filepath.Dir(f.Path), "..", "config.yaml"))
	if err != nil || spec.Encoder() == "" {
		return f.Encoder.Source
	}
	m, err := vit.Load(spec.Encoder())
	if err != nil || f.Encoder.Check(m) != nil {
		return f.Encoder.Source
	}
	return spec.Encoder()
}
