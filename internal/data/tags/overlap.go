package tags

// Overlap is the refusal of images that a data domain already has. Its text names none of them.
type Overlap struct {
	error
	// Find lets whoever holds the images work out which they are. It is a function so that no
	// formatter can print the key.
	Find func(Finder) ([]string, error)
}

func (o *Overlap) Unwrap() error { return o.error }

// Finder names the images that have a known tag under a key.
type Finder func(key []byte, known func(Tag) bool) ([]string, error)

// Overlap adds to a refusal the ascending tags that caused it.
func (s *Store) Overlap(refusal error, known []Tag) error {
	return &Overlap{refusal, func(find Finder) ([]string, error) {
		return find(s.key, func(tag Tag) bool { return Has(known, tag) })
	}}
}
