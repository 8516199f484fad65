package wire

import (
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"strings"
	"sync/atomic"
)

// Sessions names the sessions of one worker, one after the other. Whoever made an
// earlier name is the only one who can make a later one: a coordinator that hears a
// signed Hello with it knows that the earlier session is over, before it misses any
// heartbeat, and that no second process uses the worker's name.
type Sessions struct {
	maker string
	count atomic.Uint64
}

// NewSessions begins with a maker that is random.
func NewSessions() *Sessions {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return &Sessions{maker: hex.EncodeToString(b[:])}
}

// Next is the name of the next session.
func (s *Sessions) Next() string {
	return s.maker + "-" + strconv.FormatUint(s.count.Add(1), 10)
}

// Succeeds reports whether the maker of an earlier session made this one after it.
func Succeeds(session, earlier string) bool {
	maker, n, ok := sessionOf(session)
	before, m, known := sessionOf(earlier)
	return ok && known && maker == before && n > m
}

func sessionOf(name string) (maker string, n uint64, ok bool) {
	maker, count, _ := strings.Cut(name, "-")
	n, err := strconv.ParseUint(count, 10, 64)
	return maker, n, err == nil && maker != ""
}
