package inputs

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

// TestManifestsReadAsTheirLayouts: whatever a private run accepts, it reads the same through a manifest.
func TestManifestsReadAsTheirLayouts(t *testing.T) {
	t.Parallel()
	dir, compared := filepath.Join(t.TempDir(), "data"), 0
	for seed := range uint64(150) {
		w := newWorld(rand.New(rand.NewPCG(seed, 34))).without(func(it item) bool { return it.shade == 0 || seed%2 == 0 && it.person > 3 })
		w.data.Unusable = config.FilesLeaveOut
		want := w.read(t, dir)
		if want.err != nil {
			continue
		}
		w.data.Manifest = dir + config.ManifestEnding
		w.write(t, dir)
		if err := WriteManifest(w.data, dir, w.data.Manifest); err != nil {
			t.Fatalf("seed %d: %s", seed, ForOwner(err))
		}
		os.RemoveAll(dir)
		if got := w.read(t, dir); got.err != nil {
			t.Errorf("seed %d: %s", seed, ForOwner(got.err))
		} else if compared++; !slices.Equal(got.commonWith(w), want.commonWith(w)) {
			t.Errorf("seed %d: %v, want %v", seed, got.commonWith(w), want.commonWith(w))
		}
	}
	if compared < 40 {
		t.Errorf("only %d worlds were read", compared)
	}
}

// TestManifestAloneIsRead: no later file or row moves an image, and a new run is refused until the
// manifest is written again, so that no correction is lost.
func TestManifestAloneIsRead(t *testing.T) {
	t.Parallel()
	const rows = "file,label,unit\n1,a,p\n2,b,q\nsecret,b,q"
	files := []item{{path: "x/1.png", shade: 1}, {path: "x/2.png", shade: 2}, {path: "x/secret.png", shade: 3}, {path: "x/4.png", shade: 4}}
	for want, change := range map[string]func(*world){
		"":                       func(*world) {},
		`was "b" and is "a"`:     func(w *world) { w.header = strings.Replace(rows, "secret,b", "secret,a", 1) },
		`was "none" and is "a"`:  func(w *world) { w.header += "\n4,a,p" },
		"has another unit":       func(w *world) { w.header = strings.Replace(rows, "secret,b,q", "secret,b,r", 1) },
		"late/secret-2.png is n": func(w *world) { w.items = append(w.items, item{path: "late/secret-2.png", shade: 5}) },
		"x/secret.png is gone":   func(w *world) { w.data.Ignore = []string{"secret.png"} },
	} {
		dir := t.TempDir()
		w := world{header: rows, items: slices.Clone(files), data: config.Data{
			Kind: config.KindFolder, ClassNames: []string{"a", "b"}, Unusable: config.FilesLeaveOut, UnitColumn: "unit",
			Table: config.Table{File: "t.csv", Image: "file", Label: "label"}, Manifest: "/elsewhere/run" + config.ManifestEnding,
		}}
		w.write(t, dir)
		if _, err := Train(w.data, dir); err == nil || !strings.Contains(err.Error(), "there is no manifest") {
			t.Fatalf("without the manifest: %v", err)
		}
		if err := WriteManifest(w.data, dir, filepath.Join(dir, "run"+config.ManifestEnding)); err != nil { // as on a cluster
			t.Fatal(ForOwner(err))
		}
		change(&w)
		w.write(t, dir)
		var r reading
		if r.images, r.err = Train(w.data, dir); r.err == nil {
			r.units, r.err = Reader{Begun: true}.Units(w.data, dir, r.images)
		}
		if r.err != nil {
			t.Fatalf("%s: %s", want, ForOwner(r.err))
		}
		if got := r.commonWith(w); !slices.Equal(got, []string{"1:0", "2:1+3:1"}) {
			t.Errorf("%s: reads %v", want, got)
		}
		_, err := Units(w.data, dir, r.images)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(ForOwner(err), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestOneMemberIsNoTable: a person whose row in a JSON object is an array must not displace the others.
func TestOneMemberIsNoTable(t *testing.T) {
	t.Parallel()
	const array = `"rows": [{"file": "1.png", "label": "a"}, {"file": "2.png", "label": "b"}]`
	for beside, refused := range map[string]bool{`"p": {"file": "3.png", "label": "a"}`: true, `"info": {"year": 2020}, "version": 1`: false} {
		dir := t.TempDir()
		w := world{
			data:  config.Data{Kind: config.KindFolder, ClassNames: []string{"a", "b"}, Unusable: config.FilesLeaveOut, Table: config.Table{File: "t.json", Image: "file", Label: "label"}},
			items: []item{{path: "1.png", shade: 1}, {path: "2.png", shade: 2}, {path: "3.png", shade: 3}, {path: "t.json", text: "{" + array + "," + beside + "}"}},
		}
		if err := w.read(t, dir).err; (err != nil) != refused || refused && !strings.Contains(ForOwner(err), "taken for the table") {
			t.Errorf("beside %s: %v", beside, err)
		}
	}
}
