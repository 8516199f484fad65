package hub

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/format/bases"
)

func TestALicenceThatTheCardOnlyNamesIsFetched(t *testing.T) {
	t.Parallel()
	const name, text = "creativeml-openrail-m", "CreativeML Open RAIL-M"
	h, c := pipelineHub(t)
	h.Files["README.md"] = []byte("---\nlicense: " + name + "\n---\n")
	for _, step := range []struct {
		served, want string
		offline      bool
		requests     int64
	}{{"<html>log in</html>", "", false, -1}, {text, "", true, 0}, {text, text, false, 1}, {"RAIL, changed", text, false, 0}} {
		h.Spaces, c.Offline = map[string][]byte{bases.LicencesOnHub[name][0]: []byte(step.served)}, step.offline
		before := h.Requests.Load()
		m, err := fetch(t, c, "")
		must(t, err)
		got, _ := os.ReadFile(filepath.Join(m.Folder, bases.LicenceFile))
		if n := h.Requests.Load() - before; string(got) != step.want || step.requests >= 0 && n != step.requests {
			t.Errorf("%+v: the licence is %q after %d requests", step, got, n)
		}
	}
}
