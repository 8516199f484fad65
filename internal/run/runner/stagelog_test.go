package runner

import (
	"bytes"
	"context"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/system/watch"
)

func TestOnlyALongStepTellsHowFarItIs(t *testing.T) {
	for each, want := range map[time.Duration]string{time.Millisecond: "", time.Second: "20 %,50 %,80 %"} {
		var logged bytes.Buffer
		s, now := &stageLog{Observer: watch.Quiet{}, every: encodingEvery, log: slog.New(slog.NewTextHandler(&logged, nil))}, time.Now()
		for i := range 38 {
			s.encoded(float64(i)/37, now.Add(time.Duration(i)*each))
		}
		if got := strings.Join(regexp.MustCompile(`\d+ %`).FindAllString(logged.String(), -1), ","); got != want {
			t.Errorf("%v an image: %s", each, got)
		}
	}
}

// stopAtNote ends a run at a note that has this text.
type stopAtNote struct {
	watch.Quiet
	text string
	stop func()
}

func (s stopAtNote) Note(text string) {
	if strings.Contains(text, s.text) {
		s.stop()
	}
}

func TestARunHearsItsWorkersEncode(t *testing.T) {
	t.Parallel()
	spec, opts := guided(t, 1, 16)
	opts.encodingEvery = time.Nanosecond
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if _, err := Run(ctx, spec, opts, stopAtNote{text: "encoding the images", stop: stop}); ctx.Err() == nil {
		t.Errorf("the run ended without that note: %v", err)
	}
}
