package sampling

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strconv"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// A sampled folder lists its files as dploda wrote them. What people add or edit before it grows stays in the folder,
// and never enters the list.

// statementFiles reads the run's statement, in both forms, to be copied into what is made from the run. It refuses
// files that the share's list does not have. The result is empty if the share has no statement of this run.
func (m *sharedModel) statementFiles() (map[string][]byte, error) {
	files := map[string][]byte{}
	s, err := results.ReadStatement(m.share)
	if errors.Is(err, fs.ErrNotExist) || err == nil && s.RunID != m.RunID {
		return files, nil
	}
	if err != nil {
		return nil, err
	}
	list, err := sums.Read(m.share)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, name := range []string{results.StatementFile, results.StatementTextFile} {
		file := filepath.Join(m.share, name)
		content, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if list != nil && !list.Vouches(name, content) {
			return nil, fmt.Errorf("%s is not the file that %s lists, so it cannot be handed on: copy it again from the run's share/", file, sums.File)
		}
		files[name] = sums.UnixLines(content)
	}
	return files, nil
}

// listStaged returns the list of a folder once the staged files are in it. written are the files that dploda has put
// there before.
func listStaged(folder, staging string, written map[string][]byte) (sums.List, error) {
	list := sums.Of(written)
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
func (r *PoolReport) completeList(list sums.List, members []*member) error {
	for i, m := range members {
		within := path.Join(sharesFolder, strconv.Itoa(i+1))
		own, err := sums.Read(filepath.Join(r.Out, within))
		if err == nil {
			own[sums.File] = own.Hash()
		} else if own, err = m.listStatement(); err != nil { // the run gave no image
			return err
		}
		for name, hash := range own {
			list[path.Join(within, name)] = hash
		}
	}
	return writeList(r.Out, list)
}

// listStatement lists the files of the run's statement.
func (m *sharedModel) listStatement() (sums.List, error) {
	files, err := m.statementFiles()
	return sums.Of(files), err
}
