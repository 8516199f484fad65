package coordinator

import (
	"context"
	"errors"

	"github.com/dploda/dploda/internal/cluster/blobs"
)

// PutPublic makes a public file durable on a quorum. ErrDeposed says that this
// replica does not lead.
func (s *Store) PutPublic(ctx context.Context, b []byte) error {
	files, term, err := s.leadsPublic()
	if err != nil {
		return err
	}
	return deposedBy(files.PutPublic(ctx, term, b))
}

// HoldPublic returns which of the files with these hashes this replica, which must
// lead, lacks. If it lacks none, a quorum has and keeps them for an hour.
func (s *Store) HoldPublic(ctx context.Context, hashes [][32]byte) (lacking []int, err error) {
	files, term, err := s.leadsPublic()
	if err != nil {
		return nil, err
	}
	lacking, err = files.HoldPublic(ctx, term, hashes)
	return lacking, deposedBy(err)
}

// FetchPublic returns a public file, from whichever replica has it.
func (s *Store) FetchPublic(ctx context.Context, hash [32]byte) ([]byte, error) {
	files, err := s.public()
	if err != nil {
		return nil, err
	}
	return files.FetchPublic(ctx, hash)
}

// KeepPublic removes the public files of this replica for which keep is false and
// that nobody asked to hold for an hour.
func (s *Store) KeepPublic(keep func(hash [32]byte) bool) error {
	files, err := s.public()
	if err != nil {
		return err
	}
	return files.KeepPublic(keep)
}

func (s *Store) public() (*blobs.Node, error) {
	if s.files != nil {
		return s.files, nil
	}
	return nil, errors.New("a site of one process keeps no public files")
}

func (s *Store) leadsPublic() (*blobs.Node, uint64, error) {
	files, err := s.public()
	if err != nil {
		return nil, 0, err
	}
	term, leads := s.Leads()
	if !leads {
		return nil, 0, ErrDeposed
	}
	return files, term, nil
}
