package transport

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/outbound"
	"github.com/dploda/dploda/internal/network/sites"
)

func TestMain(m *testing.M) {
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY", LoginVariable, CredentialsVariable,
		outbound.BundleVariable, "CURL_CA_BUNDLE", "SSL_CERT_FILE"} {
		os.Unsetenv(name)
		os.Unsetenv(strings.ToLower(name))
	}
	goleak.VerifyTestMain(m)
}

// hang bounds what must not wait for ever; no test measures a time.
const hang = 30 * time.Second

// echoServer starts a NATS server on which "ping" is answered on "pong", and returns its addresses.
func echoServer(t *testing.T, o *server.Options) (plain, websocket string) {
	t.Helper()
	o.Host, o.Port, o.NoSigs, o.NoLog = "127.0.0.1", server.RANDOM_PORT, true, true
	o.Websocket = server.WebsocketOpts{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoTLS: true}
	s, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if s.Start(); !s.ReadyForConnections(hang) {
		t.Fatal("the server does not start")
	}
	c, err := nats.Connect("", nats.InProcessServer(s), nats.UserInfo(o.Username, o.Password), nats.Token(o.Authorization))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	_, err = c.Subscribe("ping", func(m *nats.Msg) { _ = c.Publish("pong", m.Data) })
	if err = errors.Join(err, c.Flush()); err != nil {
		t.Fatal(err)
	}
	return s.Addr().String(), strings.TrimPrefix(s.WebsocketURL(), "ws://")
}

// pinger sends its data on every tick, until they come back or it gives up.
type pinger struct {
	data     []byte
	copies   int
	givesUp  func(problem error) bool // nil: never
	ticks    atomic.Int64
	problem  error // the last one
	answered bool
}

func (p *pinger) Done() bool {
	return p.answered || p.problem != nil && p.givesUp != nil && p.givesUp(p.problem)
}

func always(error) bool { return true }

func (p *pinger) Tick(problem error) (out []sites.Message) {
	if p.ticks.Add(1); problem != nil {
		p.problem = problem
	}
	for range max(1, p.copies) {
		out = append(out, sites.Message{Subject: "ping", Data: p.data})
	}
	return out
}

func (p *pinger) Receive(m sites.Message) []sites.Message {
	p.answered = p.answered || string(m.Data) == string(p.data)
	return nil
}

func newConn(t *testing.T, address string) *Conn {
	c := &Conn{Address: address, Tick: 10 * time.Millisecond, Unattended: true}
	t.Cleanup(c.Close)
	return c
}

func drive(t *testing.T, c *Conn, p *pinger) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	if err := c.Drive(ctx, "pong", p); err != nil {
		t.Fatalf("%v; the last problem was %v", err, p.problem)
	}
}

// ping returns the first problem on the way to an address, or "" after an answer.
func ping(t *testing.T, address string) string {
	t.Helper()
	// A reset may overtake the server's reason for it, which a later attempt tells.
	p := &pinger{data: []byte("hello"), givesUp: func(err error) bool { return !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) }}
	if drive(t, newConn(t, address), p); !p.answered {
		return p.problem.Error()
	}
	return ""
}

// expectProblem holds a problem to a sentence, "" for none, and to its silence on passwords.
func expectProblem(t *testing.T, name, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "sesame") || strings.Contains(got, "4711") {
		t.Errorf("%s: the problem is %q, want %q and no password", name, got, want)
	}
}

func TestALoginIsATokenOrAUserWithAPassword(t *testing.T) {
	const refused = "it refuses the login: set " + LoginVariable
	for right, o := range map[string]*server.Options{"sesame": {Authorization: "sesame"}, "ali:open:sesame": {Username: "ali", Password: "open:sesame"}} {
		plain, websocket := echoServer(t, o)
		for login, want := range map[string]string{right: "", right + "!": refused, "": refused} {
			t.Setenv(LoginVariable, login)
			expectProblem(t, login, ping(t, "nats://"+plain), want)
			expectProblem(t, login, ping(t, "ws://"+websocket), want)
		}
	}
}

func faulty(t *testing.T) (*faultproxy.Proxy, *Conn) {
	t.Helper()
	_, websocket := echoServer(t, &server.Options{})
	link, err := faultproxy.Listen(websocket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { link.Close() })
	c := newConn(t, "ws://"+link.Addr())
	drive(t, c, &pinger{data: []byte("first")})
	return link, c
}

func TestALostConnectionIsToldAndMadeAgain(t *testing.T) {
	link, c := faulty(t)
	for i := range 3 {
		link.Set(faultproxy.Fault{Refuse: true})
		link.Cut()
		p := &pinger{data: fmt.Append(nil, i), givesUp: always}
		if drive(t, c, p); p.answered || !strings.HasPrefix(p.problem.Error(), c.Address+": ") {
			t.Fatalf("after a cut the problem is %v", p.problem)
		}
		link.Set(faultproxy.Fault{})
		drive(t, c, &pinger{data: p.data})
	}
}

func TestAnOversizedMessageIsAProblemAndNotTheEnd(t *testing.T) {
	_, c := faulty(t)
	p := &pinger{data: make([]byte, 1<<20+1), givesUp: always}
	if drive(t, c, p); !errors.Is(p.problem, nats.ErrMaxPayload) {
		t.Errorf("the problem is %v", p.problem)
	}
	drive(t, c, &pinger{data: []byte("small")})
}

func TestCancellingEndsAWriteThatIsStalled(t *testing.T) {
	link, c := faulty(t)
	link.Set(faultproxy.Partition)
	p := &pinger{data: make([]byte, 1<<20), copies: 256} // more than any socket holds
	ctx, cancel := context.WithCancel(t.Context())
	var driving sync.WaitGroup
	defer driving.Wait()
	ended := make(chan error, 1)
	driving.Go(func() {
		err := c.Drive(ctx, "pong", p)
		c.Close()
		ended <- err
	})
	time.Sleep(300 * time.Millisecond)
	cancel()
	select {
	case err := <-ended:
		if !errors.Is(err, context.Canceled) || p.ticks.Load() > 1 {
			t.Errorf("%v after %d ticks, of which the first should have stalled", err, p.ticks.Load())
		}
	case <-time.After(hang): // half of writeTimeout
		t.Error("the write goes on")
	}
}
