package compare

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// What a comparison's folder holds. Like a run's, only its owner may list it.
const (
	cellsFolder   = "cells"
	shareFolder   = "share"   // what may leave
	privateFolder = "private" // the ledger that the statement is verified with
	lockFile      = "lock"
	imagesFile    = "images.json"
)

// open makes the comparison's folder, and locks it.
func (g *Grid) open() (*disk.Lock, error) {
	entries, err := os.ReadDir(g.out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot use %s as the comparison's folder: %w", g.out, err)
	}
	cells, err := os.ReadDir(filepath.Join(g.out, cellsFolder))
	begun := err == nil && (len(cells) > 0 || disk.Exists(g.out, lockFile)) // sameImages judges the cells
	if !begun && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != cellsFolder && !strings.HasPrefix(e.Name(), ".") }) {
		return nil, fmt.Errorf("%s holds other files and no comparison; choose an empty or new folder with --out", g.out)
	}
	if err := os.MkdirAll(filepath.Join(g.out, cellsFolder), 0o755); err != nil {
		return nil, rundir.Explain(g.out, err)
	}
	if err := disk.Restrict(g.out); err != nil && !errors.Is(err, fs.ErrPermission) { // a mounted volume is its owner's to close
		return nil, rundir.Explain(g.out, err)
	}
	return rundir.Lock(filepath.Join(g.out, lockFile), g.out)
}

// images is imagesFile. It stays inside the trust boundary: with the key, the fingerprint confirms
// a guess of all images.
type images struct {
	Key         []byte `json:"key"`
	Fingerprint []byte `json:"fingerprint"`
}

// sameImages holds the site's images against those of the cells that are there. Were they part of
// a cell's hash, one image more would spend the whole ε again without a word. People who have withdrawn may be missing.
func (g *Grid) sameImages(ctx context.Context, site Site) error {
	path := filepath.Join(g.out, imagesFile)
	cells, err := os.ReadDir(filepath.Join(g.out, cellsFolder))
	if err != nil {
		return err
	}
	if len(cells) == 0 {
		now := images{Key: []byte(rand.Text())}
		if now.Fingerprint, err = site.Fingerprint(now.Key); err != nil {
			return err
		}
		content, _ := json.Marshal(now) // bytes: never fails
		return rundir.Explain(path, errors.Join(disk.Replace(path, content, 0o600), disk.SyncFolder(g.out)))
	}
	var then images
	content, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(content, &then)
	}
	if err != nil {
		return fmt.Errorf("%s, which says what images the cells are of, is missing or damaged: bring it back, or choose another folder with --out: %w", path, err)
	}
	now, err := site.Fingerprint(then.Key)
	if err != nil || bytes.Equal(now, then.Fingerprint) {
		return err
	}
	same, err := g.sameButForWithdrawals(ctx, site)
	if err != nil || same {
		return err
	}
	return &OtherImagesError{Folder: g.out}
}

// OtherImagesError refuses to go on with a comparison whose images are not those that it began with.
type OtherImagesError struct {
	Folder string
}

func (e *OtherImagesError) Error() string {
	return fmt.Sprintf("the cells in %s are of other images, or were run elsewhere (on this machine or on a cluster)", e.Folder)
}

// sameButForWithdrawals holds the site's private images against those of a cell that has begun.
func (g *Grid) sameButForWithdrawals(ctx context.Context, site Site) (bool, error) {
	checker, can := site.(Preflighter)
	if !can || g.spec.Data.Public {
		return false, nil
	}
	for _, p := range g.points {
		cells, _, err := g.cells(p)
		if err != nil {
			return false, err
		}
		if i := slices.IndexFunc(cells, (*Cell).begun); i >= 0 {
			return checker.SameImages(ctx, cells[i])
		}
	}
	return false, nil
}

// unfinished reports a run folder of this machine whose last stage is not marked. What is fetched
// from a cluster has no marks, and comes whole.
func unfinished(cell string) bool {
	return disk.Exists(cell, "stages") && !disk.Exists(cell, "stages", rundir.StageReport)
}

// writeLedger keeps the export where 'dploda ledger verify' looks for it.
func (g *Grid) writeLedger(events [][]byte) error {
	path := filepath.Join(g.out, privateFolder, privacy.LedgerFile)
	if err := disk.MakePrivate(filepath.Dir(path)); err != nil {
		return rundir.Explain(path, err)
	}
	return rundir.Explain(path, disk.Replace(path, ledger.Export(events), 0o600))
}

// writeShare makes these the files of share/, all of one time: plots and statement of an earlier grid go.
func (g *Grid) writeShare(files map[string][]byte) error {
	folder, now := filepath.Join(g.out, shareFolder), time.Now()
	if err := cmp.Or(os.MkdirAll(folder, 0o755), disk.RemovePartial(folder)); err != nil {
		return rundir.Explain(folder, err)
	}
	list := sums.List{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		list[name] = sha256.Sum256(files[name])
		path := filepath.Join(folder, name)
		if err := errors.Join(disk.Replace(path, files[name], 0o644), os.Chtimes(path, now, now)); err != nil {
			return rundir.Explain(path, err)
		}
	}
	if err := cmp.Or(list.Write(folder), os.Chtimes(filepath.Join(folder, sums.File), now, now)); err != nil {
		return rundir.Explain(folder, err)
	}
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		name := e.Name()
		if files[name] == nil && (plotFile.MatchString(name) || name == results.StatementFile || name == results.StatementTextFile) {
			err = errors.Join(err, os.Remove(filepath.Join(folder, name)))
		}
	}
	return err
}
