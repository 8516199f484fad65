package inputs

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// This file decides which data folder counts. It is the first of these that is set:
//
//  1. for private images on a cluster's machine, that machine's own --data (Folders): the folder
//     of the job's data domain, then the one for all domains, whose default is $DPLODA_DATA_DIR;
//  2. --data of the command that starts or submits the job;
//  3. for private images, that command's $DPLODA_DATA_DIR;
//  4. data.folder of the config, relative to the working folder or else to the config file.
//
// 1 and 3 name private images, so they never count for images that are declared public.

// DataVariable is the environment variable with a machine's folder of private images.
const DataVariable = "DPLODA_DATA_DIR"

// DefaultFolder is what stands in for --data where a command is given none.
func DefaultFolder(public bool) string {
	if public {
		return ""
	}
	return os.Getenv(DataVariable)
}

// Folder is where the images of a config lie: the folder given or, without one, the
// config's, which may be relative to here or else to the config file. Drawn images have none: "".
func Folder(d config.Data, folder string) (string, error) {
	if d.Drawn() {
		return "", nil
	}
	if folder == "" && d.Folder == "" {
		return "", fmt.Errorf("the config reads images from a folder but names none: give --data DIR or data.folder")
	}
	if folder != "" {
		return disk.Abs(disk.Find(folder, ""))
	}
	found := disk.Find(d.Folder, d.Beside)
	place, err := disk.Abs(found)
	if err != nil || disk.Exists(place) || d.Beside == "" || filepath.IsAbs(found) {
		return place, err
	}
	beside, err := disk.Abs(disk.Join(d.Beside, d.Folder))
	if err != nil || beside == place {
		return place, err
	}
	remedy := "say with --data where the images are"
	if strings.IndexAny(d.Folder, "“„‘") == 0 {
		remedy = "its quotation marks are typographic, and so part of the name: type plain ones"
	}
	return "", fmt.Errorf("there is no folder %s, nor %s beside the config (data.folder): %s", place, beside, remedy)
}

// Folders say where private images lie on this machine: those of each data domain named,
// and under "" those of all others. It is a flag's value, given once for each folder.
type Folders map[string]string

// Locate is Folder on a cluster's machine, for a job that was submitted with the folder given.
func (f Folders) Locate(d config.Data, domain, given string) (string, error) {
	if !d.Public {
		return Folder(d, f.Of(domain, given))
	}
	folder, err := Folder(d, given)
	if err != nil || folder == "" {
		return "", err
	}
	if err := f.RefusePublic(folder); err != nil {
		return "", err
	}
	return folder, nil
}

// Relocate is where a worker reads the images that its coordinator has located in a folder.
func (f Folders) Relocate(folder, domain string, public bool) (string, error) {
	switch {
	case folder == "":
		return "", nil
	case public:
		return folder, f.RefusePublic(folder)
	}
	return f.Of(domain, folder), nil
}

// Of returns the folder of a domain's images; that of the job where nothing else is said.
func (f Folders) Of(domain, job string) string {
	first, _, _ := strings.Cut(domain, "@") // of its cohorts
	for _, name := range []string{domain, first, ""} {
		if folder := f[name]; folder != "" {
			return folder
		}
	}
	return job
}

// RefusePublic refuses a folder of images declared public that lies in one of these or holds
// one: without noise nothing may be made of private images, whatever a job declares.
func (f Folders) RefusePublic(folder string) error {
	for _, private := range f {
		if private != "" && (holds(private, folder) || holds(folder, private)) {
			return fmt.Errorf("the job declares the images in %s public (data.public), and this machine was told that those in %s are private (--data): give the job a folder of public ones", folder, private)
		}
	}
	return nil
}

// holds reports whether inner is outer or lies in it.
func holds(outer, inner string) bool {
	path, err := filepath.Rel(unlinked(outer), unlinked(inner))
	return err == nil && filepath.IsLocal(path)
}

// unlinked is a folder's absolute path without symbolic links, if it is there.
func unlinked(folder string) string {
	absolute, err := filepath.Abs(folder)
	if err != nil {
		return folder
	}
	if there, err := filepath.EvalSymlinks(absolute); err == nil {
		return there
	}
	return absolute
}

// Set takes DIR or DOMAIN=DIR. What no domain can be called is part of a folder's name:
// /srv/a=b and ./a=b are one folder each.
func (f *Folders) Set(s string) error {
	domain, folder, named := strings.Cut(s, "=")
	if !named || !config.ValidName(domain) {
		domain, folder = "", s
	}
	if folder == "" && domain != "" {
		return fmt.Errorf("the folder of data domain %q is missing: DOMAIN=DIR", domain)
	}
	if *f == nil {
		*f = Folders{}
	}
	(*f)[domain] = folder
	return nil
}

func (f Folders) String() string {
	var all []string
	for _, domain := range slices.Sorted(maps.Keys(f)) {
		if folder := f[domain]; domain == "" {
			all = append(all, folder)
		} else {
			all = append(all, fmt.Sprintf("%s=%s", domain, folder))
		}
	}
	return strings.Join(all, ", ")
}

// Type is what a flag's help calls the value.
func (Folders) Type() string { return "[DOMAIN=]DIR" }
