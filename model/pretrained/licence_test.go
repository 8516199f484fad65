package pretrained

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/bases"
)

func TestALicenceGoesWhereItsBaseGoes(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"":                   {"README.md": "# A model\nlicense: mit\n", "license.py": "code"},
		"terms\n\nthanks":    {"LICENSE.md": "terms", "unet/NOTICE": "thanks", "README.md": "---\nlicense: mit\n---"},
		"Apache License":     {"README.md": "---\nlicense: apache-2.0\n---"},
		"(other, https://x)": {"README.md": "---\nlicense: other\nlicense_link: 'https://x'\n---"},
	} {
		folder, saved := t.TempDir(), t.TempDir()
		err := os.CopyFS(folder, os.DirFS("testdata/elsewhere"))
		for name, content := range files {
			err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
		}
		b, unread := Load(folder)
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		uploaded, err := Open(filepath.Join(folder, "unet"), "")
		if err := errors.Join(err, b.Save(saved)); err != nil {
			t.Fatal(err)
		}
		again, err := Load(saved)
		travels := slices.ContainsFunc(uploaded.Files, func(f bases.File) bool { return f.Name == bases.LicenceFile })
		if err != nil || !strings.Contains(string(again.Licence), want) || (len(again.Licence) > 0) != (want != "") || travels != (want != "") {
			t.Errorf("want %q, got %.80q (%v); in a cluster: %t", want, again.Licence, err, travels)
		}
	}
}
