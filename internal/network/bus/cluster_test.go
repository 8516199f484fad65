package bus

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
)

func newAuthority(t *testing.T) *certs.Authority {
	t.Helper()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func issue(t *testing.T, a *certs.Authority, name string, role certs.Role) *certs.Identity {
	t.Helper()
	id, err := a.Issue(name, role)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// replica starts a coordinator's server that dials those before it.
func replica(t *testing.T, id *certs.Identity, o Options, before ...*Server) *Server {
	t.Helper()
	o.Run, o.Identity, o.Listen, o.RouteListen = subjects.Run, id, Loopback, Loopback
	for _, b := range before {
		o.Routes = append(o.Routes, b.RouteAddr())
	}
	s, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Shutdown)
	return s
}

// patience is for what happens at once on an idle machine.
const patience = 30 * time.Second

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for late := time.Now().Add(patience); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(late) {
			t.Fatalf("%s never happened", what)
		}
	}
}

// linked waits until every server has a route to every other.
func linked(t *testing.T, servers ...*Server) {
	t.Helper()
	eventually(t, "a full mesh of routes", func() bool {
		for _, s := range servers {
			// A server has several connections to each other one.
			r, err := s.inside().nats.Routez(nil)
			if err != nil {
				return false
			}
			names := map[string]bool{}
			for _, route := range r.Routes {
				names[route.RemoteName] = true
			}
			if len(names) != len(servers)-1 {
				return false
			}
		}
		return true
	})
}

// TestClusterOfServers: c joins late and knows a alone.
func TestClusterOfServers(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	alarms := make(chan string, 10)
	a := replica(t, issue(t, authority, "a", certs.Coordinator), Options{})
	b := replica(t, issue(t, authority, "b", certs.Coordinator), Options{Alarm: func(worker, what string) { alarms <- worker + ": " + what }}, a)
	linked(t, a, b)
	gone := make(chan Disconnect, 10)
	watch, err := a.WatchDisconnects(func(d Disconnect) { gone <- d })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(watch.Close)
	c := replica(t, issue(t, authority, "c", certs.Coordinator), Options{}, a)
	linked(t, a, b, c)

	w, v := issue(t, authority, "w", certs.Worker), issue(t, authority, "v", certs.Worker)
	atB, atC := dial(t, b.Credentials(w).Dial, "data"), dial(t, c.Credentials(v).Dial, "data")
	ring, err := atC.SubscribeSync(subjects.RingTo("v"))
	if err != nil {
		t.Fatal(err)
	}
	boss := dial(t, a.Connect, "coordinator")
	up, err := boss.SubscribeSync(subjects.AllUp())
	if err != nil {
		t.Fatal(err)
	}
	for _, conn := range []*Conn{atC, boss} {
		if err := conn.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	// Interest travels between servers after the flush; messages follow.
	deliver := func(subject string, sub *nats.Subscription) {
		t.Helper()
		eventually(t, "delivery on "+subject, func() bool {
			if err := atB.Publish(subject, []byte("x")); err != nil {
				t.Fatal(err)
			}
			m, err := sub.NextMsg(50 * time.Millisecond)
			return err == nil && m.Subject == subject
		})
	}
	deliver(subjects.Up("w", "s"), up)
	deliver(subjects.Ring("w", "v", 1, 0), ring)

	atB.Close()
	select {
	case d := <-gone:
		if d != (Disconnect{Worker: "w", Name: "data"}) {
			t.Errorf("got %+v", d)
		}
	case <-time.After(patience):
		t.Fatal("a did not hear that the worker at b is gone")
	}

	// A violation at b shuts the worker out of c, too.
	atB, other := dial(t, b.Credentials(w).Dial, "data"), dial(t, c.Credentials(w).Dial, "beat")
	if err := atB.Publish(subjects.Up("v", "s"), nil); err != nil {
		t.Fatal(err)
	}
	if got := <-alarms; !strings.HasPrefix(got, "w: Publish Violation") {
		t.Errorf("the alarm says %s", got)
	}
	for _, conn := range []*Conn{atB, other} {
		select {
		case <-conn.Closed():
		case <-time.After(patience):
			t.Fatal("a connection of a worker that was shut out stands")
		}
	}
	eventually(t, "w's refusal at a", func() bool {
		conn, err := a.Credentials(w).Dial("data")
		if err == nil {
			conn.Close()
		}
		return err != nil && strings.Contains(err.Error(), "refused this key; its log says why")
	})
	if err := b.LetIn("w"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "w's return to c", func() bool {
		conn, err := c.Credentials(w).Dial("data")
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	if m, err := up.NextMsg(0); err == nil && m.Subject != subjects.Up("w", "s") {
		t.Errorf("a forbidden message was delivered on %s", m.Subject)
	}
}

func TestRoutesAreForCoordinatorsOfThisCluster(t *testing.T) {
	authority := newAuthority(t)
	log := &syncBuffer{c: make(chan string, 1000)}
	a := replica(t, issue(t, authority, "a", certs.Coordinator), Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	stranger := &syncBuffer{c: make(chan string, 1000)}
	replica(t, issue(t, newAuthority(t), "b", certs.Coordinator), Options{Logger: slog.New(slog.NewTextHandler(stranger, nil))}, a)
	stranger.wait(t, "the certificate of coordinator a is not of this cluster's authority")
	// A worker that speaks a server's protocol.
	conn := dialRaw(t, a.RouteAddr())
	w := issue(t, authority, "w", certs.Worker)
	if err := secureRaw(conn, w.ClientTLS([]string{routeProtocol}, "", certs.Coordinator)); err == nil {
		t.Error("a worker may connect as a server")
	}
	log.wait(t, "worker w may not connect here")
}

// TestADeadServerFillsNoLog: the others dial it every second, for days if need be.
func TestADeadServerFillsNoLog(t *testing.T) {
	t.Parallel()
	authority, log := newAuthority(t), &syncBuffer{c: make(chan string, 1000)}
	a := replica(t, issue(t, authority, "a", certs.Coordinator), Options{})
	b := replica(t, issue(t, authority, "b", certs.Coordinator), Options{Logger: slog.New(slog.NewTextHandler(log, nil))}, a)
	linked(t, a, b)
	a.Shutdown()
	log.wait(t, "Error trying to connect to route (attempt 1)")
	for late := time.After(2500 * time.Millisecond); ; {
		select {
		case line := <-log.c:
			if strings.Contains(line, "(attempt 2)") {
				t.Fatal(line)
			}
		case <-late:
			return
		}
	}
}

// TestADeafClientIsShutOut: one that ignores the server's errors, comes back, and
// leaves before it could be asked.
func TestADeafClientIsShutOut(t *testing.T) {
	alarms := make(chan string, 100)
	s := start(t, Options{Listen: Loopback, Alarm: func(worker, what string) { alarms <- worker }})
	creds := worker(t, s, "w")
	innocent := dial(t, worker(t, s, "v").Dial, "data")
	deaf := func() (*nats.Conn, error) {
		key, err := userKey(creds.Identity)
		if err != nil {
			t.Fatal(err)
		}
		public, err := key.PublicKey()
		if err != nil {
			t.Fatal(err)
		}
		return nats.Connect(s.URL(), nats.Name("worker.w cid:1 - Publish Violation - %s"), nats.Nkey(public, key.Sign), nats.MaxReconnects(100), nats.ReconnectWait(time.Millisecond),
			nats.Secure(creds.Identity.ClientTLS([]string{protocol}, "", certs.Coordinator)), nats.TLSHandshakeFirst(),
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	}
	for _, leave := range []bool{false, true} {
		first, err := deaf()
		if err != nil {
			t.Fatal(err)
		}
		second, err := deaf()
		if err != nil {
			t.Fatal(err)
		}
		if err := first.Publish(subjects.Up("v", "s"), []byte("x")); err != nil {
			t.Fatal(err)
		}
		if leave {
			if err := first.Flush(); err != nil {
				t.Log(err)
			}
			first.Close()
		}
		if got := <-alarms; got != "w" {
			t.Errorf("the alarm names %s", got)
		}
		eventually(t, "the end of both connections", func() bool { return !first.IsConnected() && !second.IsConnected() })
		if c, err := deaf(); err == nil {
			c.Close()
			t.Error("it came back")
		}
		first.Close()
		second.Close()
		again(t, s, "w")
	}
	if err := innocent.Flush(); err != nil {
		t.Errorf("another worker was shut out, too: %v", err)
	}
}

// TestNamesOfConnectionsDoNotDeceiveTheGuard: what a client chooses stands in
// the line that the guard reads.
func TestNamesOfConnectionsDoNotDeceiveTheGuard(t *testing.T) {
	for _, line := range []string{
		`127.0.0.1:1 - "x - cid:7" - Publish Violation - Subject %q`,
		`127.0.0.1:1 - cid:x - Publish Violation - Subject %q`,
		`127.0.0.1:1 - cid:7 - "Publish Violation" - TLS handshake error`,
		``,
	} {
		g := &guard{seen: make(chan violation, 1)} // without a server: a line that is taken panics
		g.hear(line, []any{"s"})
	}
}

// connectLine is what a client says first.
func connectLine(t *testing.T, id *certs.Identity, name, nonce string) string {
	t.Helper()
	key, err := userKey(id)
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	sig, err := key.Sign([]byte(nonce))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("CONNECT {\"nkey\":%q,\"sig\":%q,\"name\":%q}\r\nPING\r\n", public, base64.RawURLEncoding.EncodeToString(sig), name)
}
