package bus

import (
	"crypto/ed25519"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// issued is a site whose nodes read their lists of revoked certificates.
type issued struct {
	t    *testing.T
	site string
}

func newIssued(t *testing.T, nodes ...certs.Node) issued {
	t.Helper()
	f := issued{t, filepath.Join(t.TempDir(), "site")}
	if err := certs.Init(f.site, nodes); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f issued) identity(name string) *certs.Identity {
	f.t.Helper()
	id, err := certs.Load(filepath.Join(f.site, name))
	if err != nil {
		f.t.Fatal(err)
	}
	return id
}

// revoke gives the new list to these nodes.
func (f issued) revoke(name string, to ...string) {
	f.t.Helper()
	if _, err := certs.Revoke(f.site, name); err != nil {
		f.t.Fatal(err)
	}
	list, err := os.ReadFile(filepath.Join(f.site, "crl.pem"))
	if err != nil {
		f.t.Fatal(err)
	}
	for _, node := range to {
		if err := os.WriteFile(filepath.Join(f.site, node, "crl.pem"), list, 0o644); err != nil {
			f.t.Fatal(err)
		}
	}
}

// routesTo is how many connections a server has with another's.
func routesTo(s *Server, name string) (n int) {
	list, err := s.inside().nats.Routez(nil)
	if err != nil {
		return 0
	}
	for _, r := range list.Routes {
		if r.RemoteName == "dploda-"+name {
			n++
		}
	}
	return n
}

// TestARevokedCoordinatorsRoutesAreCut, whoever opened them; those of others come
// back if they were cut with them.
func TestARevokedCoordinatorsRoutesAreCut(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"c a b", "a b c"} {
		t.Run(order, func(t *testing.T) {
			f := newIssued(t, certs.Node{Name: "a", Role: certs.Coordinator}, certs.Node{Name: "b", Role: certs.Coordinator}, certs.Node{Name: "c", Role: certs.Coordinator}, certs.Node{Name: "w", Role: certs.Worker})
			servers := map[string]*Server{}
			var before []*Server
			for _, name := range strings.Fields(order) {
				servers[name] = replica(t, f.identity(name), Options{}, before...)
				before = append(before, servers[name])
			}
			linked(t, before...)
			w := dial(t, servers["c"].Credentials(f.identity("w")).Dial, "data")
			if err := w.Revoked(); err != nil {
				t.Errorf("a good server: %v", err)
			}
			a := servers["a"]
			f.revoke("c", "a", "b", "w")
			a.inside().guard.recheck()
			servers["b"].inside().guard.recheck()
			eventually(t, "no route to the revoked coordinator, and those to the other", func() bool {
				return routesTo(a, "c") == 0 && routesTo(servers["b"], "c") == 0 && routesTo(a, "b") > 0
			})
			eventually(t, "words of the other, and none of the revoked", func() bool {
				heard := a.Heard()
				return time.Since(heard["b"]) < PulseLimit && time.Since(heard["c"]) > 2*pulseEvery
			})
			if err := w.Revoked(); err == nil || !strings.Contains(err.Error(), "the certificate of coordinator c was revoked") {
				t.Errorf("a worker on the revoked server: %v", err)
			}
		})
	}
}

// TestBrokenRoutesAreNoticed, on both sides and once, and none where a server only came
// or was started again.
func TestBrokenRoutesAreNoticed(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	a := replica(t, issue(t, authority, "a", certs.Coordinator), Options{})
	b := replica(t, issue(t, authority, "b", certs.Coordinator), Options{}, a)
	whole := func(b *Server) {
		t.Helper()
		eventually(t, "all connections between the servers", func() bool {
			if a.Resumed() || b.Resumed() {
				t.Fatal("nothing was lost")
			}
			return routesTo(a, "b") == 4 && routesTo(b, "a") == 4 // three, and one for the servers' events
		})
	}
	whole(b)
	if err := hangUp(a.RouteAddr()); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Server{a, b} {
		eventually(t, "news of a broken route", s.Resumed)
	}
	eventually(t, "all connections again", func() bool {
		a.Resumed()
		b.Resumed()
		return routesTo(a, "b") == 4 && routesTo(b, "a") == 4
	})
	a.Resumed()
	b.Resumed()
	b.Shutdown()
	eventually(t, "its end", func() bool { return !a.Resumed() && routesTo(a, "b") == 0 })
	whole(replica(t, issue(t, authority, "b", certs.Coordinator), Options{}, a))
}

// TestAWorkersOldKeyIsShutOut: a key that took a name's place is the only one.
func TestAWorkersOldKeyIsShutOut(t *testing.T) {
	authority := newAuthority(t)
	s := replica(t, issue(t, authority, "a", certs.Coordinator), Options{})
	old, young, other := issue(t, authority, "w", certs.Worker), issue(t, authority, "w", certs.Worker), issue(t, authority, "v", certs.Worker)
	stands, stays := dial(t, s.Credentials(old).Dial, "data"), dial(t, s.Credentials(other).Dial, "data")
	s.Only(map[string]ed25519.PublicKey{"w": young.Key})
	select {
	case <-stands.Closed():
	case <-time.After(patience):
		t.Error("the old key's connection stands")
	}
	if c, err := s.Credentials(old).Dial("data"); err == nil {
		c.Close()
		t.Error("the old key connects again")
	}
	dial(t, s.Credentials(young).Dial, "data")
	if err := stays.Flush(); err != nil {
		t.Errorf("another worker: %v", err)
	}
}

// TestDialsOverlap: a server that takes connections and says nothing keeps nobody
// from the next, the one that answered last is asked first, and one in doubt last.
func TestDialsOverlap(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	a, b := replica(t, issue(t, authority, "a", certs.Coordinator), Options{}), replica(t, issue(t, authority, "b", certs.Coordinator), Options{})
	silent := silence(t)
	c := b.Credentials(issue(t, authority, "w", certs.Worker))
	c.URLs, c.Memory = []string{silent, b.URL()}, &Memory{}
	if conn := dial(t, c.Dial, "data"); conn.ConnectedUrl() != b.URL() {
		t.Errorf("connected to %s", conn.ConnectedUrl())
	}
	all := []string{silent, b.URL(), a.URL()}
	if got := c.Memory.order(all); !slices.Equal(got, []string{b.URL(), silent, a.URL()}) {
		t.Errorf("the order after an answer is %q", got)
	}
	c.Memory.Doubt()
	if got := c.Memory.order(all); !slices.Equal(got, []string{silent, a.URL(), b.URL()}) {
		t.Errorf("the order after a doubt is %q", got)
	}
	// Without overlap the order alone decides, however slow a handshake is.
	c.URLs = []string{b.URL(), a.URL()}
	dial(t, func(name string) (*Conn, error) { return c.dialStaggered(name, time.Hour) }, "data")
	if got := c.Memory.order(all); !slices.Equal(got, []string{a.URL(), silent, b.URL()}) {
		t.Errorf("the order after another answer is %q", got)
	}
}

// silence is a server that takes connections, as a stopped one's kernel does, and
// says nothing.
func silence(t *testing.T) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return "nats://" + l.Addr().String()
}
