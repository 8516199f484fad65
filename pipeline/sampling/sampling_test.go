package sampling

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// TestSampleGoesOn: stopped after any number of parts, with one of them damaged
// and one of another sampling, the same options give the bytes of an undisturbed
// call.
func TestSampleGoesOn(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	const n = 3*partImages + 7
	opts := r.options(t, n)
	opts.Threads = 1 // the first part is one group of lanes, the second two
	if _, err := Sample(context.Background(), opts, nil); err != nil {
		t.Fatal(err)
	}
	want := contents(t, opts.Out)

	opts.Out = filepath.Join(t.TempDir(), "out")
	ctx, cancel := context.WithCancel(context.Background())
	if _, err := Sample(ctx, opts, &stopper{parts: filepath.Join(opts.Out, partsFolder), after: 2, cancel: cancel}); !errors.Is(err, context.Canceled) {
		t.Fatalf("stopped, it ends with %v", err)
	}
	parts, err := filepath.Glob(filepath.Join(opts.Out, partsFolder, "*.dploda"))
	if err != nil || len(parts) < 2 {
		t.Fatalf("%d parts after two were stored: %v", len(parts), err)
	}
	content, err := os.ReadFile(parts[0])
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)-1]++
	must(t, os.WriteFile(parts[0], content, 0o644))
	store, err := checkpoint.OpenStore(filepath.Join(opts.Out, partsFolder))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.Put("images-000000003", []checkpoint.Section{{Name: "sample", Data: []byte("another")}, {Name: "images", Data: make([]uint8, 7*64)}}); err != nil {
		t.Fatal(err)
	}
	var seen noted
	report, err := Sample(context.Background(), opts, &seen)
	if err != nil {
		t.Fatal(err)
	}
	if report.Drawn != n-2*choice.Current().Lanes() {
		t.Errorf("%d of %d images were drawn again", report.Drawn, n)
	}
	if len(seen.notes) != 2 || !strings.HasSuffix(seen.notes[0], "is damaged: its images are drawn again") {
		t.Errorf("the notes are %q", seen.notes)
	}
	if !maps.Equal(want, contents(t, opts.Out)) {
		t.Error("another folder came out")
	}

	report, err = Sample(context.Background(), opts, nil)
	if err != nil || report.Drawn != 0 {
		t.Errorf("a folder that is complete: %+v, %v", report, err)
	}
	must(t, os.Remove(filepath.Join(opts.Out, npzFile)))
	if _, err = Sample(context.Background(), opts, nil); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(want, contents(t, opts.Out)) {
		t.Error("another folder came out")
	}
}

// TestSampleKeepsItsKind draws on the device type that the adapter names, or on its successor.
func TestSampleKeepsItsKind(t *testing.T) {
	auto, err := choice.Choice{}.Open()
	must(t, err)
	defer choice.Use(choice.Process())
	choice.Use(auto)
	opts := tinyShare(t, asLoDA, true).options(t, 2)
	m, err := openShared(opts.Files)
	must(t, err)
	cases := map[string]string{"cpu-f32-2": "cpu-f32-4", "cpu-f32-4": "cpu-f32-4", "": "cpu-f32-4"}
	if slices.Contains(cpu.Kinds(), "cpu-i16-1") {
		cases["cpu-i16-1"] = "cpu-i16-1"
	}
	for named, want := range cases {
		m.adapter.Device, opts.Out = named, filepath.Join(t.TempDir(), "out")
		must(t, m.adapter.Save(filepath.Join(m.share, AdapterFile)))
		if report, err := Sample(t.Context(), opts, nil); err != nil || report.Arithmetic != want {
			t.Errorf("an adapter that names %q: %+v, %v", named, report, err)
		}
		if g, err := Open(opts.Files); err != nil || g.Device.Kind() != want {
			t.Errorf("an adapter that names %q is not opened on %s: %v", named, want, err)
		}
	}
}

// TestSampleOnAFullDisk: the sentence of the store, and the parts before remain.
func TestSampleOnAFullDisk(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	opts := r.options(t, 2*partImages)
	m, err := openShared(opts.Files)
	if err != nil {
		t.Fatal(err)
	}
	s, err := m.plan(opts, choice.Current())
	if err != nil {
		t.Fatal(err)
	}
	f, err := m.open(t.Context(), s, opts, choice.Current(), watch.Quiet{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	g, err := m.generator(s, choice.Current(), 1)
	if err != nil {
		t.Fatal(err)
	}
	must(t, f.find(t.Context(), g, watch.Quiet{}))
	if _, err := Sample(context.Background(), opts, nil); err == nil || !strings.HasPrefix(err.Error(), "another dploda works in "+opts.Out) {
		t.Errorf("two at a time: %v", err)
	}
	writes := 0
	f.parts.Store.Local.InjectFaults(func(op string) (int, error) {
		if op == "write" {
			if writes++; writes == 2 {
				return 100, syscall.ENOSPC
			}
		}
		return -1, nil
	})
	_, err = f.draw(context.Background(), g, watch.Quiet{})
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "the disk is full: free some space and run the same command again") {
		t.Fatalf("a full disk: %v", err)
	}
	must(t, f.find(t.Context(), g, watch.Quiet{}))
	if f.parts.Stored() != g.Device.Lanes() {
		t.Errorf("%d images after the second part could not be written", f.parts.Stored())
	}
	if drawn, err := f.draw(context.Background(), g, watch.Quiet{}); drawn != 2*partImages-g.Device.Lanes() || err != nil {
		t.Errorf("%d images drawn with space again: %v", drawn, err)
	}
}

// TestSampleOfSomeClasses draws them in turn, under the labels of the run.
func TestSampleOfSomeClasses(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	opts := r.options(t, 5)
	opts.Classes = []string{"c", "a"}
	if _, err := Sample(context.Background(), opts, nil); err != nil {
		t.Fatal(err)
	}
	var names []string
	for name := range contents(t, filepath.Join(opts.Out, imagesFolder)) {
		names = append(names, name)
	}
	slices.Sort(names)
	if want := []string{"a/000001.png", "a/000003.png", "c/000000.png", "c/000002.png", "c/000004.png"}; !slices.Equal(names, want) {
		t.Errorf("%q, want %q", names, want)
	}
}

// TestSampleOfAClassWithAnAccent: the letter that a keyboard gives names the class whose
// folder holds it as two characters, as a Mac's does.
func TestSampleOfAClassWithAnAccent(t *testing.T) {
	r := tinyShare(t, asLoDA, false)
	m, err := openShared(r.files)
	must(t, err)
	m.Classes = []string{"a", "e\u0301", "c"}
	opts := r.options(t, 5)
	opts.Classes = []string{"\u00e9"}
	s, err := m.plan(opts, choice.Current())
	must(t, err)
	if !slices.Equal(s.Turn, m.Classes[1:2]) {
		t.Errorf("%+q takes turns, want %+q", s.Turn, m.Classes[1:2])
	}
}

// TestSampleOfAFetchedJob: 'fetch' and 'submit --wait' make a folder with share/ alone.
func TestSampleOfAFetchedJob(t *testing.T) {
	r := tinyShare(t, asLoDA, false)
	fetched := t.TempDir()
	must(t, os.Rename(r.share, filepath.Join(fetched, "share")))
	r.files.Run = fetched
	if _, err := Sample(context.Background(), r.options(t, 3), nil); err != nil {
		t.Fatal(err)
	}
}

// TestSharedFilesThatDoNotBelong are refused in one sentence.
func TestSharedFilesThatDoNotBelong(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	opts := r.options(t, 3)
	other := tinyShare(t, asLoRA, true).share
	bare := SharedFiles{Base: opts.Files.Base, Adapter: filepath.Join(r.share, AdapterFile)}
	for _, c := range []struct {
		change func(*SharedFiles)
		want   string
	}{
		{func(f *SharedFiles) { f.Run = other }, "--run says where the adapter is"},
		{func(f *SharedFiles) { f.Adapter = "" }, "no fine-tuned model is given"},
		{func(f *SharedFiles) { f.Adapter = "nothing" }, "there is no adapter nothing"},
		{func(f *SharedFiles) { f.Base = tinyBase(t, 2) }, "belongs to another base model"},
	} {
		files := bare
		c.change(&files)
		if _, err := openShared(files); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%+v: error %v, want one with %q", files, err, c.want)
		}
	}
}

// stopper is an observer that ends a sampling when so many parts are stored.
type stopper struct {
	watch.Quiet
	parts  string
	after  int
	cancel context.CancelFunc
}

func (s *stopper) Progress(watch.Progress) {
	if found, err := filepath.Glob(filepath.Join(s.parts, "*.dploda")); err == nil && len(found) >= s.after {
		s.cancel()
	}
}

// noted is an observer that keeps the notes.
type noted struct {
	watch.Quiet
	notes []string
}

func (n *noted) Note(text string) { n.notes = append(n.notes, text) }

// contents are the files of a folder by their paths in it.
func contents(t *testing.T, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(folder), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(folder, path))
		files[path] = string(content)
		return err
	}))
	return files
}

// TestPictureNumbersClassesAsTheRunDoes: a class whose letters the picture lacks keeps its
// label where others are left out.
func TestPictureNumbersClassesAsTheRunDoes(t *testing.T) {
	var pictures [][]byte
	for _, classes := range [][]string{{"猫", "犬"}, {"cat", "class 1"}} {
		path, layout := filepath.Join(t.TempDir(), gridFile), images.Layout{C: 1, H: 2, W: 2, Label: func(int) int { return 1 }}
		if err := writeGrid(path, layout, &results.Sampled{Classes: classes}, func(add func([]uint8) error) error { return add(make([]byte, 4)) }); err != nil {
			t.Fatal(err)
		}
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pictures = append(pictures, content)
	}
	if !bytes.Equal(pictures[0], pictures[1]) {
		t.Error("the second class alone is not labelled class 1")
	}
}
