package draft

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/internal/vit/vittest"
)

func TestMoreHoursNeverBuyLess(t *testing.T) {
	t.Parallel()
	const leastSteps, mostImages = 24, 5000
	c, lastSteps, lastImages := cost{fixed: 0.1, steering: 3e-4, other: 1e-4}, leastSteps, minImages
	for hours := c.hours(minImages, 1) + 1e-9; hours < 10; hours *= 1.03 {
		steps, images := c.spend(hours, leastSteps, mostImages)
		takes := c.hours(images, float64(steps)/leastSteps)
		if steps < lastSteps || images < lastImages || takes > hours || takes < 0.9*hours && images < mostImages {
			t.Fatalf("%.2f hours buy %d images of %d steps, which take %.2f; fewer bought %d of %d", hours, images, steps, takes, lastImages, lastSteps)
		}
		lastSteps, lastImages = steps, images
	}
	if lastSteps != maxEncoderSteps || lastImages != mostImages {
		t.Errorf("ample time buys %d images of %d steps", lastImages, lastSteps)
	}
}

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
	for _, c := range []struct {
		hours              float64
		folder, said       string
		named, loaded, gpu bool
	}{
		{0, vittest.Write(t, 1), "", false, false, false},
		{0, vittest.Write(t, 1), "88 MB", true, true, true},
		{9000, vittest.Write(t, 1), "88 MB", true, true, false},
		{9000, "", "has none: no network", false, true, false},
	} {
		hub := &encoderHub{folder: c.folder}
		d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 300, Size: 64, Hours: c.hours, GPU: c.gpu, Hub: hub})
		if err != nil {
			t.Fatal(err)
		}
		said := c.said == "" || slices.ContainsFunc(d.Problems, func(p string) bool { return strings.Contains(p, c.said) })
		if (d.Spec.Encoder() == vit.Default) != c.named || (hub.downloads > 0) != c.loaded || !said || strings.Contains(d.Next("run.yaml", ""), "--hours 1") == c.named {
			t.Errorf("%+v: encoder %q after %d downloads, notes %q", c, d.Spec.Encoder(), hub.downloads, d.Problems)
		}
	}
}
