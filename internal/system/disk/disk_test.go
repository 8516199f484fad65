package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestFind(t *testing.T) {
	here, folder := t.TempDir(), t.TempDir()
	t.Chdir(here)
	for _, path := range []string{filepath.Join(here, "both"), filepath.Join(folder, "both"), filepath.Join(folder, "there")} {
		if err := Write(path, nil); err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	if err := os.MkdirAll(filepath.Join(folder, "~", "named so"), 0o700); err != nil {
		t.Fatal(err)
	}
	absolute := filepath.Join(here, "nowhere")
	for path, want := range map[string]string{
		"both": "both", "there": filepath.Join(folder, "there"), "neither": "neither", "": "", absolute: absolute,
		"~/pictures": filepath.Join(home, "pictures"), "~/named so": filepath.Join(folder, "~", "named so"), "~owner/pictures": "~owner/pictures",
	} {
		if got := Find(path, folder); got != want {
			t.Errorf("%q is found at %q, not %q", path, got, want)
		}
	}
}

// TestFilesBeginBesideTheirPlace: what belongs into a run's private folder is never in one that
// everybody may list, and a killed process leaves nothing there.
func TestFilesBeginBesideTheirPlace(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	path := filepath.Join(t.TempDir(), "identity.json")
	f, err := Begin(path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Cleanup()
	if filepath.Dir(f.Name()) != filepath.Dir(path) {
		t.Errorf("%s begins as %s", path, f.Name())
	}
}

func TestNewerVersion(t *testing.T) {
	const magic = "dploda things 2\n"
	for content, want := range map[string]string{
		"dploda things 3\nx": "its format is 3, this program's is 2: a newer version of dploda wrote it",
		"dploda things 1\n":  "",
		magic + "x":          "", "": "", "dploda thing": "", "dploda things \n": "", "dploda things two\n": "", "other things 3\n": "",
	} {
		if err := NewerVersion([]byte(content), magic); (err != nil) != (want != "") || err != nil && err.Error() != want {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

// TestJoinFollowsLinks: .. is above the folder that a link leads to, as for the system itself.
func TestJoinFollowsLinks(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	site := filepath.Join(root, "far", "site")
	if err := errors.Join(os.MkdirAll(filepath.Join(site, "sub"), 0o700), os.Mkdir(filepath.Join(site, "base"), 0o700), os.Symlink(filepath.Join(site, "sub"), filepath.Join(root, "link"))); err != nil {
		t.Fatal(err)
	}
	want := filepath.Join(site, "base")
	if got := Find("../base", filepath.Join(root, "link")); got != want {
		t.Errorf("beside a linked folder: %s", got)
	}
	t.Chdir(filepath.Join(root, "link"))
	if got, err := Abs("../base"); got != want || err != nil {
		t.Errorf("from a linked folder: %s, %v", got, err)
	}
	if got, err := Abs("base"); got != filepath.Join(root, "link", "base") || err != nil {
		t.Errorf("in a linked folder: %s, %v", got, err)
	}
}
