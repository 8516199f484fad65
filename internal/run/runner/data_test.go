package runner

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/tasks"
)

// pictureFolder writes grey PNG files of h x w pixels, all different, for each
// class, and returns their paths.
func pictureFolder(t *testing.T, dir string, h, w, each int, classes ...string) (paths []string) {
	t.Helper()
	for c, class := range classes {
		if err := os.MkdirAll(filepath.Join(dir, class), 0o700); err != nil {
			t.Fatal(err)
		}
		for i := range each {
			m := image.NewGray(image.Rect(0, 0, w, h))
			for at := range m.Pix {
				m.Pix[at] = uint8(at*at*7 + 31*i + 101*c)
			}
			m.Set(0, 0, color.Gray{uint8(i)})
			path := filepath.Join(class, fmt.Sprintf("Klinkenbergh-%02d.png", i))
			f, err := os.Create(filepath.Join(dir, path))
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(png.Encode(f, m), f.Close()); err != nil {
				t.Fatal(err)
			}
			paths = append(paths, path)
		}
	}
	return paths
}

// TestWorkersReadFolders: a worker process reads the image folder and its unit
// file as the coordinator does, transform included. What it says of a file that
// broke meanwhile names no file: its words go into a log and over the network.
func TestWorkersReadFolders(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "kind: idx", "kind: folder, transform: {resize: [6, 8], pad: [8, 8]}, units: people.csv", "nominal_size: 60", "nominal_size: 12", "batch: 16", "batch: 12")
	r.opts.Data = t.TempDir()
	paths := pictureFolder(t, r.opts.Data, 12, 16, 8, "a", "b", "c")
	units := "image,unit\n"
	for i, path := range slices.Backward(paths) {
		units += fmt.Sprintf("%s,Ottilie %d\n", filepath.ToSlash(path), i/2)
	}
	if err := os.WriteFile(filepath.Join(r.opts.Data, "people.csv"), []byte(units), 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	if r.data.Train.Images, err = inputs.Train(r.Spec.Data, r.opts.Data); err != nil {
		t.Fatal(err)
	}
	if r.data.Train.Units, err = inputs.Units(r.Spec.Data, r.opts.Data, r.data.Train.Images); err != nil {
		t.Fatal(err)
	}
	if r.data.Train.Units.Len() != 12 || !slices.Equal(r.data.Train.Units.Images(11), []uint32{22, 23}) {
		t.Errorf("%d units, the last of %v", r.data.Train.Units.Len(), r.data.Train.Units.Images(11))
	}
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	byPhase, err := new(tasks.Provider).New(job)
	if err != nil {
		t.Fatal(err)
	}
	if c, h, w := byPhase[phaseFinetune].(*dpsgd.Task).Data.Shape(); c != 1 || h != 8 || w != 8 {
		t.Errorf("the worker has images of %d x %d x %d", c, h, w)
	}
	if err := os.WriteFile(filepath.Join(r.opts.Data, paths[3]), []byte("\x89PNG"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = new(tasks.Provider).New(job)
	if want := "the private images in " + r.opts.Data + " cannot be used as they are: what is wrong with them is said on the terminal alone, by 'dploda inspect data " + r.opts.Data + "' on that machine"; err == nil || err.Error() != want || strings.Contains(fmt.Sprintf("%+v", err), "Klinkenbergh") {
		t.Errorf("a worker says %+v, want %s", err, want)
	}
	for _, err := range []error{err, fmt.Errorf("too few workers are left: %w", err)} {
		if said := inputs.ForOwner(err); !strings.HasPrefix(said, terminal.OwnersEyes+filepath.ToSlash(paths[3])+" in ") {
			t.Errorf("the owner reads %s", said)
		}
	}
}

// jobOnFolder is what workers are told of a run on the images of its folder.
func jobOnFolder(t *testing.T, r *prepared) []byte {
	t.Helper()
	var err error
	if r.data.Train.Images, err = inputs.Train(r.Spec.Data, r.opts.Data); err != nil {
		t.Fatal(err)
	}
	r.data.Train.Units = dataset.EachImage(r.data.Train.Images.Len())
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	return job
}

// TestWorkersNumberTheCoordinatorsImages: a worker that has the same images in another
// order is refused, as one whose copies have other names has. Each process finds an example
// by its number: an image with two numbers could be in two workers' shares of one step, and
// add twice what the noise is made for.
func TestWorkersNumberTheCoordinatorsImages(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "kind: idx", "kind: folder", "nominal_size: 60", "nominal_size: 24", "batch: 16", "batch: 24")
	r.opts.Data = t.TempDir()
	paths := pictureFolder(t, r.opts.Data, 8, 8, 8, "a", "b", "c")
	job := jobOnFolder(t, r)
	if _, err := new(tasks.Provider).New(job); err != nil {
		t.Fatal(err)
	}
	admitted := &r.Mechanisms[len(r.Mechanisms)-1]
	admitted.Delta *= 2 // as if this processor had found another one
	other, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	if byPhase, err := new(tasks.Provider).New(other); err != nil || byPhase[phaseFinetune].(*dpsgd.Task).Mechanism != *admitted {
		t.Errorf("workers do not compute by the admitted mechanism (%v)", err)
	}
	for _, version := range []int{0, task.Version + 1} { // 0: of a coordinator that told none
		var j crew.Job
		if err := json.Unmarshal(job, &j); err != nil {
			t.Fatal(err)
		}
		j.Contributions = version
		foreign, err := json.Marshal(j)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := new(tasks.Provider).New(foreign); err == nil || !strings.Contains(err.Error(), "use the same dploda everywhere") {
			t.Errorf("a worker that computes other contributions than version %d: error %v", version, err)
		}
	}
	first, last := filepath.Join(r.opts.Data, paths[0]), filepath.Join(r.opts.Data, filepath.Dir(paths[0]), "z.png")
	if err := os.Rename(first, last); err != nil {
		t.Fatal(err)
	}
	_, err = new(tasks.Provider).New(job)
	if want := "this worker's images or their units are not the coordinator's"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a worker whose images have other numbers: error %v", err)
	}
}

// TestWorkersUseTheCoordinatorsSchedule: the weights of a base are not all that a gradient
// depends on. A worker whose folder has another noise schedule beside them is refused.
func TestWorkersUseTheCoordinatorsSchedule(t *testing.T) {
	r := tinyRun(t, "batch: 16", everyone)
	r.opts.Data, r.data.Train.Units = t.TempDir(), dataset.EachImage(r.data.Train.Images.Len())
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(r.Spec.Base, "dploda.json")
	traits, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	changed := regexp.MustCompile(`"num_train_timesteps": \d+`).ReplaceAll(traits, []byte(`"num_train_timesteps": 77`))
	for _, c := range []struct {
		traits  []byte
		refused bool
	}{{traits, false}, {changed, true}} {
		if err := os.WriteFile(path, c.traits, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := new(tasks.Provider).New(job) // which finds no images, if it comes to them
		if refused := strings.Contains(fmt.Sprint(err), "is not the coordinator's: copy the same folder"); refused != c.refused {
			t.Errorf("refused: %v, want %v (%v)", refused, c.refused, err)
		}
	}
}

// TestWorkersReadTheFolderOfTheRunsDomain: one that has the images of several data domains
// takes those of the run's, wherever the job says that they are.
func TestWorkersReadTheFolderOfTheRunsDomain(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "kind: idx", "kind: folder", "nominal_size: 60", "nominal_size: 24", "batch: 16", "batch: 7") // known to no other test, whose base is gone
	here, other := t.TempDir(), t.TempDir()
	r.opts.Data = here
	pictureFolder(t, here, 8, 8, 8, "a", "b", "c")
	pictureFolder(t, other, 8, 8, 7, "a", "b", "c")
	job := jobOnFolder(t, r)
	if err := os.Rename(here, here+"-moved"); err != nil {
		t.Fatal(err)
	}
	own := r.Spec.Privacy.Domain
	for name, c := range map[string]struct {
		folders inputs.Folders
		ok      bool
	}{
		"of the domain":       {inputs.Folders{own: here + "-moved", "": other}, true},
		"of another":          {inputs.Folders{"another": here + "-moved"}, false},
		"of every domain":     {inputs.Folders{"": here + "-moved", "another": other}, true},
		"of the wrong images": {inputs.Folders{own: other, "": here + "-moved"}, false},
	} {
		if _, err := tasks.NewProvider(c.folders, 1).New(job); (err == nil) != c.ok {
			t.Errorf("the folder %s: error %v", name, err)
		}
	}
}

// TestWorkersOutliveTheirLeader: what a cluster's worker is told of a run depends on no
// leader's machine, neither on its cores nor on where it has the private images. Each change of
// leader made all workers read all images again, and one with many cores computed on the few
// of its leader.
func TestWorkersOutliveTheirLeader(t *testing.T) {
	r := tinyRun(t, "kind: idx", "kind: folder", "nominal_size: 60", "nominal_size: 23", "batch: 16", "batch: 23") // known to no other test, whose base is gone
	r.opts.Data, r.opts.Replica, r.Spec.Workers = t.TempDir(), struct{ crew.Replica }{}, config.Workers{Count: 64, Min: 1}
	pictureFolder(t, r.opts.Data, 8, 8, 8, "a", "b", "c")
	job := jobOnFolder(t, r)
	w := tasks.NewProvider(inputs.Folders{"": r.opts.Data}, 0)
	byPhase, err := w.New(job)
	if err != nil {
		t.Fatal(err)
	}
	if got := byPhase[phaseFinetune].(*dpsgd.Task).Threads; got != runtime.NumCPU() {
		t.Errorf("a worker of %d cores computes on %d", runtime.NumCPU(), got)
	}
	r.opts.Data = t.TempDir()
	next, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	again, err := w.New(next)
	if err != nil || again[phaseFinetune] != byPhase[phaseFinetune] {
		t.Errorf("another leader's worker begins anew: %v", err)
	}
	r.opts.Replica, r.Spec.Workers.Count = nil, 2*runtime.NumCPU()
	alone, err := jobOf(r)
	var j crew.Job
	if err := cmp.Or(err, json.Unmarshal(alone, &j)); err != nil || j.Threads != 1 {
		t.Errorf("workers of one machine do not share its cores, but have %d each: %v", j.Threads, err)
	}
}

// TestPublicRunsDoNotReadPrivateFolders: the folder that a worker was started with is that of
// private images. A run that declares its own public would train on those, and tell of them,
// as if anybody might know them.
func TestPublicRunsDoNotReadPrivateFolders(t *testing.T) {
	t.Parallel()
	for _, public := range []bool{true, false} {
		r := tinyRun(t, "kind: idx", "kind: folder", "nominal_size: 60", "nominal_size: 24", "batch: 16", "batch: 8") // known to no other test, whose base is gone
		if r.Spec.Data.Public = public; public {
			r.Spec.Privacy.Domain = ""
		}
		r.opts.Data = t.TempDir()
		private := t.TempDir()
		pictureFolder(t, r.opts.Data, 8, 8, 8, "a", "b", "c")
		pictureFolder(t, private, 8, 8, 7, "a", "b", "c")
		job := jobOnFolder(t, r)
		if _, err := tasks.NewProvider(inputs.Folders{"": private}, 1).New(job); (err == nil) != public {
			t.Errorf("public %v: a worker that has a folder of other, private images: error %v", public, err)
		}
		if _, err := tasks.NewProvider(inputs.Folders{"": r.opts.Data}, 1).New(job); (err == nil) == public {
			t.Errorf("public %v: a worker to which the job's own images are private: error %v", public, err)
		}
	}
}

// TestRemarksReachTheOperator: who gives a run to a cluster reads in its log what is odd with the
// images, where they are declared public.
func TestRemarksReachTheOperator(t *testing.T) {
	for _, public := range []bool{true, false} {
		r := tinyRun(t, "kind: idx", "kind: folder", "nominal_size: 60", "nominal_size: 24", "batch: 16", "batch: 24")
		r.Spec.Data.Public, r.Spec.Data.Unusable = public, config.FilesLeaveOut
		r.opts.Data, r.opts.Replica = t.TempDir(), struct{ crew.Replica }{}
		pictureFolder(t, r.opts.Data, 8, 8, 2, "a", "b", "c")
		if err := os.WriteFile(filepath.Join(r.opts.Data, "a", "torn.png"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		jobOnFolder(t, r)
		var log bytes.Buffer
		r.log = slog.New(slog.NewTextHandler(&log, nil))
		replicatedLedger{prepared: r}.logRemarks()
		if public != strings.Contains(log.String(), "left out: a/torn.png is empty") || !public && log.Len() > 0 {
			t.Errorf("public %v: the log says %q", public, log.String())
		}
	}
}

// TestPublicFolders: held-out images are read for data declared public, and what
// is wrong with such data is no secret.
func TestPublicFolders(t *testing.T) {
	dir := t.TempDir()
	pictureFolder(t, filepath.Join(dir, "train"), 12, 16, 3, "a", "b")
	pictureFolder(t, filepath.Join(dir, "test"), 12, 16, 2, "a", "b")
	d := config.Data{Kind: config.KindFolder, Public: true, ClassNames: []string{"a", "b"}, Transform: config.Transform{Channels: "rgb", Crop: []int{10, 12}}}
	for open, want := range map[int]int{0: 6, 1: 4} {
		set, err := []func(config.Data, string) (dataset.Dataset, error){inputs.Train, inputs.Test}[open](d, dir)
		if err != nil {
			t.Fatal(err)
		}
		if c, h, w := set.Shape(); set.Len() != want || c != 3 || h != 10 || w != 12 {
			t.Errorf("%d images of %d x %d x %d", set.Len(), c, h, w)
		}
	}
	d.ClassNames = []string{"a", "z"}
	if _, err := inputs.Train(d, dir); err == nil || !strings.Contains(err.Error(), `has a folder "b", which is no class of data.class_names`) || inputs.ForOwner(err) != err.Error() {
		t.Errorf("got %v", err)
	}
}

// TestFingerprintsHaveAKey: the cluster's log has the hash of a run's identity, which without a
// key of its own would confirm a guess of all images.
func TestFingerprintsHaveAKey(t *testing.T) {
	r := tinyRun(t)
	r.data.Train.Units = dataset.EachImage(r.data.Train.Images.Len())
	seen := map[string]bool{string(make([]byte, 32)): true}
	for range 2 {
		key := string(draftIdentity(r.Plan, r.data).DataKey)
		if seen[key] {
			t.Errorf("the key %x is not drawn for this run", key)
		}
		seen[key] = true
	}
}

// TestWorkersReadArchives: an archive stands in the place of its folder on every machine.
func TestWorkersReadArchives(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "kind: idx", "kind: folder, transform: {resize: [8, 8]}", "nominal_size: 60", "nominal_size: 12", "batch: 16", "batch: 12")
	folder := t.TempDir()
	pictureFolder(t, folder, 12, 16, 8, "a", "b", "c")
	r.opts.Data = filepath.Join(t.TempDir(), "pictures.zip")
	file, err := os.Create(r.opts.Data)
	if err != nil {
		t.Fatal(err)
	}
	z := zip.NewWriter(file)
	if err := errors.Join(z.AddFS(os.DirFS(folder)), z.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
	if r.data.Train.Images, err = inputs.Train(r.Spec.Data, r.opts.Data); err != nil {
		t.Fatal(err)
	}
	r.data.Train.Units = dataset.EachImage(r.data.Train.Images.Len())
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := new(tasks.Provider).New(job); err != nil {
		t.Error(err)
	}
}
