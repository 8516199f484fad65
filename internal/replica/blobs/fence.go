package blobs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/replica"
)

// fenceFile cannot be a path of a request, which begins with no point.
const fenceFile = ".term"

// fence holds the highest term that this replica has seen, and who led in it.
// The promise outlives a restart: a blob may be on its way for longer.
type fence struct {
	path string
	raft func() uint64

	mu       sync.Mutex
	term     uint64
	leader   string // empty if nobody asked for anything in this term yet
	sequence uint64 // of the last change to private files in this term
}

func (f *fence) open(path string, raft func() uint64) error {
	f.path, f.raft = path, raft
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if n, err := fmt.Sscanf(string(b), "%d %s\n", &f.term, &f.leader); n != 2 || err != nil {
		return fmt.Errorf("%s is damaged: it does not hold a term and its leader; start this coordinator with a new --state and --join, and keep this folder, whose ledger may be whole"+replica.InMachineFolder, path)
	}
	return nil
}

// do runs act unless term is over. No request of a higher term is let in before
// act returns: what one sees, no older one changes afterwards.
func (f *fence) do(term uint64, leader string, act func() error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := max(f.term, f.raft()); term < known {
		return fmt.Errorf("a request of term %d came in term %d: %w", term, known, ErrDeposed)
	}
	if term == f.term && f.leader != leader {
		return fmt.Errorf("%s and %s both claim to lead in term %d: %w", f.leader, leader, term, ErrDeposed)
	}
	if term > f.term {
		if err := checkpoint.WriteFile(f.path, fmt.Appendf(nil, "%d %s\n", term, leader)); err != nil {
			return err
		}
		f.term, f.leader, f.sequence = term, leader, 0
	}
	return act()
}

// alone runs act while no request changes anything.
func (f *fence) alone(act func() error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return act()
}

// doInOrder is do for changes that must not overtake one another.
func (f *fence) doInOrder(term uint64, leader string, sequence uint64, act func() error) error {
	return f.do(term, leader, func() error {
		if sequence <= f.sequence {
			return errors.New("a request came after a later one of the same leader")
		}
		f.sequence = sequence
		return act()
	})
}
