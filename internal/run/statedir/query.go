package statedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
)

// Query names one person of a data domain.
type Query struct {
	Domain string
	IDs    []string // as the data name the person's units
	Images []string // files, and folders of them. A file may have been erased.
	// AsIn names the runs whose ids and paths are meant, at most one of each data domain: by a folder, or an id's beginning.
	AsIn []string
}

// taggedQuery is a Query as the register takes it.
type taggedQuery struct {
	persons.Query
	erased  []string // the paths of Query.Erased
	notes   []string
	folders map[string]int
}

// tag reads the images of a query. d is its domain's first cohort.
func (q Query) tag(known *Known, d ledger.DomainView) (*taggedQuery, error) {
	key := known.Store.Key()
	t := &taggedQuery{folders: map[string]int{}}
	t.Domain = d.Register.Domain
	t.Grouped = d.Register.Unit == ledger.UnitGroup
	if len(q.IDs) > 0 && !t.Grouped {
		return nil, terminal.Usage(fmt.Errorf("data domain %q protects single images, and knows no ids: give all of the person's images", t.Domain))
	}
	for _, id := range q.IDs {
		t.IDs = append(t.IDs, dataset.NameTag(key, id))
	}
	for _, place := range q.Images {
		if err := t.addPlace(key, place); err != nil {
			return nil, err
		}
	}
	if len(q.Images) > 0 && len(t.Images)+len(t.Erased) == 0 {
		return nil, errors.New("all of these images have one flat colour, so that nothing tells whose they are")
	}
	named := map[string]bool{}
	for _, name := range q.AsIn {
		run, err := runCalled(known.Runs, name)
		if err != nil {
			return nil, err
		}
		if named[run.Domain] {
			return nil, terminal.Usage(fmt.Errorf("two runs of data domain %q are named, and only one can say who is meant", run.Domain))
		}
		named[run.Domain] = true
		if run.Domain == t.Domain {
			t.AsIn = run.ID
		} else {
			t.AsElsewhere = append(t.AsElsewhere, run.ID)
		}
	}
	return t, nil
}

// runCalled returns the run with a folder, or with an id that begins so.
func runCalled(all []persons.Run, name string) (persons.Run, error) {
	prefix := name
	if _, id, err := ReadIdentity(name); err == nil {
		prefix = ledger.RunID(id).String()
	}
	runs := slices.DeleteFunc(slices.Clone(all), func(r persons.Run) bool { return !strings.HasPrefix(r.ID.String(), prefix) })
	if name == "" || len(runs) != 1 {
		return persons.Run{}, terminal.Usage(fmt.Errorf("%q is neither the folder nor the id of one run in this ledger", name))
	}
	return runs[0], nil
}

// Whereabouts says where a run and its images last were. It returns "" if the state folder does not tell.
func Whereabouts(state string, run ledger.RunID) string {
	at, err := salvage.ReadPlaces(state, run)
	switch {
	case err != nil || at.Run == "":
		return ""
	case at.Data == "":
		return "the run in " + at.Run
	}
	return fmt.Sprintf("the run in %s, on the images in %s", at.Run, at.Data)
}

// UnknownPath is the error of a path that neither exists nor was a file that a run has noted. Runs note no folders.
type UnknownPath struct {
	Path    string
	Domain  string
	Grouped bool // the domain's units have ids
}

func (e *UnknownPath) Error() string {
	return fmt.Sprintf("%s is not there, and data domain %q knows no file of that path. A run may have read the person all the same, "+
		"since runs note the paths of files, and not of folders", e.Path, e.Domain)
}

// addPlace adds the image in a file, those in a folder, or the path of an erased one.
func (t *taggedQuery) addPlace(key []byte, place string) error {
	info, err := os.Stat(place)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		t.addErased(key, place)
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		if err := t.addFile(key, place); err != nil {
			return fmt.Errorf("%s is no image that can be read: %w", place, err)
		}
		return nil
	}
	before := len(t.Images)
	root := place + string(filepath.Separator) // so that a link to a folder is followed
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !datadir.MayBeImage(filepath.ToSlash(path)) {
			return err
		}
		if t.addFile(key, path) != nil {
			t.notes = append(t.notes, path+" is passed over, since it is no image that can be read")
		}
		return nil
	})
	if err == nil && len(t.Images) == before {
		return fmt.Errorf("%s has no image by which a person can be known, as one of a flat colour is not", place)
	}
	return err
}

func (t *taggedQuery) addFile(key []byte, path string) error {
	images, err := dataset.TagsOfFile(key, path)
	if err != nil {
		return err
	}
	if images[0].Flat {
		t.notes = append(t.notes, path+" is passed over: it has one flat colour, so that nothing tells whose it is")
		return nil
	}
	folder := filepath.Dir(path)
	if _, seen := t.folders[folder]; !seen {
		t.folders[folder] = len(t.folders)
	}
	for _, image := range images {
		image.Set = t.folders[folder]
		t.Images = append(t.Images, image)
	}
	return nil
}

// addErased adds a path with each of its endings, since a run knows only the part within its data folder.
func (t *taggedQuery) addErased(key []byte, place string) {
	whole, err := filepath.Abs(place)
	if err != nil {
		whole = place
	}
	parts := strings.Split(filepath.ToSlash(whole), "/")
	var paths []tags.Tag
	for n := range parts {
		paths = append(paths, tags.OfPath(key, strings.Join(parts[n:], "/")))
	}
	t.Erased = append(t.Erased, paths)
	t.erased = append(t.erased, place)
}
