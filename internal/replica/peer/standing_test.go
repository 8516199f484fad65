package peer

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/network/certs"
)

// TestRevokedConnectionsAreCut: raft's, of both directions, and a stream of HTTP; and
// no other's.
func TestRevokedConnectionsAreCut(t *testing.T) {
	site := filepath.Join(t.TempDir(), "site")
	nodes := []certs.Node{{Name: "c1", Role: certs.Coordinator}, {Name: "c2", Role: certs.Coordinator}, {Name: "c3", Role: certs.Coordinator}}
	if err := certs.Init(site, nodes); err != nil {
		t.Fatal(err)
	}
	ports := map[string]*Port{}
	for _, n := range nodes {
		id, err := certs.Load(filepath.Join(site, n.Name))
		if err != nil {
			t.Fatal(err)
		}
		ports[n.Name] = open(t, id, t.Output())
	}
	hang := make(chan struct{})
	done := make(chan error, 1)
	go func() {
		done <- ports["c1"].Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).Flush()
			select {
			case <-r.Context().Done():
			case <-hang:
			}
		}))
	}()
	t.Cleanup(func() { close(hang); ports["c1"].Close(); <-done })
	link := func(from, to string) (here, there net.Conn) {
		t.Helper()
		accepted := make(chan net.Conn, 1)
		go func() {
			c, err := ports[to].RaftLayer().Accept()
			if err != nil {
				t.Error(err)
			}
			accepted <- c
		}()
		here, err := ports[from].RaftLayer().Dial(raft.ServerAddress(ports[to].Addr()), 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { here.Close() })
		return here, <-accepted
	}
	came, _ := link("c2", "c1")
	_, made := link("c1", "c2")
	stays, _ := link("c3", "c1")
	resp, err := ports["c2"].Client("c1").Get("https://" + ports["c1"].Addr() + "/")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()

	if _, err := certs.Revoke(site, "c2"); err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile(filepath.Join(site, "crl.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(site, "c1", "crl.pem"), list, 0o644); err != nil {
		t.Fatal(err)
	}
	ports["c1"].standing.recheck()
	for what, conn := range map[string]interface{ Read([]byte) (int, error) }{"raft's that came": came, "raft's that was made": made, "a stream of HTTP": resp.Body} {
		read := make(chan error, 1)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			read <- err
		}()
		select {
		case err := <-read:
			if err == nil {
				t.Errorf("%s brings something", what)
			}
		case <-time.After(20 * time.Second):
			t.Errorf("%s stands", what)
		}
	}
	_ = stays.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := stays.Read(make([]byte, 1)); err == nil || !err.(net.Error).Timeout() {
		t.Errorf("the connection of a coordinator that is not revoked: %v", err)
	}
}
