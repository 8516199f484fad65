// Package rundata opens the real images of a run, and checks and fingerprints them. Coordinators,
// workers and the owner's commands all read them through it, so that they number them alike.
package rundata

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
)

// Source says where a run's images are, and how they are read.
type Source struct {
	Spec   *config.RunSpec
	Folder string // replaces the config's folder, unless empty
	Reader inputs.Reader
}

// Set is some images, grouped into units of privacy.
type Set struct {
	Images dataset.Dataset
	Units  *dataset.Units
	added  []int
}

// Data is all that a run's private phases read.
type Data struct {
	Train Set
	// Scored holds the folder's test images in a run with score.test_images, and is nil otherwise.
	// They are as private as the training images, and only the score reads them.
	Scored *Set
	// Whole also has the images that are withdrawn, or were added since the run began; nil if there are none.
	Whole *Data
	// Unusable is the error for the files that Open has skipped; nil if it skipped none.
	Unusable error

	apart bool // config.RunSpec.SplitsApart
}

// Open reads the images of the private phases, and their units. For a run that has begun it skips what cannot be used,
// such as a new class or a half-copied file. The fingerprint then shows whether any of the run's own images is missing.
func (s Source) Open() (*Data, error) {
	d, err := s.open()
	if err == nil || !s.Reader.Begun {
		return d, err
	}
	s.Reader.Lenient = true
	d, failed := s.open()
	if failed != nil {
		return nil, err
	}
	d.Unusable = err
	return d, nil
}

func (s Source) open() (*Data, error) {
	images, err := s.reader().Train(s.Spec.Data, s.Folder)
	if err != nil {
		return nil, err
	}
	units, err := s.Reader.Units(s.Spec.Data, s.Folder, images)
	if err != nil {
		return nil, err
	}
	scored, err := s.openScored()
	if err != nil {
		return nil, err
	}
	d := &Data{Train: Set{Images: images, Units: units}, Scored: scored, apart: s.Spec.SplitsApart()}
	d.setApart()
	return d, nil
}

func (d *Data) setApart() {
	if d.apart {
		d.Train.Units, d.Scored.Units = dataset.Apart(d.Train.Images, d.Train.Units, d.Scored.Images, d.Scored.Units)
	}
}

// markConflicting sets tags.Unit.Conflicting in the units of these data.
func (d *Data) markConflicting(units []tags.Unit) {
	if len(units) == 0 {
		return
	}
	var test Set
	if d.apart {
		test = *d.Scored
	}
	conflicting := map[[2]int]bool{}
	for set, images := range dataset.Conflicting(d.Train.Images, d.Train.Units, test.Images, test.Units) {
		for _, i := range images {
			conflicting[[2]int{set, int(i)}] = true
		}
	}
	for n, u := range units {
		units[n].Conflicting = slices.ContainsFunc(u.Images, func(i tags.Image) bool { return !i.PassedOver && conflicting[[2]int{i.Set, i.Index}] })
	}
}

// OpenTest reads the folder's test images.
func (s Source) OpenTest() (dataset.Dataset, error) { return s.reader().Test(s.Spec.Data, s.Folder) }

// reader returns s.Reader. For a run that has begun, it adds advice on finishing the run to errors about unreadable
// files.
func (s Source) reader() inputs.Reader {
	if s.Reader.Begun {
		s.Reader.Remedy = stored.MisreadRemedy
	}
	return s.Reader
}

// openScored reads Data.Scored.
func (s Source) openScored() (*Set, error) {
	if !s.Spec.ScoresTestImages() {
		return nil, nil
	}
	images, err := s.OpenTest()
	if err != nil {
		return nil, fmt.Errorf("score.test_images: %w", err)
	}
	units, err := s.Reader.Units(s.Spec.Data, s.Folder, images)
	if err != nil {
		return nil, fmt.Errorf("score.test_images: %w", err)
	}
	return &Set{Images: images, Units: units}, nil
}

// Sets returns the training images and, if there are any, the scored ones. Nil data have none.
func (d *Data) Sets() []dataset.Dataset {
	if d == nil {
		return nil
	}
	if d.Scored == nil {
		return []dataset.Dataset{d.Train.Images}
	}
	return []dataset.Dataset{d.Train.Images, d.Scored.Images}
}

// Fingerprint hashes a set under a key, whatever its order. It returns nil for a nil set.
func (s *Set) Fingerprint(key []byte) []byte {
	if s == nil {
		return nil
	}
	sum := dataset.Fingerprint(key, s.Images, s.Units)
	return sum[:]
}

// Sequence hashes a set and its order under a key. It returns nil for a nil set.
func (s *Set) Sequence(key []byte) []byte {
	if s == nil {
		return nil
	}
	sum := dataset.Sequence(key, s.Images, s.Units)
	return sum[:]
}

// Match reports whether a run began with these images and units.
func (d *Data) Match(id *rundir.Identity) bool {
	return bytes.Equal(d.Train.Fingerprint(id.DataKey), id.Fingerprint) &&
		bytes.Equal(d.Scored.Fingerprint(id.DataKey), id.TestFingerprint)
}

// Answer answers a crew.Challenge. It covers all images whose un-noised sums a worker gets to see.
func (d *Data) Answer(key [32]byte) [32]byte {
	digest := d.Train.Sequence(key[:])
	if d.Scored != nil {
		digest = d.Scored.Sequence(digest)
	}
	return [32]byte(digest)
}

// CheckShape refuses images of another shape than the run's network takes.
func CheckShape(p *runplan.Plan, name string, images dataset.Dataset) error {
	c, h, w := images.Shape()
	want := p.Base.Traits.Image
	if want == [3]int{c, h, w} {
		return nil
	}
	found := fmt.Sprintf("the %s are %s of %dx%d (height x width)", name, terminal.Count(c, "channel"), h, w)
	if p.Generative == nil {
		return fmt.Errorf("%s, but direct.image is [%d, %d, %d]: say their shape there, or bring them to it with "+
			"data.transform", found, want[0], want[1], want[2])
	}
	return fmt.Errorf("%s, but base %s was made for %d of %dx%d: bring them there with data.transform, or take "+
		"another base", found, p.Base.Source, want[0], want[1], want[2])
}

// CachingReader returns a reader that caches decoded images and their tags in a state folder. With "" it caches
// nothing.
func CachingReader(state string) inputs.Reader {
	kept := KeptIn(state)
	if state != "" {
		if site, err := tags.Open(state, 1); err == nil { // claiming one version keeps Open from making a key
			kept.Key = site.Key()
		}
	}
	return inputs.Reader{Kept: kept}
}

// KeptIn returns a cache of decoded images in a private folder of this machine. With "" it returns no cache.
func KeptIn(folder string) dataset.Kept {
	if folder == "" {
		return dataset.Kept{}
	}
	return dataset.Kept{Folder: filepath.Join(folder, "images"), Room: disk.Room}
}
