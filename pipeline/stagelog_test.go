package pipeline

import (
	"bytes"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/pipeline/watch"
)

func TestOnlyALongStepTellsHowFarItIs(t *testing.T) {
	for each, want := range map[time.Duration]string{time.Millisecond: "", time.Second: "20 %,50 %,80 %"} {
		var logged bytes.Buffer
		s, now := &stageLog{Observer: watch.Quiet{}, log: slog.New(slog.NewTextHandler(&logged, nil))}, time.Now()
		for i := range 38 {
			s.encoded(float64(i)/37, now.Add(time.Duration(i)*each))
		}
		if got := strings.Join(regexp.MustCompile(`\d+ %`).FindAllString(logged.String(), -1), ","); got != want {
			t.Errorf("%v an image: %s", each, got)
		}
	}
}
