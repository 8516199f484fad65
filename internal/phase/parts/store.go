// Package parts keeps a stage's partial results on disk, so that a process that is killed loses
// little. They are functions of released and public values.
package parts

import (
	"context"
	"os"
	"strings"

	"github.com/dploda/dploda/checkpoint"
)

// Store is a folder of partial results. On a cluster, every coordinator has a copy.
type Store struct {
	Local *checkpoint.Store
	Stage string // whose results these are, on a cluster
	// Publish stores a file here and on a quorum of coordinators. Find fetches a file from any coordinator that has it.
	// Both are nil outside a cluster.
	Publish func(ctx context.Context, label string, sections []checkpoint.Section) (checkpoint.Ref, error)
	Find    func(ctx context.Context, label string) (checkpoint.Ref, bool, error)
}

// Open opens a store of one machine.
func Open(folder string) (*Store, error) {
	local, err := checkpoint.OpenStore(folder)
	return &Store{Local: local}, err
}

func (s *Store) put(ctx context.Context, label string, sections []checkpoint.Section) (checkpoint.Ref, error) {
	if s.Publish == nil {
		return s.Local.Put(label, sections)
	}
	return s.Publish(ctx, label, sections)
}

func (s *Store) fetch(ctx context.Context, label string) (checkpoint.Ref, bool, error) {
	if s.Find == nil {
		return checkpoint.Ref{}, false, nil
	}
	return s.Find(ctx, label)
}

// Bytes is the room that the store takes here, as far as it can be read.
func (s *Store) Bytes() (total uint64) {
	refs, _ := s.Local.List()
	for _, ref := range refs {
		if info, err := os.Stat(s.Local.Path(ref)); err == nil {
			total += uint64(info.Size())
		}
	}
	return total
}

const (
	valuePrefix  = "value-"
	valueSection = "value"
)

// Save replaces the value of a name.
func (s *Store) Save(ctx context.Context, name string, value []byte) error {
	ref, err := s.put(ctx, valuePrefix+name, []checkpoint.Section{{Name: valueSection, Data: value}})
	if err != nil {
		return err
	}
	return s.Supersede(ref)
}

// Supersede removes the older files of the value that newer holds.
func (s *Store) Supersede(newer checkpoint.Ref) error {
	if !strings.HasPrefix(newer.Label, valuePrefix) {
		return nil
	}
	return s.Local.Keep(func(ref checkpoint.Ref) bool { return ref == newer || ref.Label != newer.Label })
}

// Load returns a value that was saved under the name, or nil if none is whole. It may be an older
// one on a coordinator that missed the last Save.
func (s *Store) Load(ctx context.Context, name string) ([]byte, error) {
	if _, _, err := s.fetch(ctx, valuePrefix+name); err != nil {
		return nil, err
	}
	refs, err := s.Local.List()
	for _, ref := range refs {
		if ref.Label != valuePrefix+name {
			continue
		}
		if sections, err := s.Local.Get(ref); err == nil {
			return checkpoint.Find(sections, valueSection)
		}
	}
	return nil, err
}
