package layout

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/problem"
)

// listClassFolders lists a folder of folders, one for each class: class by class in the
// order of the labels, and by name within a class. With nil names the classes are the
// folders.
func listClassFolders(t datadir.Dir, names []string, keep func(folder string) bool, skipStrays bool) (*Listing, error) {
	folders, label, err := bindFolders(t, names, keep, skipStrays)
	if err != nil {
		return nil, err
	}
	l := &Listing{Dir: t, Classes: names}
	if names == nil {
		l.Classes = folders
	}
	for _, folder := range folders {
		images, err := listFiles(t, folder, label[folder], skipStrays)
		if err != nil {
			return nil, err
		}
		l.Images = append(l.Images, images...)
	}
	return l, nil
}

// bindFolders are the class folders that are there, in the order of their labels,
// and the label of each. Names are compared as Unicode does (NFC): the same
// name may be stored decomposed by one system and typed composed on another.
func bindFolders(t datadir.Dir, names []string, keep func(folder string) bool, skipStrays bool) (folders []string, label map[string]int, err error) {
	found, err := listClasses(t, MaxClasses)
	if err != nil {
		return nil, nil, err
	}
	found = slices.DeleteFunc(found, func(name string) bool { return !keep(name) })
	label = map[string]int{}
	if names == nil {
		for i, name := range found {
			label[name] = i
		}
		return found, label, nil
	}
	there := map[string]string{}
	for _, name := range found {
		there[norm.NFC.String(name)] = name
	}
	for i, name := range names {
		if folder, ok := there[norm.NFC.String(name)]; ok {
			label[folder] = i
			folders = append(folders, folder)
		}
	}
	for _, name := range found {
		if _, ok := label[name]; !ok && !skipStrays {
			return nil, nil, problem.OtherClass.Errorf("%s has a folder %q, which is no class of data.class_names: declare it there, name it in data.ignore, or move it away", t.Where, name)
		}
	}
	return folders, label, nil
}

// listClasses are the names of the class folders, sorted by their bytes, which
// is torchvision's order too; more than most are refused.
func listClasses(t datadir.Dir, most int) ([]string, error) {
	var classes []string
	spelled := map[string]string{}
	err := t.Each(".", func(name string, e fs.DirEntry) error {
		if e.Type()&fs.ModeSymlink != 0 {
			if _, err := fs.Stat(t, name); err != nil {
				return fmt.Errorf("%s/%s "+datadir.LeadsOut, t.Where, name, "folder")
			}
		}
		if !t.IsFolder(name, e) {
			return nil // a unit file, a list of names, a licence
		}
		if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
			return fmt.Errorf("the folder %s/%q cannot be a class: its name is not UTF-8 text without control characters; rename it", t.Where, name)
		}
		if other, ok := spelled[norm.NFC.String(name)]; ok {
			return fmt.Errorf("%s has two folders for the class %q, spelled with other code points (%+q and %+q); merge them", t.Where, norm.NFC.String(name), min(other, name), max(other, name))
		}
		spelled[norm.NFC.String(name)] = name
		if classes = append(classes, name); len(classes) > most {
			return fmt.Errorf("%s has more than %d folders, each of which would be a class; a class is a folder of its images, not of one", t.Where, most)
		}
		return nil
	})
	slices.Sort(classes)
	return classes, err
}

// listFiles are the files of a class folder, sorted by name.
func listFiles(t datadir.Dir, folder string, class int, skipStrays bool) ([]datadir.File, error) {
	var images []datadir.File
	err := t.Each(folder, func(at string, e fs.DirEntry) error {
		f := datadir.File{Path: at, Class: class}
		mode := e.Type()
		if mode&fs.ModeSymlink != 0 {
			info, err := fs.Stat(t, at)
			if err != nil {
				f.Unusable = fmt.Sprintf(datadir.LeadsOut, "file")
			} else {
				mode = info.Mode().Type()
			}
		}
		switch {
		case f.Unusable != "":
		case mode.IsDir() && skipStrays:
			return nil
		case mode.IsDir():
			return problem.NoClassFolders.Errorf("%s/%s is a folder within a class; images lie in DIR/CLASS, or in DIR/train/CLASS and DIR/test/CLASS; for folders in folders say with data.paths which are the classes, such as CLASS/*/*", t.Where, at)
		case !mode.IsRegular():
			f.Unusable = datadir.NotRegular
		}
		images = append(images, f)
		return nil
	})
	slices.SortFunc(images, func(a, b datadir.File) int { return strings.Compare(a.Path, b.Path) })
	return images, err
}
