package rundir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// What the files are called that grow while a run is at work.
const (
	MetricsFile = "metrics.jsonl"
	LogFile     = "run.log"
)

// Metrics appends to metrics.jsonl. Only released values belong there.
type Metrics struct {
	f    *os.File
	end  int64  // of what is written
	kept []byte // lines that could not be written yet
	last uint64
}

// Metrics opens the run's metrics. A last line that a crash has cut is taken
// away first.
func (f *Folder) Metrics() (*Metrics, error) {
	path := f.Path(MetricsFile)
	var last struct {
		Step uint64 `json:"step"`
	}
	end, err := readLast(path, &last)
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, Explain(path, err)
	}
	if err := file.Truncate(end); err != nil {
		file.Close()
		return nil, fmt.Errorf("cannot repair %s: %w", path, err)
	}
	return &Metrics{f: file, end: end, last: last.Step}, nil
}

// LastMetrics decodes the last whole line of the run's metrics into values. These stay as
// they are if there is none.
func (f *Folder) LastMetrics(values any) error {
	_, err := readLast(f.Path(MetricsFile), values)
	return err
}

// readLast also returns where that line ends.
func readLast(path string, values any) (end int64, err error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	whole := content[:bytes.LastIndexByte(content, '\n')+1]
	if err != nil || len(whole) == 0 {
		return 0, err
	}
	lines := whole[:len(whole)-1]
	if err := json.Unmarshal(lines[bytes.LastIndexByte(lines, '\n')+1:], values); err != nil {
		return 0, fmt.Errorf("the last line of %s is damaged; remove it: %w", path, err)
	}
	return int64(len(whole)), nil
}

// Last is the step of the last line, by this process or an earlier one; 0 if
// there is none.
func (m *Metrics) Last() uint64 { return m.last }

// Append writes one line: an object with "step" first and then the fields of
// values, which must encode as a JSON object (a struct or a map). A line that the disk
// has no room for is written with the next one, or by Close.
func (m *Metrics) Append(step uint64, values any) error {
	fields, err := json.Marshal(values)
	if err != nil {
		return fmt.Errorf("metrics of step %d: %w", step, err)
	}
	if len(fields) < 2 || fields[0] != '{' {
		return errors.New("metrics are the fields of an object")
	}
	line := fmt.Appendf(nil, `{"step":%d`, step)
	if len(fields) > 2 {
		line = append(append(line, ','), fields[1:]...)
	} else {
		line = append(line, '}')
	}
	m.kept, m.last = append(append(m.kept, line...), '\n'), step
	return m.write()
}

// write writes at once what it has: a crash can cut the last line only.
func (m *Metrics) write() error {
	n, err := m.f.WriteAt(m.kept, m.end)
	if err != nil {
		_ = m.f.Truncate(m.end) // what is left of it is written over, or cut at the next start
		return Explain(m.f.Name(), err)
	}
	m.end, m.kept = m.end+int64(n), nil
	return nil
}

// Close makes the lines durable.
func (m *Metrics) Close() error {
	err := m.write()
	if err == nil {
		err = Explain(m.f.Name(), m.f.Sync())
	}
	return cmp.Or(err, m.f.Close())
}

// Log opens the run's log for appending.
func (f *Folder) Log() (io.WriteCloser, error) {
	path := f.Path(LogFile)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	return file, Explain(path, err)
}
