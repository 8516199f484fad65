package broker

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/network/sites"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// hang bounds what must not wait for ever; no test measures a time.
const hang = 30 * time.Second

// echo is a relay that says on Down what it hears on Up.
type echo struct{}

func (echo) Tick(error) []sites.Message { return nil }
func (echo) Done() bool                 { return false }
func (echo) Receive(m sites.Message) []sites.Message {
	return []sites.Message{{Subject: strings.Replace(m.Subject, ".up.", ".down.", 1), Data: m.Data}}
}

const up, down = "dploda.sites.up.run.0", "dploda.sites.down.run.0"

func start(t *testing.T, login string) *Broker {
	t.Helper()
	b, err := Start(Options{Listen: "127.0.0.1:0", Login: login})
	if err != nil {
		t.Fatal(err)
	}
	var relay sync.WaitGroup
	relay.Go(func() { _ = b.Relay.Drive(t.Context(), sites.Up, echo{}) })
	t.Cleanup(func() { relay.Wait(); b.Close() })
	return b
}

// site returns a connection and what the broker refuses it.
func site(t *testing.T, b *Broker) (*nats.Conn, <-chan error) {
	t.Helper()
	refusals := make(chan error, 8)
	c, err := nats.Connect(b.URL, nats.NoReconnect(), nats.Timeout(hang), nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { refusals <- err }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, refusals
}

// heard sends until the relay, which may not listen yet, answers. It returns the first message on Down.
func heard(t *testing.T, c *nats.Conn, sub *nats.Subscription) string {
	t.Helper()
	for end := time.Now().Add(hang); time.Now().Before(end); {
		if err := c.Publish(up, []byte("true")); err != nil {
			t.Fatal(err)
		}
		if m, err := sub.NextMsg(50 * time.Millisecond); err == nil {
			return string(m.Data)
		}
	}
	t.Fatal("the relay does not answer")
	return ""
}

func subscribe(t *testing.T, c *nats.Conn, subject string) *nats.Subscription {
	t.Helper()
	sub, err := c.SubscribeSync(subject)
	if err = errors.Join(err, c.Flush()); err != nil {
		t.Fatal(err)
	}
	return sub
}

func TestASiteCannotPlayTheRelay(t *testing.T) {
	b := start(t, "")
	honest, _ := site(t, b)
	sub := subscribe(t, honest, down)
	other, refusals := site(t, b)
	for name, try := range map[string]func(){
		"speak on Down":         func() { _ = other.Publish(down, []byte("false")) },
		"use another subject":   func() { _ = other.Publish("chat", nil) },
		"listen to Up":          func() { subscribe(t, other, sites.Up) },
		"listen to all of NATS": func() { subscribe(t, other, ">") },
	} {
		try()
		select {
		case err := <-refusals:
			if !errors.Is(err, nats.ErrPermissionViolation) {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(hang):
			t.Fatalf("a site may %s", name)
		}
	}
	if got := heard(t, honest, sub); got != "true" {
		t.Errorf("a site has heard %q", got)
	}
}

func TestOnlyTheLoginLetsASiteIn(t *testing.T) {
	for login, right := range map[string]nats.Option{"sesame": nats.Token("sesame"), "ali:sesame": nats.UserInfo("ali", "sesame")} {
		b := start(t, login)
		for _, wrong := range []nats.Option{nats.Token(""), nats.Token("sesam"), nats.UserInfo("ali", "sesame!"), nats.UserInfo("ali", "")} {
			if c, err := nats.Connect(b.URL, wrong); err == nil { // a reset may overtake the reason
				t.Errorf("%s: a wrong login is let in", login)
				c.Close()
			}
		}
		c, err := nats.Connect(b.URL, right)
		if err != nil {
			t.Fatal(err)
		}
		heard(t, c, subscribe(t, c, down))
		c.Close()
	}
}

// NATS's client would not send it, so this one speaks the websocket itself.
func TestAnOversizedMessageEndsOnlyItsConnection(t *testing.T) {
	b := start(t, "")
	honest, _ := site(t, b)
	conn, err := net.Dial("tcp", strings.TrimPrefix(b.URL, "ws://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(hang))
	_, _ = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: relay\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
	r := bufio.NewReader(conn)
	if answer, err := http.ReadResponse(r, nil); err != nil || answer.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(answer, err)
	}
	const text = "CONNECT {}\r\nPUB " + up + " 1048577\r\n"
	_, _ = conn.Write(append([]byte{0x82, 0x80 | byte(len(text)), 0, 0, 0, 0}, text...)) // one frame, under a mask of zeros
	if said, err := io.ReadAll(r); err != nil || !strings.Contains(string(said), "Maximum Payload Violation") {
		t.Errorf("the broker says %q, %v", said, err)
	}
	heard(t, honest, subscribe(t, honest, down))
}

func TestATakenPortGetsASentence(t *testing.T) {
	taken := strings.TrimPrefix(start(t, "").URL, "ws://")
	if _, err := Start(Options{Listen: taken}); err == nil || !strings.HasPrefix(err.Error(), "the relay cannot listen on "+taken) {
		t.Error(err)
	}
}
