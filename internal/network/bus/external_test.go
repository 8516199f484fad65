package bus

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/dploda/dploda/internal/network/certs"
)

// external starts a NATS server that knows nothing of dploda, with the
// configuration that 'dploda certs nats-config' prints, in a broker's folder.
func external(t *testing.T, dir string) (urls []string) {
	t.Helper()
	return externalWith(t, dir, nil, func(s string) string { return s })
}

// externalWith changes the configuration and keeps the log.
func externalWith(t *testing.T, dir string, log server.Logger, change func(string) string) (urls []string) {
	t.Helper()
	_, nodes, err := certs.Issues(dir)
	if err != nil {
		t.Fatal(err)
	}
	var peers []certs.Peer
	for _, n := range nodes {
		peers = append(peers, n.Peer)
	}
	text := ExternalConfig(peers)
	for _, file := range []string{"node.crt", "node.key", "authority.crt"} { // the server looks for them where it runs
		text = strings.Replace(text, `"`+file+`"`, `"`+filepath.Join(dir, "n", file)+`"`, 1)
	}
	path := filepath.Join(t.TempDir(), "nats.conf")
	if err := os.WriteFile(path, []byte("listen: 127.0.0.1:-1\n"+change(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := server.ProcessConfigFile(path)
	if err != nil {
		t.Fatal(err)
	}
	o.NoSigs, o.NoLog = true, true
	n, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	if log != nil {
		n.SetLoggerV2(log, true, false, false)
	}
	n.Start()
	t.Cleanup(func() { n.Shutdown(); n.WaitForShutdown() })
	if !n.ReadyForConnections(startTimeout) {
		t.Fatal("the external server did not start")
	}
	return []string{"tls://" + n.Addr().String()}
}

// TestAnExternalServer holds it to the permissions of an embedded one.
func TestAnExternalServer(t *testing.T) {
	dir, node := folders(t)
	urls := external(t, dir)
	e, err := NewExternal("run1", urls, node("c"))
	if err != nil {
		t.Fatal(err)
	}
	boss := dial(t, e.Connect, "coordinator")
	if watch, err := e.WatchDisconnects(nil); watch != nil || err != nil {
		t.Errorf("watching: %v, %v", watch, err)
	}
	all, err := boss.SubscribeSync("dp.>")
	if err != nil {
		t.Fatal(err)
	}
	if err := boss.Flush(); err != nil {
		t.Fatal(err)
	}
	w := Credentials{URLs: append([]string{"tls://127.0.0.1:1"}, urls...), Run: "run1", Identity: node("w")}
	own := dial(t, w.Dial, "data")
	if err := own.Publish(subjects.Up("w", "s"), make([]byte, maxPayload-1)); err != nil {
		t.Fatal(err)
	}
	if m, err := all.NextMsg(10 * time.Second); err != nil || m.Subject != subjects.Up("w", "s") {
		t.Fatalf("the coordinator got %v", err)
	}
	for _, subject := range []string{subjects.All(), subjects.Up("v", "s"), subjects.Ring("v", "w", 1, 0), letIn} {
		c := dial(t, w.Dial, "data")
		if err := c.Publish(subject, nil); err != nil {
			t.Fatal(err)
		}
		<-c.Closed()
		if cause := c.Cause().Error(); !strings.Contains(cause, "ermissions violation") {
			t.Errorf("%s: closed because of %s", subject, cause)
		}
	}
	for _, subject := range []string{"dp.>", subjects.AllUp(), subjects.Down("v", "s")} {
		c := dial(t, w.Dial, "data")
		if _, err := c.SubscribeSync(subject); err != nil {
			t.Fatal(err)
		}
		<-c.Closed()
	}
	if m, err := all.NextMsg(50 * time.Millisecond); err == nil {
		t.Errorf("a forbidden message was delivered on %s", m.Subject)
	}
	// Strangers, and the server's own certificate elsewhere.
	if _, err := (Credentials{URLs: urls, Run: "run1", Identity: issue(t, newAuthority(t), "w", certs.Worker)}).Dial("data"); err == nil {
		t.Error("another cluster's worker connected")
	}
	if _, err := (Credentials{URLs: urls, Run: "run1", Identity: node("op")}).Dial("data"); err == nil {
		t.Error("an operator connected")
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", node("op").ServerTLS(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			_ = c.(*tls.Conn).Handshake()
			c.Close()
		}
	}()
	if _, err := (Credentials{URLs: []string{"tls://" + l.Addr().String()}, Run: "run1", Identity: node("w")}).Dial("data"); err == nil || !strings.Contains(err.Error(), "operator op may not connect here") {
		t.Errorf("an operator as the message bus: %v", err)
	}
}

// TestURLsAreTriedInTurn, and none is one sentence.
func TestURLsAreTriedInTurn(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	c := worker(t, s, "w")
	c.URLs = append([]string{"nats://127.0.0.1:1"}, c.URLs...)
	dial(t, c.Dial, "data")
	c.URLs = c.URLs[:1]
	if _, err := c.Dial("data"); err == nil || !strings.HasPrefix(err.Error(), "the message bus at nats://127.0.0.1:1 cannot be reached: ") || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v", err)
	}
	c.URLs = nil
	if _, err := c.Dial("data"); err == nil || err.Error() != "these credentials hold no address of a message bus" {
		t.Errorf("got %v", err)
	}
}
