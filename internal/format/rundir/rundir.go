// Package rundir is the folder of a run: its lock, the config it belongs to,
// which stages are done, its metrics and log. share/ is the only part that may
// leave; private/ is for the owner's eyes. Other users of the machine may not even list the
// folder: who sees metrics.jsonl grow times single steps, which tells of their samples.
//
//	config.yaml    the resolved config
//	run.json       the format and the config's hash
//	stages/        one empty file for each stage that is done
//	metrics.jsonl  one object a line
//	run.log
//	share/         what may be given away
//	private/       mode 0700; until the run is complete, it has the originals of the files in share/
//	lock           held by the process that works here
package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// Folder is an open, locked run folder.
type Folder struct {
	path string
	lock *disk.Lock

	hasOriginals bool       // see UseOriginals
	written      sums.List  // the record of the originals; nil if there is none yet
	handedOut    *HandedOut // nil until this process has completed share/
}

// identity is run.json.
type identity struct {
	Format     int    `json:"format"`
	ConfigHash string `json:"config_hash"`
}

// ConfigFile holds the resolved config.
const ConfigFile = "config.yaml"

const (
	format       = 1
	identityFile = "run.json"
	lockFile     = "lock"
	stagesFolder = "stages"
)

// Open creates the run folder at path or opens the one that is there, if it
// belongs to the config with this hash, and locks it until Close. resolved is
// that config's text.
func Open(path, configHash string, resolved []byte) (*Folder, error) {
	f, err := New(path)
	if err != nil {
		return nil, err
	}
	if err := f.identify(configHash, resolved); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// New is Open of a folder that belongs to no config yet, or to whichever it does.
func New(path string) (*Folder, error) {
	if err := refuseForeign(path); err != nil {
		return nil, err
	}
	// A folder of somebody else's, as a mounted volume may be, is theirs to close.
	if err := makeFolder(path, 0o700); err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	for _, part := range []struct {
		name string
		mode fs.FileMode
	}{{stagesFolder, 0o755}, {"share", 0o755}, {"private", 0o700}} {
		if err := makeFolder(filepath.Join(path, part.name), part.mode); err != nil {
			return nil, err
		}
	}
	lock, err := Lock(filepath.Join(path, lockFile), path)
	if err != nil {
		return nil, err
	}
	f := &Folder{path: path, lock: lock}
	if err := f.recoverShare(); err != nil {
		f.Close()
		return nil, err
	}
	for _, part := range []string{f.Share(), f.Private()} { // or it would be shared, half written, or stay for ever
		if err := disk.RemovePartial(part); err != nil {
			f.Close()
			return nil, err
		}
	}
	return f, nil
}

// Peek returns a run's folder for reading. It takes no lock, and is not to be closed.
func Peek(path string) (*Folder, error) {
	f := &Folder{path: path}
	content, err := os.ReadFile(f.Path(identityFile))
	if err != nil {
		return nil, fmt.Errorf("the run's folder cannot be read: %w", err)
	}
	f.hasOriginals = f.keepsOriginals()
	_, err = ConfigHash(f.Path(identityFile), content)
	return f, err
}

// refuseForeign keeps the run's files out of a folder with other content.
func refuseForeign(path string) error {
	entries, err := disk.Entries(path)
	if err != nil {
		return fmt.Errorf("cannot use %s as the run's folder: %w", path, err)
	}
	if disk.Exists(path, identityFile) {
		return nil
	}
	opened := disk.Exists(path, lockFile) && disk.Exists(path, stagesFolder)
	shared, _ := disk.Entries(filepath.Join(path, "share"))
	ours := map[string]bool{lockFile: true, stagesFolder: true, "share": opened || len(shared) == 0, "private": true, ConfigFile: opened}
	for _, e := range entries { // an Open that was killed leaves some of ours and temporary files
		if !ours[e.Name()] && !strings.HasPrefix(e.Name(), ".") {
			if disk.Exists(path, stagesFolder) {
				return fmt.Errorf("%s is missing, as in a folder of a run that was copied in part: bring it back, or choose another folder with --out", filepath.Join(path, identityFile))
			}
			return fmt.Errorf("%s holds other files and no run; choose an empty or new folder with --out", path)
		}
	}
	return nil
}

// makeFolder also corrects the mode of one that is there.
func makeFolder(path string, mode fs.FileMode) error {
	if err := os.MkdirAll(path, 0o755); err != nil {
		return Explain(path, err)
	}
	if mode == 0o700 {
		return Explain(path, disk.Restrict(path))
	}
	return nil
}

// ConfigHash is the hash of the config that the run folder with this run.json belongs to; path
// stands for the file in errors.
func ConfigHash(path string, content []byte) (string, error) {
	var id identity
	if err := json.Unmarshal(content, &id); err != nil {
		return "", fmt.Errorf("%s is damaged: %w", path, err)
	}
	if id.Format != format {
		return "", fmt.Errorf("%s was made by another version of dploda: its format is %d, this program's is %d", path, id.Format, format)
	}
	return id.ConfigHash, nil
}

// IsBound reports whether a folder belongs to the config with this hash.
func IsBound(folder, hash string) bool {
	path := filepath.Join(folder, identityFile)
	content, _ := os.ReadFile(path) // Open tells why it cannot be read
	own, err := ConfigHash(path, content)
	return err == nil && own == hash
}

// ErrOtherConfig is wrapped by Open, after the name of a folder.
var ErrOtherConfig = errors.New("belongs to a run of another config")

// identify compares the config's hash with the one the folder was made with.
func (f *Folder) identify(hash string, resolved []byte) error {
	content, err := os.ReadFile(f.Path(identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return f.adopt(hash, resolved)
	}
	if err != nil {
		return err
	}
	own, err := ConfigHash(f.Path(identityFile), content)
	switch {
	case err != nil:
		return err
	case own != hash && !f.begun():
		return f.adopt(hash, resolved)
	case own != hash && !disk.Exists(f.Path(ConfigFile)):
		return fmt.Errorf("%s %w, and lacks %s. Bring that file back. Or write it with the release of dploda that began the run, whose 'dploda run --dry-run' prints it",
			f.path, ErrOtherConfig, ConfigFile)
	case own != hash:
		return fmt.Errorf("%s %w (%s); restore that config, or begin a new run with another --out", f.path, ErrOtherConfig, f.Path(ConfigFile))
	}
	return nil
}

// Reconfigure keeps the config with which a run goes on: it may name other workers and places
// than the one that it began with.
func (f *Folder) Reconfigure(resolved []byte) error { return f.WriteFile(ConfigFile, resolved) }

// Config is the config that the run goes on, or ended, with.
func (f *Folder) Config() ([]byte, error) { return os.ReadFile(f.Path(ConfigFile)) }

// adopt makes the folder that of a config.
func (f *Folder) adopt(hash string, resolved []byte) error {
	if err := f.Reconfigure(resolved); err != nil {
		return err
	}
	return f.Bind(hash)
}

// Bind lets the folder refuse configs of another hash.
func (f *Folder) Bind(configHash string) error {
	return f.WriteJSON(identityFile, identity{Format: format, ConfigHash: configHash})
}

// begun says whether a run has done more here than open the folder. One that was
// refused before, by images that cannot be read or by its domain's budget, leaves the
// config to be mended.
func (f *Folder) begun() bool {
	for _, part := range []string{stagesFolder, "private", "share"} {
		entries, err := os.ReadDir(filepath.Join(f.path, part))
		written := func(e fs.DirEntry) bool { return e.Name() != owner.NotesFile && e.Name() != originalsFolder }
		if err != nil || slices.ContainsFunc(entries, written) {
			return true
		}
	}
	return false
}

// Close releases the lock.
func (f *Folder) Close() error { return f.lock.Close() }

// Path is a file or folder inside the run folder. One in share/ is that of Share.
func (f *Folder) Path(parts ...string) string {
	name := filepath.Join(parts...)
	top, _, _ := strings.Cut(name, string(filepath.Separator))
	if top == shareFolder {
		return filepath.Join(f.aboveShare(), name)
	}
	return filepath.Join(f.path, name)
}

// aboveShare is the folder that has the share/ which the run writes and reads.
func (f *Folder) aboveShare() string {
	if f.hasOriginals {
		return filepath.Join(f.path, "private", originalsFolder)
	}
	return f.path
}

// Share is where the run writes and reads a file that may leave. That is its original, after UseOriginals.
func (f *Folder) Share(parts ...string) string {
	return f.Path(append([]string{shareFolder}, parts...)...)
}

// Shown is a path in the share/ that people see.
func (f *Folder) Shown(parts ...string) string {
	return filepath.Join(append([]string{f.path, shareFolder}, parts...)...)
}

// Private is a path in the part that must not leave.
func (f *Folder) Private(parts ...string) string {
	return f.Path(append([]string{"private"}, parts...)...)
}

// Done tells whether a stage was marked, by this process or an earlier one.
func (f *Folder) Done(stage string) bool { return disk.Exists(f.path, stagesFolder, stage) }

// MarkDone records that a stage is done. What the stage wrote must be durable
// before. The mark is durable on return.
func (f *Folder) MarkDone(stage string) error {
	return f.WriteFile(filepath.Join(stagesFolder, stage), nil)
}

// WriteFile stores a file of the run folder, whole or not at all, durable on
// return. Files in private/ are for the owner only.
func (f *Folder) WriteFile(name string, content []byte) error {
	path := f.Path(name)
	mode := fs.FileMode(0o644)
	if within, _ := filepath.Rel("private", name); within != "" && filepath.IsLocal(within) {
		mode = 0o600
	}
	if err := disk.Replace(path, content, mode); err != nil {
		return Explain(path, err)
	}
	return Explain(path, disk.SyncFolder(filepath.Dir(path)))
}

// Explain adds to an error of writing at path what a person can do about it;
// nil stays nil.
func Explain(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case disk.IsFull(err):
		return fmt.Errorf("the disk is full: cannot write %s; free some space and run the same command again, it goes on where it stopped: %w", path, err)
	case errors.Is(err, fs.ErrPermission): // as after a move to another user
		return fmt.Errorf("cannot write %s: make its folder yours (chown -R), or choose one that you may write to with --out: %w", path, err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("cannot write %s: choose a folder that you may write to with --out: %w", path, err)
	}
	return fmt.Errorf("cannot write %s: %w", path, err)
}
