package draft

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/setup/forecast"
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

func TestHoursBuyTheEncoder(t *testing.T) {
	defer func(before time.Duration) { measureTime = before }(measureTime)
	defer func(before float64) { gpuHours = before }(gpuHours)
	measureTime, gpuHours = 100*time.Millisecond, 9000
	folder := vittest.Write(t, 1)
	for _, c := range []struct {
		Options
		onHub, encoder, said string
		downloads            int
		refused              bool
	}{
		{Options{Channels: "rgb"}, folder, "", "with --hours 1,", 0, false},
		{Options{GPU: true, Size: 64}, folder, vit.Default, "88 MB", 1, false},
		{Options{GPU: true, Size: 64}, "", "", "names its folder: no network", 1, false},
		{Options{Hours: 9000, Size: 28, Channels: "rgb"}, folder, vit.Default, "28x28", 1, false},
		{Options{Hours: 9000, Size: 28}, folder, "", "28x28", 0, false},
		{Options{Hours: 9000, Size: 48}, folder, vit.Default, "48x48", 1, false},
		{Options{Hours: 9000, Channels: "rgb"}, folder, vit.Default, "88 MB", 1, false},
		{Options{Hours: 9000, Size: 48}, "", "", "--encoder FOLDER", 1, true},
		{Options{Hours: 9000, Size: 48, NoEncoder: true}, folder, "", "", 0, false},
		{Options{Encoder: folder}, "", folder, "2,000 images", 0, false},
		{Options{Hours: 1e-6, Encoder: folder}, "", "", "too short for the encoder", 0, true},
	} {
		o, hub := c.Options, &encoderHub{folder: c.onHub}
		o.SkipChecks, o.Epsilon, o.Nominal, o.Hub = "nominal_size", 8, 300, hub
		d, err := New(t.Context(), twoClasses(t), o)
		said, encoder := fmt.Sprint(err), ""
		if err == nil {
			said, encoder = fmt.Sprint(d.Problems, d.Next("run.yaml", forecast.Row{})), d.Spec.Encoder()
		}
		if (err != nil) != c.refused || encoder != c.encoder || hub.downloads != c.downloads || !strings.Contains(said, c.said) || o.Hours > 0 && strings.Contains(said, "with --hours") {
			t.Errorf("%+v: encoder %q after %d downloads: %s", c, encoder, hub.downloads, said)
		}
	}
}
