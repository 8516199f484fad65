package rundir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func putFile(t *testing.T, path, content string) {
	t.Helper()
	succeed(t, os.MkdirAll(filepath.Dir(path), 0o755))
	succeed(t, os.WriteFile(path, []byte(content), 0o644))
}

// takeUp opens a folder as a run does, and returns the files that it has lost.
func takeUp(t *testing.T, path string) (*Folder, []string) {
	t.Helper()
	f, err := Open(path, "hash", nil)
	succeed(t, err)
	t.Cleanup(func() { f.Close() })
	lost, err := f.UseOriginals()
	succeed(t, err)
	return f, lost
}

// contents returns all files below a folder.
func contents(t *testing.T, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	names, err := sums.Names(folder)
	if !errors.Is(err, fs.ErrNotExist) {
		succeed(t, err)
	}
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(folder, name))
		succeed(t, err)
		files[name] = string(content)
	}
	return files
}

// testStages are what each stage of a made-up run writes. The second one rewrites a file of the first.
var testStages = []struct {
	name  string
	files map[string]string
}{
	{StageFit, map[string]string{"adapter.safetensors": "untuned", "linear.safetensors": "weights"}},
	{StageSample, map[string]string{"adapter.safetensors": "tuned", "images/a/000000.png": "first", "images/000001.png": "second"}},
	{StageReport, map[string]string{"privacy.json": "statement", "report.html": "page"}},
}

// meddle does to share/ what a person might, and returns the content that they have put there, if any.
func meddle(t *testing.T, share string, r *rand.Rand) string {
	t.Helper()
	names := []string{
		"linear.safetensors", "mine.safetensors", "images/a/000000.png", "images/a/000002.png", "images", "report.html/a.png",
		"privacy.json", "README.md", sums.File, ".",
	}
	path := filepath.Join(share, names[r.IntN(len(names))])
	if r.IntN(3) == 0 {
		for _, content := range contents(t, filepath.Dir(share)) {
			if len(content) > 8 && content[:8] == "foreign " {
				return "" // They would delete their own file.
			}
		}
		_ = os.RemoveAll(path) // A folder on the way may be a file by now.
		return ""
	}
	there, _ := os.ReadFile(path)
	content := fmt.Sprint("foreign ", r.Uint64())
	if bytes.HasPrefix(there, []byte("foreign ")) || os.MkdirAll(filepath.Dir(path), 0o755) != nil {
		return ""
	}
	if os.WriteFile(path, []byte(content), 0o644) != nil {
		return ""
	}
	return content
}

func TestAShareListsWhatTheRunWroteWhateverHappensMeanwhile(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		path := t.TempDir()
		f, _ := takeUp(t, path)
		written := map[string]string{sums.AttributesFile: ""}
		var foreign []string
		for _, stage := range testStages {
			for range r.IntN(3) {
				foreign = append(foreign, meddle(t, f.Shown(), r))
			}
			if r.IntN(2) == 0 { // The stage is killed, and begins again.
				putFile(t, f.Share("images.partial", "000000.png"), "half")
				succeed(t, f.Close())
				var lost []string
				if f, lost = takeUp(t, path); lost != nil {
					t.Fatalf("seed %d: %v are lost", seed, lost)
				}
			}
			for name, content := range stage.files {
				putFile(t, f.Share(name), content)
			}
			maps.Copy(written, stage.files)
			if stage.name == StageReport {
				_, err := f.HandOut()
				succeed(t, err)
			}
			succeed(t, f.FinishStage(stage.name))
		}
		succeed(t, f.Conclude())
		checkHandedOut(t, f, written, foreign)
	}
}

func checkHandedOut(t *testing.T, f *Folder, written map[string]string, foreign []string) {
	t.Helper()
	list, err := sums.Read(f.Shown())
	succeed(t, err)
	if names := slices.Sorted(maps.Keys(list)); !slices.Equal(names, slices.Sorted(maps.Keys(written))) || list.Hash() != f.handedOut.List {
		t.Fatalf("the list has %v, or another hash than the ledger gets", names)
	}
	for name, content := range written {
		if name != sums.AttributesFile && !list.Vouches(name, []byte(content)) {
			t.Errorf("the list has another %s", name)
		}
	}
	d, err := list.Compare(f.Shown())
	succeed(t, err)
	if d.Missing != nil || d.Changed != nil || d.Extra != nil || f.keepsOriginals() {
		t.Errorf("%+v, and the run says %+v", d, f.handedOut)
	}
	kept := slices.Collect(maps.Values(contents(t, f.path)))
	for _, content := range foreign {
		if content != "" && !slices.Contains(kept, content) {
			t.Errorf("somebody's file was deleted")
		}
	}
}

// fitted returns the closed folder of a run that has finished its first stage.
func fitted(t *testing.T) *Folder {
	t.Helper()
	f, _ := takeUp(t, t.TempDir())
	putFile(t, f.Share("images", "1.png"), "pixels")
	succeed(t, f.FinishStage(StageFit))
	succeed(t, f.Close())
	return f
}

func TestADamagedOriginalComesBackFromItsCopy(t *testing.T) {
	t.Parallel()
	f := fitted(t)
	putFile(t, f.Share("images", "1.png"), "damaged")
	f, lost := takeUp(t, f.path)
	if got := contents(t, f.Share()); lost != nil || got["images/1.png"] != "pixels" {
		t.Errorf("the originals are %v, and %v are lost", got, lost)
	}
	succeed(t, f.Close())
	putFile(t, f.Share("images", "1.png"), "damaged")
	putFile(t, f.Shown("images", "1.png"), "a real image")
	f, lost = takeUp(t, f.path)
	if got := contents(t, f.Share()); len(got) > 0 || !slices.Equal(lost, []string{"images/1.png"}) {
		t.Errorf("without a sound copy the originals are %v, and %v are lost", got, lost)
	}
}

// A birth time belongs to the inode. The links keep the file system from giving the same inodes out again.
func TestAShareKeepsNoInodeOfTheRun(t *testing.T) {
	t.Parallel()
	f, _ := takeUp(t, fitted(t).path)
	earlier := f.Private("earlier")
	succeed(t, os.Link(f.Shown("images", "1.png"), earlier))
	done, err := f.HandOut()
	succeed(t, err)
	then, err := os.Stat(earlier)
	succeed(t, err)
	now, err := os.Stat(f.Shown("images", "1.png"))
	succeed(t, err)
	if os.SameFile(then, now) || done.Dated {
		t.Errorf("a file or the folder keeps its birth time: %+v", done)
	}
}

func TestAShareSurvivesACrashWhileItIsCopied(t *testing.T) {
	t.Parallel()
	f, _ := takeUp(t, fitted(t).path)
	putFile(t, f.Share("report.html"), "one page")
	_, err := f.HandOut()
	succeed(t, err)
	succeed(t, os.Truncate(f.Shown("images", "1.png"), 2))
	succeed(t, f.Close())

	f, _ = takeUp(t, f.path)
	putFile(t, f.Share("report.html"), "another page")
	done, err := f.HandOut()
	succeed(t, err)
	if got := contents(t, f.Shown()); done.SetAside || !maps.Equal(got, contents(t, f.Share())) {
		t.Errorf("share/ has %v: %+v", got, done)
	}
}

func TestAFollowerGetsOnlyWhatTheLeaderWrote(t *testing.T) {
	t.Parallel()
	leader, _ := takeUp(t, fitted(t).path)
	putFile(t, leader.Shown("images", "1.png"), "a real image")
	putFile(t, leader.Shown("mine.safetensors"), "adapted")
	var archive bytes.Buffer
	succeed(t, leader.Archive(&archive, StageSample))
	follower, _ := takeUp(t, t.TempDir())
	succeed(t, follower.Adopt(StageSample, &archive, int64(archive.Len())))
	for _, folder := range []string{follower.Share(), follower.Shown()} {
		if got := contents(t, folder); !maps.Equal(got, map[string]string{"images/1.png": "pixels"}) {
			t.Errorf("%s has %v", folder, got)
		}
	}
}

func TestAStoredShareSurvivesACrashWhileItWasExchanged(t *testing.T) {
	t.Parallel()
	for renames := range 3 {
		f, err := Open(t.TempDir(), "hash", nil)
		succeed(t, err)
		putFile(t, f.Shown("1.png"), "pixels")
		succeed(t, f.Close())
		succeed(t, os.CopyFS(f.Path(newShare), os.DirFS(f.Shown())))
		for _, names := range [][2]string{{"share", oldShare}, {newShare, "share"}}[:renames] {
			succeed(t, os.Rename(f.Path(names[0]), f.Path(names[1])))
		}
		f, _ = takeUp(t, f.path)
		if contents(t, f.Shown())["1.png"] != "pixels" || disk.Exists(f.path, oldShare) || disk.Exists(f.path, newShare) {
			t.Errorf("after %d renames share/ is lost, or a copy is left", renames)
		}
	}
}

func TestNothingIsWrittenIntoAShare(t *testing.T) {
	t.Parallel()
	f := fitted(t)
	received := filepath.Join(t.TempDir(), "received")
	putFile(t, filepath.Join(received, sums.File), "")
	putFile(t, filepath.Join(received, "report.html"), "")
	inside := []string{f.Shown(), f.Shown("more", "images"), received, filepath.Join(received, "more")}
	link := filepath.Join(t.TempDir(), "link")
	if os.Symlink(f.Shown("images"), link) == nil { // Windows may not allow it.
		inside = append(inside, filepath.Join(link, "more"))
	}
	for _, path := range inside {
		if _, refused := errors.AsType[*InsideShareError](RefuseInsideShare(path)); !refused {
			t.Errorf("%s is not refused", path)
		}
	}
	for _, path := range []string{f.path, f.Path("more"), received + "-more", filepath.Join(t.TempDir(), "share", "more")} {
		succeed(t, RefuseInsideShare(path))
	}
}

func TestACompleteShareIsClearedByTheRunsOwnRecord(t *testing.T) {
	t.Parallel()
	f, _ := takeUp(t, fitted(t).path)
	_, err := f.HandOut()
	succeed(t, err)
	succeed(t, f.Conclude())
	putFile(t, f.Shown("images", "real.png"), "a real image")
	succeed(t, sums.Extend(f.Shown(), "images/real.png"))
	moved, d, err := ClearShare(f.path)
	succeed(t, err)
	if moved != 1 || disk.Exists(f.Shown("images", "real.png")) || !slices.Equal(d.Changed, []string{sums.File}) {
		t.Errorf("%d files were moved, and these differences remain: %+v", moved, d)
	}
	if got := contents(t, f.Private(SetAsideFolder)); got["images/real.png"] != "a real image" {
		t.Errorf("set aside: %v", got)
	}
}
