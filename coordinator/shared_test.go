package coordinator

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/replica/blobs"
)

func TestTheLogTellsNotEachStepOfAReplicaThatIsAway(t *testing.T) {
	var log bytes.Buffer
	s := &shared{log: slog.New(slog.NewTextHandler(&log, nil)), told: map[string]time.Time{}}
	for range 3 {
		for _, name := range []string{"c2", "c3"} {
			s.trouble(blobs.Trouble{Replica: name, Err: errors.New("it is away")})
		}
	}
	if strings.Count(log.String(), "\n") != 2 {
		t.Errorf("it says\n%s", log.String())
	}
}
