package inspect

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/format/tfevents"
)

// eventsFacts is what TensorBoard reads.
type eventsFacts struct {
	header
	Events   int      `json:"events"`
	LastStep int64    `json:"last_step"`
	Curves   []string `json:"curves"`
	Pictures []string `json:"pictures"`
	// CutOff says that the last event is not whole; the next start of the run repairs it.
	CutOff bool `json:"cut_off"`
}

func (f *eventsFacts) title() string {
	return fmt.Sprintf("what TensorBoard shows of a run: %s, up to step %d", terminal.Count(f.Events, "event"), f.LastStep)
}

func (f *eventsFacts) rows(t *terminal.Table) {
	t.Row("curves", "%s", orNone(f.Curves))
	t.Row("pictures", "%s", orNone(f.Pictures))
	if f.CutOff {
		t.Row("last event", "not whole; the run repairs it when it goes on")
	}
}

func looksLikeEvents(head []byte) bool { return bytes.Contains(head, []byte("brain.Event:")) }

// maxCurves bounds the names that a file may give.
const maxCurves = 1 << 10

func inspectEvents(path string) (facts, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &eventsFacts{header: header{"events", path}}
	curves, pictures := map[string]bool{}, map[string]bool{}
	for r := tfevents.NewReader(bufio.NewReader(file)); ; {
		e, err := r.Next()
		if f.CutOff = errors.Is(err, tfevents.ErrCutOff); f.CutOff || errors.Is(err, io.EOF) {
			f.Curves, f.Pictures = slices.Sorted(maps.Keys(curves)), slices.Sorted(maps.Keys(pictures))
			return f, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s is damaged after %s: %w", path, terminal.Count(f.Events, "event"), err)
		}
		f.Events++
		f.LastStep = e.Step
		for _, s := range e.Scalars {
			curves[s.Tag] = true
		}
		for _, p := range e.Pictures {
			pictures[p.Tag] = true
		}
		if len(curves)+len(pictures) > maxCurves {
			return nil, fmt.Errorf("%s is not a run's: it has more than %d curves", path, maxCurves)
		}
	}
}
