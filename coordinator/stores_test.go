package coordinator

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"hash/crc64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// content is every file below a folder, but for the lock.
func content(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || filepath.Base(path) == "lock" {
			return err
		}
		var b []byte
		if !d.IsDir() {
			b, err = os.ReadFile(path)
		}
		files[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// rewriteSnapshot changes the newest snapshot as a program that wrote another one would have.
func rewriteSnapshot(t *testing.T, dir string, change func([]byte) []byte) {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(dir, ledgerFolder, "snapshots", "*"))
	state, meta := filepath.Join(found[0], "state.bin"), filepath.Join(found[0], "meta.json")
	b, err1 := os.ReadFile(state)
	m, err2 := os.ReadFile(meta)
	b = change(b)
	var fields map[string]any
	err3 := json.Unmarshal(m, &fields)
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	sum.Write(b)
	fields["CRC"], fields["Size"] = base64.StdEncoding.EncodeToString(sum.Sum(nil)), len(b)
	m, err4 := json.Marshal(fields)
	if err := errors.Join(err1, err2, err3, err4, os.WriteFile(state, b, 0o600), os.WriteFile(meta, m, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// A state folder that is damaged, was copied in part or was written by a later version is
// refused with a sentence that names the file, and nothing in it changes.
func TestStoresThatCannotBeReadAreLeftAlone(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 2, 3)
	stopAfter(x, "after commit", 2)
	replace := func(old, new string) func(string) {
		return func(dir string) {
			path := filepath.Join(dir, ledgerFolder, ledgerFile)
			b, err := os.ReadFile(path)
			if err == nil && !bytes.Contains(b, []byte(old)) {
				t.Fatalf("%q is not in the log", old)
			}
			if err := errors.Join(err, os.WriteFile(path, bytes.ReplaceAll(b, []byte(old), []byte(new)), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
	}
	snapshot := func(then func(dir string)) func(string) {
		return func(dir string) {
			s, err := OpenStore(dir, nil)
			if err == nil {
				err = errors.Join(s.Node().Snapshot(), s.Close())
			}
			if err != nil {
				t.Fatal(err)
			}
			then(dir)
		}
	}
	truncate := func(name string, size int64) func(string) {
		return func(dir string) {
			found, _ := filepath.Glob(filepath.Join(dir, name))
			if err := os.Truncate(found[0], size); err != nil {
				t.Fatal(err)
			}
		}
	}
	remove := func(name string) func(string) { return func(dir string) { os.RemoveAll(filepath.Join(dir, name)) } }
	for name, c := range map[string]struct {
		change func(dir string)
		want   string // with the folder as DIR
	}{
		"no log":         {remove("ledger/raft.db"), "the ledger's file DIR/ledger/raft.db is missing or empty, but not what it led to (DIR/"},
		"an empty log":   {truncate("ledger/raft.db", 0), "the ledger's file DIR/ledger/raft.db is missing or empty, but not what it led to (DIR/"},
		"no ledger":      {remove("ledger"), "the ledger's file DIR/ledger/raft.db is missing or empty, but not what it led to (DIR/"},
		"half a log":     {truncate("ledger/raft.db", 12000), "DIR/ledger"},
		"a cut snapshot": {snapshot(truncate("ledger/snapshots/*/state.bin", 50)), "the ledger's snapshot in DIR/ledger is damaged or was edited: "},
		"a later ledger": {replace("dploda ledger 2\n", "dploda ledger 3\n"), "of the ledger's log in DIR/ledger: its format is 3, this program's is 2: a newer version of dploda wrote it"},
		"a later snapshot": {snapshot(func(dir string) {
			rewriteSnapshot(t, dir, func(b []byte) []byte { return bytes.Replace(b, []byte("sections 1\n"), []byte("sections 2\n"), 1) })
		}), "the ledger's snapshot in DIR/ledger: its format is 2, this program's is 1: a newer version of dploda wrote it"},
	} {
		t.Run(name, func(t *testing.T) {
			y := copyOf(x)
			c.change(y.dir)
			before := content(t, y.dir)
			for what, open := range map[string]func() error{
				"written": func() error {
					s, err := OpenStore(y.dir, nil)
					if err == nil {
						s.Close()
					}
					return err
				},
				"read": func() error { _, err := ReadLedger(y.dir); return err },
			} {
				if err := open(); err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), y.dir, "DIR"), c.want) {
					t.Errorf("to be %s: %v\nwant %s", what, err, c.want)
				}
			}
			after := content(t, y.dir)
			for path, b := range after {
				if before[path] != b {
					t.Errorf("%s was written", path)
				}
			}
			if len(after) != len(before) {
				t.Errorf("%d files and folders, before %d", len(after), len(before))
			}
		})
	}
}

// What follows a Requirement and cannot be read was written by the version that it names, in
// the log as in a snapshot.
func TestLaterEntriesNameTheirVersion(t *testing.T) {
	t.Parallel()
	needs := []jobs.Requirement{jobs.Require(current+1, "v0.3.0")}
	const want = "dploda v0.3.0 or a later one has written it"
	if err := unreadable("entry 7", jobs.Later(needs, errors.New("an entry has the unknown kind"))); !strings.HasPrefix(err.Error(), "entry 7: "+want) {
		t.Error(err)
	}
	var m jobs.Machine
	raw, err := jobs.Encode(needs[0])
	if err != nil || m.Apply(raw).Err != nil {
		t.Fatal(err, m.Apply(raw).Err)
	}
	later := bytes.Replace(m.Snapshot(), []byte(`{"entries"`), []byte(`{"moons":3,"entries"`), 1)
	var restored jobs.Machine
	if err := restored.Restore(later); err == nil || !strings.Contains(err.Error(), want) {
		t.Error(err)
	}
}

// The formats that replay tells from later ones are those that are written.
func TestEntryFormatsAreThoseOfToday(t *testing.T) {
	t.Parallel()
	raw, err := jobs.Encode(jobs.Meet{Worker: "w"})
	if err != nil || !bytes.HasPrefix(raw, []byte(entryFormats[1])) {
		t.Error(err, entryFormats[1])
	}
	if raw, err = ledger.Encode(ledger.Close{Run: ledger.RunID{1}}); err != nil || !bytes.HasPrefix(raw, []byte(entryFormats[0])) {
		t.Error(err, entryFormats[0])
	}
}
