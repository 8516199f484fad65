package results

import (
	"strings"
	"time"

	"github.com/dploda/dploda/internal/format/terminal"
)

// History is how a run went. Its counts are those of the process, or coordinator, that wrote the report.
type History struct {
	// Took is from start to finish; 0 where it is unknown. It tells how many private images there are,
	// so their owner's terminal alone shows it.
	Took time.Duration `json:"-"`

	Resumed     int `json:"resumed,omitempty"`   // on one machine
	Elections   int `json:"elections,omitempty"` // on a cluster
	WorkersLost int `json:"workers_lost,omitempty"`
	// These two are the ledger's.
	ChargesLost int `json:"charges_lost,omitempty"`
	Restores    int `json:"restores,omitempty"`
}

// WithoutStops returns a copy of the report that does not tell whether the run was ever stopped, as it must be for a
// withdrawal. The times go too, since a stage that was killed has none. What the ledger has stays.
func (r *Report) WithoutStops() *Report {
	shared := *r
	shared.Seconds = map[string]float64{}
	shared.SamplesPerSec = 0
	if h := r.History; h != nil {
		shared.History = &History{ChargesLost: h.ChargesLost, Restores: h.Restores}
	}
	return &shared
}

// Survived lists the failures that the run went on after; "" if there were none.
func (h *History) Survived() string {
	var list []string
	add := func(n int, before, noun, after string) {
		if n > 0 {
			list = append(list, before+terminal.Count(n, noun)+after)
		}
	}
	add(h.Resumed, "", "interruption", "")
	add(h.Elections, "", "election", " of a new leading coordinator")
	add(h.WorkersLost, "at least ", "lost worker", "")
	add(h.Restores, "", "restore", " from a checkpoint")
	add(h.ChargesLost, "", "charged step", " lost in a crash, which ε includes")
	return strings.Join(list, "; ")
}
