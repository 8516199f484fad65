package api

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The ledger comes whole, however long it is.
func TestALongLedgerComesWhole(t *testing.T) {
	s := newSite(t, 2)
	s.ledger = bytes.Repeat([]byte("0123456789abcdef"), maxReply/16*3/4+1) // in base64 more than maxReply
	got, err := s.operator("c2", "c1").Ledger(t.Context())
	if err != nil || !bytes.Equal(got, s.ledger) {
		t.Errorf("%d bytes of %d came, error %v", len(got), len(s.ledger), err)
	}
}

// An answer that is too long is not taken for a whole one.
func TestATooLongAnswerIsSaidToBe(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.CopyN(w, zeros{}, maxReply+1)
	}))
	defer server.Close()
	c, err := NewClient(ClientOptions{Addresses: []string{server.Listener.Addr().String()}, HTTP: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Bus(t.Context()); err == nil || !strings.Contains(err.Error(), "more than 64 MiB") {
		t.Error(err)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}
