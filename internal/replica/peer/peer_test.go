package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/network/certs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type cluster struct{ *certs.Authority }

func newCluster(t *testing.T) cluster {
	t.Helper()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return cluster{a}
}

func (c cluster) issue(t *testing.T, name string, role certs.Role) *certs.Identity {
	t.Helper()
	id, err := c.Issue(name, role)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func open(t *testing.T, id *certs.Identity, log io.Writer) *Port {
	t.Helper()
	p, err := Listen(Options{Listen: "127.0.0.1:0", Identity: id, Logger: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// serve answers who asked.
func serve(t *testing.T, p *Port) {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("/who", func(w http.ResponseWriter, r *http.Request) {
		if who, ok := From(r); ok {
			fmt.Fprintf(w, "%s %s", who.Name, who.Role)
		} else {
			fmt.Fprint(w, "nobody")
		}
	})
	mux.Handle("/inner", Require(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "in") }), certs.Coordinator))
	done := make(chan error, 1)
	go func() { done <- p.Serve(mux) }()
	t.Cleanup(func() {
		p.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func get(t *testing.T, c *http.Client, url string) (int, string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, strings.TrimSpace(string(b)), err
}

func TestHTTPKnowsItsPeers(t *testing.T) {
	a, other := newCluster(t), newCluster(t)
	c1, c2 := a.issue(t, "c1", certs.Coordinator), a.issue(t, "c2", certs.Coordinator)
	p := open(t, c1, io.Discard)
	serve(t, p)
	client := func(c *http.Client) *http.Client {
		t.Cleanup(c.CloseIdleConnections)
		return c
	}
	url := "https://" + p.Addr()
	for name, tc := range map[string]struct {
		client *http.Client
		path   string
		want   string // empty: the connection fails
	}{
		"a coordinator":           {client(NewClient(c2, "c1")), "/who", "200 c2 coordinator"},
		"the port's own client":   {p.Client("c1"), "/who", "200 c1 coordinator"},
		"a worker":                {client(NewClient(a.issue(t, "w1", certs.Worker), "")), "/who", "200 w1 worker"},
		"a worker goes too far":   {client(NewClient(a.issue(t, "w1", certs.Worker), "")), "/inner", "403 worker w1 may not ask for this"},
		"a coordinator inside":    {client(NewClient(c2, "")), "/inner", "200 in"},
		"a new node":              {client(NewJoinClient(c1.AuthorityKey())), "/who", "200 nobody"},
		"a new node inside":       {client(NewJoinClient(c1.AuthorityKey())), "/inner", "403 this needs a certificate of the cluster"},
		"a pin of another":        {client(NewJoinClient(other.issue(t, "c1", certs.Coordinator).AuthorityKey())), "/who", ""},
		"a foreign coordinator":   {client(NewClient(other.issue(t, "c2", certs.Coordinator), "")), "/who", ""},
		"another name is awaited": {client(NewClient(c2, "c3")), "/who", ""},
	} {
		status, body, err := get(t, tc.client, url+tc.path)
		if got := fmt.Sprint(status, " ", body); err == nil && got != tc.want || err != nil && tc.want != "" {
			t.Errorf("%s: %s, %v; want %q", name, got, err, tc.want)
		}
	}
	// A client that prefers HTTP/2 speaks HTTP/1.1 here.
	conn, err := tls.Dial("tcp", p.Addr(), certs.JoinTLS([]string{"h2", http1Protocol}, c1.AuthorityKey()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got := conn.ConnectionState().NegotiatedProtocol; got != http1Protocol {
		t.Errorf("a stranger's connection speaks %s", got)
	}
}

// TestAnswers: a coordinator whose process is stopped takes connections, by its kernel, and would
// go on where it was.
func TestAnswers(t *testing.T) {
	t.Parallel()
	a := newCluster(t)
	id := a.issue(t, "c1", certs.Coordinator)
	p := open(t, id, io.Discard)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	for _, c := range []struct {
		name, address string
		want          bool
	}{{"c1", p.Addr(), true}, {"c2", p.Addr(), false}, {"c1", silent.Addr().String(), true}, {"c1", gone.Addr().String(), false}} {
		if got := Answers(t.Context(), id, c.name, c.address); got != c.want {
			t.Errorf("%s at %s: %t", c.name, c.address, got)
		}
	}
}

func TestRaftIsForCoordinators(t *testing.T) {
	a, other := newCluster(t), newCluster(t)
	p := open(t, a.issue(t, "c1", certs.Coordinator), io.Discard)
	for _, id := range []*certs.Identity{
		a.issue(t, "w1", certs.Worker), a.issue(t, "o1", certs.Operator), other.issue(t, "c2", certs.Coordinator),
	} {
		conn, err := tls.Dial("tcp", p.Addr(), id.ClientTLS([]string{raftProtocol}, "", certs.Coordinator))
		if err == nil { // the server's refusal arrives with the first read
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		if err == nil || err == io.EOF {
			t.Errorf("%v speaks raft: %v", id, err)
		}
	}
	q := open(t, a.issue(t, "c2", certs.Coordinator), io.Discard)
	out, err := q.RaftLayer().Dial(raft.ServerAddress(p.Addr()), 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	in, err := p.RaftLayer().Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := out.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 5)
	if _, err := io.ReadFull(in, b); err != nil || string(b) != "hello" {
		t.Fatal(string(b), err)
	}
	// Who closes the layer closes what it gave out.
	p.RaftLayer().Close()
	if _, err := out.Read(b); err == nil {
		t.Error("the connection outlives the layer")
	}
	if _, err := p.RaftLayer().Accept(); err == nil {
		t.Error("a closed layer accepts")
	}
}

// TestGarbageCostsNothing: strangers that say nothing or nonsense, more than
// fit, do not keep others out and fill no log.
func TestGarbageCostsNothing(t *testing.T) {
	t.Parallel()
	a := newCluster(t)
	log := &logBuffer{}
	p := open(t, a.issue(t, "c1", certs.Coordinator), log)
	serve(t, p)
	for i := range maxHandshakes + 44 {
		conn, err := net.Dial("tcp", p.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if i%10 == 0 {
			garbage := make([]byte, 100)
			_, _ = rand.Read(garbage)
			_, _ = conn.Write(garbage)
		}
	}
	c := NewClient(a.issue(t, "c2", certs.Coordinator), "c1")
	defer c.CloseIdleConnections()
	if status, _, err := get(t, c, "https://"+p.Addr()+"/who"); status != http.StatusOK {
		t.Error(status, err)
	}
	for range maxStrangers + 10 { // these finish it, and then say nothing
		conn, err := tls.Dial("tcp", p.Addr(), certs.JoinTLS([]string{http1Protocol}, p.id.AuthorityKey()))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	join := NewJoinClient(p.id.AuthorityKey())
	if status, _, err := get(t, join, "https://"+p.Addr()+"/who"); status != http.StatusOK {
		t.Error(status, err)
	}
	p.mu.Lock()
	if held, strange := len(p.pending.conns), len(p.strange.conns); held > maxHandshakes || strange > maxStrangers {
		t.Errorf("%d and %d connections are held", held, strange)
	}
	p.mu.Unlock()
	join.CloseIdleConnections()
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		p.mu.Lock()
		strange := len(p.strange.conns)
		p.mu.Unlock()
		if strange < maxStrangers { // the one that spoke has gone
			break
		}
		if time.Now().After(end) {
			t.Fatal("a connection that is closed is still held")
		}
	}
	if lines := strings.Count(log.String(), "\n"); lines > 1 {
		t.Errorf("%d lines were logged: %s", lines, log.String())
	}
}

func TestAddressesThatCannotBeUsed(t *testing.T) {
	id := newCluster(t).issue(t, "c1", certs.Coordinator)
	p := open(t, id, io.Discard)
	for _, tc := range []struct{ listen, advertise, want string }{
		{p.Addr(), "", "--listen " + p.Addr() + ": another process listens on this port"},
		{"192.0.2.1:0", "", "--listen 192.0.2.1:0: this machine has no such address"},
		{"nonsense", "", "--listen nonsense: this is not an address to listen on"},
		{":0", "", "give --advertise HOST:PORT too"},
		{"127.0.0.1:0", "nonsense", "--advertise nonsense: give the HOST:PORT"},
	} {
		q, err := Listen(Options{Listen: tc.listen, Advertise: tc.advertise, Identity: id})
		if err == nil {
			q.Close()
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("--listen %s --advertise %s: %v; want %q", tc.listen, tc.advertise, err, tc.want)
		}
	}
	q, err := Listen(Options{Listen: ":0", Advertise: "c1.example:7070", Identity: id})
	if err != nil || q.Addr() != "c1.example:7070" {
		t.Fatal(err)
	}
	q.Close()
}
