package rundir

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

// MetricsSummary is what metrics.jsonl holds.
type MetricsSummary struct {
	Lines     int      `json:"lines"`
	FirstStep uint64   `json:"first_step"`
	LastStep  uint64   `json:"last_step"`
	Keys      []string `json:"keys"`
	// CutOff says that a crash has cut the last line, which is not counted; the
	// next start of the run repairs it.
	CutOff bool `json:"cut_off"`
}

// Bounds of metrics.jsonl: of a line, in bytes, and of the keys of all lines.
const (
	maxMetricsLine = 1 << 20
	maxMetricsKeys = 1 << 10
)

// ReadMetrics reads a metrics.jsonl from its first line to its last, whoever writes it.
func ReadMetrics(path string) (*MetricsSummary, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &MetricsSummary{Keys: []string{}}
	r := bufio.NewReaderSize(file, maxMetricsLine)
	keys := map[string]bool{}
	for {
		line, err := r.ReadSlice('\n')
		switch {
		case err == io.EOF:
			f.CutOff = len(line) > 0
			f.Keys = slices.AppendSeq(f.Keys, maps.Keys(keys))
			slices.Sort(f.Keys)
			return f, nil
		case errors.Is(err, bufio.ErrBufferFull):
			return nil, fmt.Errorf("%s:%d: the line is longer than %d bytes", path, f.Lines+1, maxMetricsLine)
		case err != nil:
			return nil, fmt.Errorf("cannot read %s: %w", path, err)
		}
		if err := f.add(line, keys); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, f.Lines+1, err)
		}
	}
}

func (f *MetricsSummary) add(line []byte, keys map[string]bool) error {
	var object map[string]json.RawMessage
	if err := json.Unmarshal(line, &object); err != nil {
		return errors.New("the line is not a JSON object")
	}
	var step *uint64
	if err := json.Unmarshal(object["step"], &step); err != nil || step == nil {
		return errors.New("the line has no step")
	}
	if f.Lines == 0 {
		f.FirstStep = *step
	}
	f.Lines++
	f.LastStep = *step
	for key := range object {
		keys[key] = true
	}
	if len(keys) > maxMetricsKeys {
		return fmt.Errorf("these are not the metrics of a run: more than %d keys occur", maxMetricsKeys)
	}
	return nil
}
