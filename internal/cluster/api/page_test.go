package api

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
)

// page names who made it.
func (f *fake) page(path string) ([]byte, error) {
	if strings.HasSuffix(path, "none") {
		return nil, fs.ErrNotExist
	}
	return []byte(f.name + " shows " + path), nil
}

// TestPages: the leader's are shown, whoever is asked; where nobody leads, those of who is there.
func TestPages(t *testing.T) {
	s := newSite(t, 3)
	c := s.client(s.issue("op", certs.Operator), "c2")
	expect := func(want string) {
		t.Helper()
		if content, err := c.Page(t.Context(), "jobs/abcd"); err != nil || string(content) != want {
			t.Errorf("%q, %v; want %q", content, err, want)
		}
	}
	expect("c1 shows jobs/abcd")
	if _, err := c.Page(t.Context(), "none"); !errors.As(err, new(Refused)) {
		t.Errorf("a page that there is not: %v", err)
	}
	s.mu.Lock()
	s.leader = ""
	s.mu.Unlock()
	c = s.client(s.issue("op", certs.Operator), "c2")
	expect("c2 shows jobs/abcd")
}
