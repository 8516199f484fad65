package coordinator

import "context"

// These methods are for a cluster's replica: a site of one process keeps no public files.

// PutPublic makes a public file durable on a quorum. ErrDeposed says that this
// replica does not lead.
func (s *Store) PutPublic(ctx context.Context, b []byte) error {
	term, leads := s.Leads()
	if !leads {
		return ErrDeposed
	}
	return deposedBy(s.files.PutPublic(ctx, term, b))
}

// HoldPublic returns the indices of the hashes whose files this replica lacks. This replica must be the leader. If
// it lacks none, a quorum has the files and keeps them for an hour.
func (s *Store) HoldPublic(ctx context.Context, hashes [][32]byte) (lacking []int, err error) {
	term, leads := s.Leads()
	if !leads {
		return nil, ErrDeposed
	}
	lacking, err = s.files.HoldPublic(ctx, term, hashes)
	return lacking, deposedBy(err)
}

// FetchPublic returns a public file, from whichever replica has it.
func (s *Store) FetchPublic(ctx context.Context, hash [32]byte) ([]byte, error) {
	return s.files.FetchPublic(ctx, hash)
}

// KeepPublic removes this replica's public files for which keep is false, unless HoldPublic has asked for them in the
// last hour.
func (s *Store) KeepPublic(keep func(hash [32]byte) bool) error {
	return s.files.KeepPublic(keep)
}
