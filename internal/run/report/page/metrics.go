package page

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
)

// Point is what a page shows of a step, by a line of metrics.jsonl: released values, and what
// the ledger was charged by then. Nil is what a step has none of.
type Point struct {
	Step      float64  `json:"step"`       // of the run
	PhaseStep float64  `json:"phase_step"` // of its phase
	Workers   int      `json:"workers"`
	Epsilon   *float64 `json:"epsilon_spent"`
	Loss      *float64 `json:"loss"`
	Smoothed  *float64 `json:"loss_smoothed"`
	Clipped   *float64 `json:"clipped"`
}

// mostPoints is how many are kept: more than a small chart shows.
const mostPoints = 800

// metrics reads a run's metrics.jsonl as it grows.
type metrics struct {
	path   string
	offset int64  // of what was read
	rest   []byte // of a line that is not at its end
	points []Point
	last   Point
	phase  string // of last
	seen   int
	every  int // of how many steps one is kept
}

// read takes in what was added since the last time.
func (m *metrics) read() error {
	f, err := os.Open(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() < m.offset { // it is another file
		*m = metrics{path: m.path}
	}
	added, err := io.ReadAll(io.NewSectionReader(f, m.offset, info.Size()-m.offset))
	m.offset += int64(len(added))
	lines := append(m.rest, added...)
	for {
		line, rest, whole := bytes.Cut(lines, []byte("\n"))
		if !whole {
			m.rest = bytes.Clone(lines)
			return err
		}
		lines = rest
		var p struct {
			Point
			Phase string `json:"phase"`
		}
		if json.Unmarshal(line, &p) == nil { // a damaged line is the run's to complain of
			m.add(p.Point)
			m.phase = p.Phase
		}
	}
}

func (m *metrics) add(p Point) {
	m.last, m.every = p, max(m.every, 1)
	if m.seen++; m.seen%m.every != 0 {
		return
	}
	m.points = append(m.points, p)
	if len(m.points) < mostPoints {
		return
	}
	m.every *= 2
	kept := make([]Point, 0, mostPoints)
	for i := 1; i < len(m.points); i += 2 {
		kept = append(kept, m.points[i])
	}
	m.points = kept
}
