package page

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/logs"
)

// How much of a log's end is shown.
const (
	mostLog   = 32 << 10 // bytes
	mostLines = 60
)

// LogEnd is the end of a log.
func LogEnd(text string) (lines []LogLine) {
	all := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for _, line := range all[max(0, len(all)-mostLines):] {
		l := LogLine{Text: line}
		if r, ok := logs.Parse(line); ok {
			l = LogLine{r.Time[len("2006-01-02T"):len("2006-01-02T15:04:05")], strings.ToLower(r.Level), r.Message}
			if r.Rest != "" {
				l.Text += "  " + r.Rest
			}
		}
		if l.Text = terminal.Harmless(l.Text); l.Text != "" {
			lines = append(lines, l)
		}
	}
	return lines
}

// ReadLog is the end of a log that can only be read from its beginning.
func ReadLog(r io.Reader) ([]LogLine, error) {
	var end []byte
	block := make([]byte, mostLog)
	for {
		n, err := r.Read(block)
		end = append(end, block[:n]...)
		if cut := len(end) - mostLog; cut > 0 {
			if line := bytes.IndexByte(end[cut:], '\n'); line >= 0 {
				cut += line + 1
			}
			end = append(end[:0], end[cut:]...)
		}
		if err == io.EOF {
			return LogEnd(string(end)), nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// Log is the end of the log in the run's folder; none where it cannot be read.
func (t *Tracker) Log() []LogLine {
	f, err := os.Open(filepath.Join(t.folder, rundir.LogFile))
	if err != nil {
		return nil
	}
	defer f.Close()
	_, _ = f.Seek(-mostLog-1, io.SeekEnd) // a shorter one is read from its beginning
	lines, _ := ReadLog(f)
	return lines
}
