package page

import (
	"maps"
	"sync"
	"time"
)

// Steady keeps pages for Every, whoever asks how often.
type Steady struct {
	make func(path string, at time.Time) ([]byte, error)
	now  func() time.Time
	mu   sync.Mutex
	kept map[string]kept
}

type kept struct {
	page []byte
	at   time.Time
}

// NewSteady returns the pages that make makes, one at a time.
func NewSteady(make func(path string, at time.Time) ([]byte, error)) *Steady {
	return &Steady{make: make, now: time.Now, kept: map[string]kept{}}
}

// Get returns a page by its path.
func (s *Steady) Get(path string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	maps.DeleteFunc(s.kept, func(_ string, k kept) bool { return now.Sub(k.at) >= Every })
	if k, ok := s.kept[path]; ok {
		return k.page, nil
	}
	page, err := s.make(path, now)
	if err == nil {
		s.kept[path] = kept{page, now}
	}
	return page, err
}
