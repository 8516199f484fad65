package draft

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

// encoderHub has the encoder in a folder, and no base.
type encoderHub struct {
	folder    string
	downloads int
}

func (h *encoderHub) Download(name string) (folder, pinned string, err error) {
	if h.downloads++; name != vit.Default || h.folder == "" {
		return "", "", errors.New("no network")
	}
	return h.folder, "", nil
}

func TestWhichDraftsGetTheEncoder(t *testing.T) {
	folder := vittest.Write(t, 1)
	for _, c := range []struct {
		Options
		onHub, encoder, said string
		downloads            int
		refused              bool
	}{
		{Options{Size: 28, Channels: "rgb"}, folder, vit.Default, "the 2,000 synthetic images is optimised with it for 48 steps", 1, false},
		{Options{Size: 24, Channels: "rgb"}, folder, "", "24x24", 0, false},
		{Options{}, folder, "", "32x32", 0, false},
		{Options{Size: 48}, folder, vit.Default, "88 MB", 1, false},
		{Options{Size: 48}, "", "", "--encoder FOLDER (in Python, encoder=FOLDER), or accept poorer results with --encoder none", 1, true},
		{Options{Size: 48, NoEncoder: true}, folder, "", "", 0, false},
		{Options{Size: 48, Proposal: true}, "", "", "--encoder none", 1, true},
		{Options{Size: 48, Proposal: true, Guest: true}, "", "", "", 0, false},
		{Options{Size: 48, Hours: 9000}, folder, vit.Default, "the 40,000 synthetic images is optimised with it for 48 steps", 1, false},
		{Options{Encoder: folder}, "", folder, "2,000 synthetic images", 0, false},
		{Options{Size: 48, Method: methodDirect}, folder, vit.Default, "the classifier uses DINOv2", 1, false},
		{Options{Size: 48, Method: methodDirect, NoEncoder: true}, folder, "", "", 0, false},
		{Options{Hours: 1e-6, Encoder: folder}, "", "", "too short for the encoder", 0, true},
	} {
		o, hub := c.Options, &encoderHub{folder: c.onHub}
		o.SkipChecks, o.Epsilon, o.Nominal, o.Hub = "nominal_size", 8, 300, hub
		d, err := New(t.Context(), twoClasses(t), o)
		said, encoder := fmt.Sprint(err), ""
		if err == nil {
			said, encoder = fmt.Sprint(d.Problems, d.Next("run.yaml", forecast.Row{})), d.Spec.Encoder()
		}
		if (err != nil) != c.refused || encoder != c.encoder || hub.downloads != c.downloads || !strings.Contains(said, c.said) {
			t.Errorf("%+v: encoder %q after %d downloads: %s", c, encoder, hub.downloads, said)
		}
	}
}
