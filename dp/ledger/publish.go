package ledger

import "fmt"

// Publish records what a run hands out, by the hash of its list of files. It costs nothing, so a closed run may have
// one too. A run has several if it wrote its report again, as after a crash.
type Publish struct {
	Run  RunID
	Prev Hash
	List Hash
}

func (e Publish) head() (byte, RunID, Hash)    { return kindPublish, e.Run, e.Prev }
func (e Publish) validate() error              { return nil }
func (e Publish) appendFields(b []byte) []byte { return append(b, e.List[:]...) }

func (m *Machine) publish(e Publish) error {
	r := m.runs[e.Run]
	if r == nil {
		return fmt.Errorf("the ledger does not know run %s", e.Run)
	}
	r.published = append(r.published, e.List)
	return nil
}
