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
		"":                                 {"README.md": "# A model\nlicense: mit\n", "license.py": "code"},
		"terms\n\nthanks":                  {"LICENSE.md": "terms", "unet/NOTICE": "thanks", "README.md": "---\nlicense: mit\n---"},
		"Apache License":                   {"README.md": "---\r\nlicense:\r\n- apache-2.0\r\n---", "NOTICE": "thanks"},
		"(other, https://x)":               {"README.md": "---\nlicense: other\ntags: [\nlicense_link: 'https://x'\n---"},
		"stable-diffusion-license/resolve": {"README.md": "---\nlicense: creativeml-openrail-m # of the weights\n---"},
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
		// A copy of the base still asks for a missing text, until its owner adds that.
		asks := func(b *Base) bool {
			return slices.ContainsFunc(b.Notes, func(note string) bool { return strings.Contains(note, "as LICENSE") })
		}
		if missing := strings.ContainsAny(want, "/"); asks(b) != missing || asks(again) != missing {
			t.Errorf("%q: the notes are %q, and of a copy %q", want, b.Notes, again.Notes)
		}
		err = os.WriteFile(filepath.Join(saved, "LICENSE"), []byte("added"), 0o600)
		if again, _ = Load(saved); err != nil || asks(again) || !strings.Contains(string(again.Licence), "added") {
			t.Errorf("%q: with the text added, the notes are %q (%v)", want, again.Notes, err)
		}
	}
}
