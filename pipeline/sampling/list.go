package sampling

import (
	"cmp"
	"maps"
	"path"
	"path/filepath"
	"strconv"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// A sampled folder lists its files as dploda wrote them. What people add or edit before it grows stays in the folder,
// and never enters the list.

// listStaged returns the list of a folder once the staged files are in it.
func listStaged(folder, staging string) (sums.List, error) {
	list := sums.List{}
	if err := list.Add(folder, results.StatementFile, results.StatementTextFile); err != nil {
		return nil, err
	}
	earlier, err := sums.Read(folder)
	if err != nil && disk.Exists(folder, sums.File) {
		return nil, disk.InTheWay(filepath.Join(folder, sums.File))
	}
	maps.Copy(list, earlier)
	return list, list.AddAll(staging)
}

// writeList stores a list from listStaged, after the staged files are installed.
func writeList(folder string, list sums.List) error {
	if !disk.Exists(folder, labelsFile) { // see install
		delete(list, labelsFile)
	}
	return cmp.Or(list.Add(folder, disk.RecordFile), list.Write(folder))
}

// completeList adds to a pool's list what was not staged, and stores it.
func (r *PoolReport) completeList(list sums.List) error {
	names := []string{poolFile, results.StatementFile, results.StatementTextFile, results.DatasetCardFile}
	for i := range r.Shares {
		within := path.Join(sharesFolder, strconv.Itoa(i+1))
		own, err := sums.Read(filepath.Join(r.Out, within))
		if err != nil { // the run gave no image
			names = append(names, path.Join(within, results.StatementFile), path.Join(within, results.StatementTextFile))
		}
		for name, hash := range own {
			list[path.Join(within, name)] = hash
		}
		names = append(names, path.Join(within, sums.File))
	}
	if err := list.Add(r.Out, names...); err != nil {
		return err
	}
	return writeList(r.Out, list)
}
