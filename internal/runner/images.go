package runner

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/display/owner"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/setup/preflight"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/storage/tags"
)

// reader opens the run's images.
func (r *run) reader() inputs.Reader {
	reader := cachingReader(r.keepsIn())
	reader.Read, reader.Begun = r.opts.Read, r.begun()
	return reader
}

// cachingReader keeps decoded images and their tags in a state folder; "": nowhere.
func cachingReader(state string) inputs.Reader {
	kept := KeptIn(state)
	if state != "" {
		if site, err := tags.Open(state, 1); err == nil { // 1: none is made here
			kept.Key = site.Key()
		}
	}
	return inputs.Reader{Kept: kept}
}

// keepsIn is the state folder, in which decoded images are kept; "": nowhere. A throw-away one
// would keep them for nobody.
func (r *run) keepsIn() string {
	if r.throwAway() || r.Spec.Data.Drawn() {
		return ""
	}
	state, err := r.stateDir()
	if err == nil {
		state, err = disk.Abs(state)
	}
	if err != nil {
		return ""
	}
	return state
}

// KeptIn keeps decoded images in a folder that is this machine's and private; "": nowhere.
func KeptIn(folder string) dataset.Kept {
	if folder == "" {
		return dataset.Kept{}
	}
	return dataset.Kept{Folder: filepath.Join(folder, "images"), Room: checkpoint.Room}
}

func (r *run) data() preflight.Data {
	return preflight.Data{Config: r.Spec.Data, Images: r.train, Units: r.units}
}

// checkUnits refuses more units than the steps have room for.
func (r *run) checkUnits() error { return cmp.Or(r.data().CheckCapacity(r.Plan), r.checkTestSplit()) }

// checkData is the check before the first charge. A run that has begun goes on.
func (r *run) checkData() error {
	if r.Spec.Data.Drawn() || r.begun() {
		return nil
	}
	warnings, err := r.data().Check()
	if err != nil {
		return err
	}
	if verdict, sentence := r.data().JudgeSmallestClass(r.Plan); verdict == forecast.Noisy {
		warnings = append(warnings, sentence)
	}
	r.remark(warnings)
	return nil
}

// begun reports whether the ledger may know the run.
func (r *run) begun() bool {
	if r.opts.Replica == nil {
		return disk.Exists(r.opts.Out, identityFile)
	}
	_, known := r.opts.Replica.Store().View().Run(ledger.RunID(r.opts.Replica.RunID()))
	return known
}

// refused tidies up after an error that is about the private images. A coordinator has no terminal,
// and its errors enter the raft log, so it keeps the details in the job's private folder.
func (r *run) refused(err error) error {
	err = inputs.NameOverlap(err, r.read()...)
	var private *owner.Error
	if !errors.As(err, &private) {
		return err
	}
	_ = os.Remove(r.folder.Share()) // fails, as it should, unless the folder is empty
	if r.opts.Replica == nil {
		return err
	}
	path, failed := owner.Append(r.folder.Private(), private.Detail)
	if failed != nil {
		return errors.Join(err, failed)
	}
	return fmt.Errorf("%w; cause and remedy are in %s on that machine", err, path)
}

// openImages reads the images of the private phases, and their units.
func (r *run) openImages() (err error) {
	reader := r.reader()
	if r.train, err = reader.Train(r.Spec.Data, r.opts.Data); err == nil {
		r.units, err = reader.Units(r.Spec.Data, r.opts.Data, r.train)
	}
	if err == nil {
		r.scored, err = openTestSplit(reader, r.Spec, r.opts.Data)
	}
	return err
}

func (r *run) checkShape(name string, d dataset.Dataset) error {
	c, h, w := d.Shape()
	if i := r.Base.Traits.Image; i != [3]int{c, h, w} {
		if r.Generative == nil {
			return fmt.Errorf("the %s are %s of %dx%d (height x width), but direct.image is [%d, %d, %d]: say their shape there, or bring them to it with data.transform", name, terminal.Count(c, "channel"), h, w, i[0], i[1], i[2])
		}
		return fmt.Errorf("the %s are %s of %dx%d (height x width), but base %s was made for %d of %dx%d: bring them there with data.transform, or take another base", name, terminal.Count(c, "channel"), h, w, r.Base.Source, i[0], i[1], i[2])
	}
	return nil
}

// refusePrivate holds the images of such a run against those that the site knows as
// private: the run's own ledger, a throw-away one, knows none.
func (r *run) refusePrivate() error {
	if !r.throwAway() || r.opts.Replica != nil || r.Spec.Data.Drawn() {
		return nil
	}
	site, err := statedir.Dir(r.opts.State)
	if err != nil {
		return nil // there is no site here
	}
	return tags.RefusePrivate(site, r.likenesses)
}

// tags are those of all images that the run reads: of data declared public the held-out ones
// are scored without noise, and must not be private either.
func (r *run) tags(key []byte) ([]tags.Tag, error) {
	return dataset.Tags(key, r.read()...)
}

// likenesses are the tags by which other domains know the images, and the public ones that may be
// handed out.
func (r *run) likenesses(key []byte) ([]tags.Tag, error) {
	return dataset.Likenesses(key, append(r.read(), r.PublicImages()...)...)
}

func (r *run) read() []dataset.Dataset {
	if r.scored != nil {
		return []dataset.Dataset{r.train, r.scored.images}
	}
	if r.test == nil {
		return []dataset.Dataset{r.train}
	}
	return []dataset.Dataset{r.train, r.test}
}

// tellOwner says what is odd with private images.
func (r *run) tellOwner() {
	if opened, ok := r.train.(*dataset.Opened); ok && r.opts.Owner != nil {
		r.remark(opened.Remarks(r.units))
	}
}

func (r *run) remark(remarks []string) {
	if r.opts.Owner == nil {
		return
	}
	for _, remark := range remarks {
		r.opts.Owner(terminal.Harmless(remark)) // names of files are whatever somebody chose
	}
}

// logRemarks tells whoever gave a run to a cluster what tellOwner tells at a terminal: of images
// declared public alone, once the ledger has admitted them and so knows none as private.
func (r *run) logRemarks() {
	opened, ok := r.train.(*dataset.Opened)
	if !ok || r.opts.Replica == nil || !r.Spec.Data.Public {
		return
	}
	for _, remark := range opened.Remarks(r.units) {
		r.log.Warn("the public images", "remark", remark)
	}
}

// tellOfDelta warns the owner of a δ that the config's own check let pass because it knows the
// declared number of units alone.
func (r *run) tellOfDelta() {
	if r.opts.Owner == nil || r.Spec.Data.Public || r.Spec.Privacy.Delta*float64(r.units.Len()) < 1 {
		return
	}
	warning := fmt.Sprintf("WARNING: there are so many more %ss than data.nominal_size declares that privacy.delta, %g, allows one of them to be published: "+
		"choose one well below one over their number", r.LedgerUnit(), r.Spec.Privacy.Delta)
	r.opts.Owner(warning)
}

// checkHandedOut compares them with the run's own images, as stored and as scaled, and with the
// site's. A cluster's ledger compares them with other domains' when it admits the run
// (likenesses). The error says neither which nor how many.
func (r *run) checkHandedOut() error {
	if r.PublicImages() == nil {
		return nil
	}
	public := func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, r.PublicImages()...) }
	key := []byte(rand.Text())
	private := []dataset.Dataset{r.train, evaluate.Plain{Dataset: r.train}}
	if r.scored != nil {
		private = append(private, r.scored.images, evaluate.Plain{Dataset: r.scored.images})
	}
	ours, err := dataset.Tags(key, private...)
	if err != nil {
		return err
	}
	theirs, err := public(key)
	if err != nil {
		return err
	}
	if tags.Share(ours, theirs) {
		return errors.New("they hold some of this run's private ones, and would be handed out: make the base anew of images that are public")
	}
	site, err := statedir.Dir(r.opts.State)
	if err != nil || r.opts.Replica != nil {
		return nil // there is no site of one machine here
	}
	return tags.RefusePrivate(site, public)
}
