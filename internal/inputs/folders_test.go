package inputs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestFolders(t *testing.T) {
	type set struct{ domain, want string }
	for flags, wants := range map[string][]set{
		"":                                    {{"a", "job's"}},
		"/srv/all":                            {{"a", "/srv/all"}, {"b", "/srv/all"}},
		"a=/srv/a":                            {{"a", "/srv/a"}, {"b", "job's"}},
		"/srv/all a=/srv/a":                   {{"a", "/srv/a"}, {"b", "/srv/all"}},
		"a=/srv/a=b":                          {{"a", "/srv/a=b"}},
		"/srv/a=b":                            {{"a", "/srv/a=b"}},
		"./a=b":                               {{"a", "./a=b"}},
		"a=/srv/old a=/srv/new /srv/all /srv": {{"a", "/srv/new"}, {"b", "/srv"}},
	} {
		var f Folders
		for _, v := range strings.Fields(flags) {
			if err := f.Set(v); err != nil {
				t.Errorf("%s: %v", flags, err)
			}
		}
		for _, w := range wants {
			if got := f.Of(w.domain, "job's"); got != w.want {
				t.Errorf("after %q the images of %s are in %s, not in %s", flags, w.domain, got, w.want)
			}
		}
	}
	if err := new(Folders).Set("a="); err == nil {
		t.Error("a domain without a folder was taken")
	}
}

// What a machine was told to be private no job declares public, by whatever name it calls it.
// A base that was trained without noise on patients would be given to everybody.
func TestRefusePublic(t *testing.T) {
	dir := t.TempDir()
	link, patients := filepath.Join(dir, "digits"), filepath.Join(dir, "patients")
	if err := os.MkdirAll(filepath.Join(patients, "train"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(patients, link); err != nil {
		t.Fatal(err)
	}
	f := Folders{"": "", "wards": patients}
	for folder, refused := range map[string]bool{
		patients: true, filepath.Join(patients, "train"): true, link: true, dir + "/x/../patients": true,
		dir: true, patients + "-of-stone": false, filepath.Join(dir, "other"): false,
	} {
		if err := f.RefusePublic(folder); (err != nil) != refused {
			t.Errorf("%s: %v", folder, err)
		}
	}
}

// A machine's --data is the folder of private images. A run on images declared public
// that took it would train on them, and tell of them, as of public ones.
func TestPublicRunsReadTheirOwnFolder(t *testing.T) {
	f := Folders{"": "/patients", "staff": "/badges"}
	for who, locate := range map[string]func(folder, domain string, public bool) (string, error){
		"worker": f.Relocate,
		"coordinator": func(folder, domain string, public bool) (string, error) {
			return f.Locate(config.Data{Public: public}, domain, folder)
		},
	} {
		for domain, want := range map[string]string{"wards": "/patients", "staff": "/badges"} {
			if got, err := locate("/digits", domain, false); err != nil || got != want {
				t.Errorf("a %s reads the private images of %s in %s, %v", who, domain, got, err)
			}
		}
		if got, err := locate("/digits", "staff", true); err != nil || got != "/digits" {
			t.Errorf("a %s reads public images in %s, %v", who, got, err)
		}
		if _, err := locate("/badges", "", true); err == nil || !strings.Contains(err.Error(), "those in /badges are private") {
			t.Errorf("a %s with a job that declares private images public: %v", who, err)
		}
	}
}
