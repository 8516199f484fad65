package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
)

// The hashes are those of the configs that release 0.10.0 prints with --dry-run.
func TestARestoredRunGetsTheValuesThatItsExportLacks(t *testing.T) {
	t.Parallel()
	const data = "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 6000}\n"
	for hash, text := range map[string]string{
		"112ff2ae726fab89ffe5d54217ddcaa99b1a2ac18aed0f334dcdebacbd56bc60": "base: builtin:omniglot\n" + data,
		"f550d196a2b82588507b58378e6cb60bb6723c601b068291e3d05f5a73300f26": "base: builtin:omniglot\nadapter: {kind: full}\n" + data,
		"3f32db3ab850dea895f0b4f4e8caca051a33e3cf1343e2bdfc7e24ecf73bdd86": "base: builtin:omniglot\n" +
			"data: {kind: folder, folder: x, public: true, class_names: [a, b], nominal_size: 60, unit_folder: 1, transform: {channels: grey, resize: [28, 28]}}\n",
		"d904545d95cb5bb0b64072ed9ea8043702a573442f0d982df143a8565c9865ab": "base: builtin:general\nimage: [3, 64, 64]\nthumbnail: [32, 32]\n" + data +
			fmt.Sprintf("mixture: {}\nguide: {encoder: %q}\n", vittest.Write(t, 1)),
	} {
		spec, folder := parsed(t, "defaults: tuned\n"+text, nil), t.TempDir()
		spec.EncoderFolder = spec.Encoder()
		restored, err := rundir.Open(folder, hash, nil)
		must(t, err)
		must(t, os.Remove(filepath.Join(folder, rundir.ConfigFile)))
		must(t, os.WriteFile(filepath.Join(folder, "stages", rundir.MarkAdmitted), nil, 0o600))
		must(t, restored.Close())
		got, err := TuneForFolder(spec, spec.Base, folder)
		must(t, err)
		if got.Hash() != hash {
			t.Errorf("%sis tuned to\n%s", text, got.Resolved())
		}
	}
}
