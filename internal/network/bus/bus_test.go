package bus

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func (s *Server) inside() *embedded { return s.serverMethods.(*embedded) }

func TestMain(m *testing.M) {
	testtier.Setup(8)
	goleak.VerifyTestMain(m)
}

var subjects = wire.Subjects{Run: "run1"}

func start(t *testing.T, o Options) *Local {
	t.Helper()
	o.Run = subjects.Run
	s, err := StartLocal(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Shutdown)
	return s
}

func worker(t *testing.T, s *Local, name string) Credentials {
	t.Helper()
	c, err := s.AddWorker(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// again lets a worker in that was shut out.
func again(t *testing.T, s *Local, worker string) {
	t.Helper()
	if err := s.LetIn(worker); err != nil {
		t.Fatal(err)
	}
}

func dial(t *testing.T, d Dialer, name string) *Conn {
	t.Helper()
	c, err := d(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// TestMessagesOverBothTransports sends the largest message each way.
func TestMessagesOverBothTransports(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	creds := worker(t, s, "w")
	for name, d := range map[string]Dialer{"in process": s.InProcess(creds), "tcp": creds.Dial} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, d, "data")
			boss := dial(t, s.Connect, "coordinator")
			up, err := boss.SubscribeSync(subjects.AllUp())
			if err != nil {
				t.Fatal(err)
			}
			down, err := c.SubscribeSync(subjects.Down("w", "s1"))
			if err != nil {
				t.Fatal(err)
			}
			if err := boss.Flush(); err != nil {
				t.Fatal(err)
			}
			if err := c.Flush(); err != nil {
				t.Fatal(err)
			}
			big := bytes.Repeat([]byte("x"), wire.MaxMessage)
			if err := c.Publish(subjects.Up("w", "s1"), big); err != nil {
				t.Fatal(err)
			}
			if m, err := up.NextMsg(5 * time.Second); err != nil || len(m.Data) != len(big) {
				t.Fatalf("the coordinator got %v", err)
			}
			if err := boss.Publish(subjects.Down("w", "s1"), []byte("hello")); err != nil {
				t.Fatal(err)
			}
			if m, err := down.NextMsg(5 * time.Second); err != nil || string(m.Data) != "hello" {
				t.Fatalf("the worker got %v", err)
			}
		})
	}
}

func TestAWorkerBesideItsServerUsesNoSocket(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	id, err := s.authority.Issue("w", certs.Worker)
	if err != nil {
		t.Fatal(err)
	}
	creds := s.Credentials(id)
	var c *Conn
	for _, own := range []*Server{nil, s.Server, s.Server} {
		creds.Within = func(string) *Server { return own }
		if err := creds.Probe(); err != nil {
			t.Fatal(err)
		}
		c = dial(t, creds.Dial, "data")
		if socket := c.way != nil; socket != (own == nil) {
			t.Errorf("the server is in this process: %v; a socket is used: %v", own != nil, socket)
		}
	}
	if err := s.ShutOut("w"); err != nil {
		t.Fatal(err)
	}
	<-c.Closed()
	if c, err := creds.Dial("data"); err == nil {
		c.Close()
		t.Error("a worker that is shut out has connected")
	}
}

// TestAWorkerPublishesOnlyOnItsOwnSubjects also holds that a violation closes
// the worker's connection and reaches the coordinator's log.
func TestAWorkerPublishesOnlyOnItsOwnSubjects(t *testing.T) {
	log := &syncBuffer{c: make(chan string, 100)}
	alarms := make(chan string, 100)
	s := start(t, Options{Logger: slog.New(slog.NewTextHandler(log, nil)), Alarm: func(worker, what string) { alarms <- worker + ": " + what }})
	creds := worker(t, s, "w")
	boss := dial(t, s.Connect, "coordinator")
	all, err := boss.SubscribeSync("dp.>")
	if err != nil {
		t.Fatal(err)
	}
	if err := boss.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, subject := range []string{
		subjects.All(), subjects.Down("w", "s"), subjects.Up("v", "s"), subjects.Beat("v", "s"),
		subjects.Shard("v", 1, 0), subjects.Ring("v", "w", 1, 0), "dp.run2.up.w.s", "$SYS.REQ.SERVER.PING", letIn,
	} {
		c := dial(t, s.InProcess(creds), "data")
		if err := c.Publish(subject, []byte("x")); err != nil {
			t.Fatal(err)
		}
		select {
		case <-c.Closed():
			if cause := c.Cause().Error(); !strings.Contains(cause, "ermissions violation") {
				t.Errorf("%s: closed because of %s", subject, cause)
			}
		case <-time.After(patience):
			t.Errorf("%s: the connection stayed open", subject)
		}
		log.wait(t, "Publish Violation")
		if got, want := <-alarms, fmt.Sprintf("w: Publish Violation - Subject %q", subject); got != want {
			t.Errorf("the alarm says %s, want %s", got, want)
		}
		again(t, s, "w")
	}
	if m, err := all.NextMsg(50 * time.Millisecond); err == nil {
		t.Errorf("a forbidden message was delivered on %s", m.Subject)
	}
	own := dial(t, s.InProcess(creds), "data")
	for _, subject := range []string{
		subjects.Up("w", "s"), subjects.Beat("w", "s"), subjects.Shard("w", 1, 0), subjects.Ring("w", "v", 1, 0),
	} {
		if err := own.Publish(subject, []byte("x")); err != nil {
			t.Fatal(err)
		}
		if m, err := all.NextMsg(5 * time.Second); err != nil || m.Subject != subject {
			t.Errorf("%s was not delivered: %v", subject, err)
		}
	}
}

func TestAWorkerHearsOnlyItsOwnSubjects(t *testing.T) {
	alarms := make(chan string, 100)
	s := start(t, Options{Alarm: func(worker, what string) { alarms <- worker }})
	creds := worker(t, s, "w")
	for _, subject := range []string{
		"dp.>", subjects.Down("v", "s"), subjects.AllUp(), subjects.AllShards(), subjects.RingTo("v"), subjects.Ring("v", "*", 1, 0), disconnects, allGuard,
	} {
		c := dial(t, s.InProcess(creds), "data")
		if _, err := c.SubscribeSync(subject); err != nil {
			t.Fatal(err)
		}
		select {
		case <-c.Closed():
		case <-time.After(patience):
			t.Errorf("%s: could be subscribed to", subject)
		}
		<-alarms
		again(t, s, "w")
	}
	own := dial(t, s.InProcess(creds), "data")
	for _, subject := range []string{subjects.Down("w", "s"), subjects.All(), subjects.RingTo("w")} {
		if _, err := own.SubscribeSync(subject); err != nil {
			t.Fatal(err)
		}
	}
	if err := own.Flush(); err != nil || own.LastError() != nil {
		t.Errorf("own subjects refused: %v, %v", err, own.LastError())
	}
}

func TestStrangersAreRefused(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	other := start(t, Options{})
	stranger := worker(t, other, "w")
	stranger.URLs = []string{s.URL()}
	if _, err := stranger.Dial("data"); err == nil {
		t.Error("a worker of another cluster connected")
	}
	if _, err := start(t, Options{}).InProcess(stranger)("data"); err == nil || err.Error() != "the message bus does not know worker w; was it admitted?" {
		t.Errorf("a key of another server: %v", err)
	}
	if _, err := (Credentials{}).Dial("data"); err == nil {
		t.Error("empty credentials connected")
	}
}

// impostor claims one public key and signs with another.
type impostor struct {
	nkeys.KeyPair
	claim string
}

func (i impostor) PublicKey() (string, error) { return i.claim, nil }

func TestAKnownPublicKeyIsNotEnough(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	w := worker(t, s, "w")
	key, err := userKey(w.Identity)
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	other, err := userKey(worker(t, s, "v").Identity)
	if err != nil {
		t.Fatal(err)
	}
	secure := func(c Credentials) []nats.Option {
		return []nats.Option{nats.Secure(c.Identity.ClientTLS([]string{protocol}, "", certs.Coordinator)), nats.TLSHandshakeFirst()}
	}
	if _, err := connect(s.URL(), "worker.w data", impostor{other, public}, secure(w)...); err == nil {
		t.Error("a signature of another key was accepted")
	}
	if _, err := connect(s.URL(), "worker.v data", other, secure(w)...); err == nil {
		t.Error("a key that is not the certificate's was accepted")
	}
	if _, err := connect(s.URL(), "worker.v data", key, secure(w)...); err == nil {
		t.Error("a connection under another's name was accepted")
	}
	if c, err := connect(s.URL(), "worker.w data", impostor{key, public}, secure(w)...); err != nil {
		t.Errorf("the right signature was refused: %v", err)
	} else {
		c.Close()
	}
}

func TestANameIsGivenOnce(t *testing.T) {
	s := start(t, Options{})
	worker(t, s, "w")
	if _, err := s.AddWorker("w"); err == nil || err.Error() != `worker name "w" is taken` {
		t.Errorf("got %v", err)
	}
	if _, err := s.AddWorker("a b"); err == nil {
		t.Error("a name with a space was accepted")
	}
	if _, err := StartLocal(Options{Run: "a.b"}); err == nil {
		t.Error("a run with a dot was accepted")
	}
}

func TestAPortInUseIsOneSentence(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	_, err = StartLocal(Options{Run: "r", Listen: fmt.Sprint("127.0.0.1:", port)})
	want := fmt.Sprintf("port %d of 127.0.0.1 cannot be used for the message bus", port)
	if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v, want %q…", err, want)
	}
}

func TestNothingListensUnlessAsked(t *testing.T) {
	if url := start(t, Options{}).URL(); url != "" {
		t.Errorf("listens at %s", url)
	}
	if url := start(t, Options{Listen: Loopback}).URL(); !strings.HasPrefix(url, "nats://127.0.0.1:") {
		t.Errorf("listens at %s", url)
	}
}

func TestDisconnectionsAreReported(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	creds := worker(t, s, "w")
	gone := make(chan Disconnect, 1)
	watch, err := s.WatchDisconnects(func(d Disconnect) { gone <- d })
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	for name, d := range map[string]Dialer{"a": s.InProcess(creds), "b": creds.Dial} {
		dial(t, d, name).Close()
		select {
		case got := <-gone:
			if got != (Disconnect{Worker: "w", Name: name}) {
				t.Errorf("got %+v", got)
			}
		case <-time.After(patience):
			t.Fatal("no disconnection was reported")
		}
	}
}

func TestShutdownClosesConnections(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	c := dial(t, worker(t, s, "w").Dial, "data")
	s.Shutdown()
	select {
	case <-c.Closed():
	case <-time.After(patience):
		t.Fatal("the connection outlived the server")
	}
	if c.Cause() == nil {
		t.Error("closed without a cause")
	}
	if err := c.Publish(subjects.Up("w", "s"), nil); err == nil {
		t.Error("a publish on a closed connection was accepted silently")
	}
}

func TestCredentialsTravelByPipe(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	creds := worker(t, s, "w")
	var pipe strings.Builder
	if err := creds.Write(&pipe); err != nil {
		t.Fatal(err)
	}
	got, err := ReadCredentials(strings.NewReader(pipe.String()))
	if err != nil || got.Run != creds.Run || !slices.Equal(got.URLs, creds.URLs) || got.Worker() != "w" {
		t.Errorf("got %v, %v", got, err)
	}
	dial(t, got.Dial, "data")
	in := strings.NewReader(pipe.String() + "rest")
	if _, err := ReadCredentials(in); err != nil || in.Len() != len("rest") {
		t.Errorf("reading went %d bytes beyond the line: %v", len("rest")-in.Len(), err)
	}
}

func TestBadCredentialsAreRefusedWithoutQuotingThem(t *testing.T) {
	for name, text := range map[string]string{
		"empty":       "",
		"no end":      `{"run":"r","identity":"SECRET"}`,
		"no JSON":     "SECRET\n",
		"no run":      `{"identity":"SECRET"}` + "\n",
		"no identity": `{"run":"r","identity":"SECRET"}` + "\n",
		"long":        strings.Repeat("SECRET", maxCredentials) + "\n",
	} {
		_, err := ReadCredentials(strings.NewReader(text))
		if err == nil || strings.Contains(err.Error(), "SECRET") || !strings.HasPrefix(err.Error(), "worker credentials: ") {
			t.Errorf("%s: %v", name, err)
		}
	}
	boss := start(t, Options{})
	var b bytes.Buffer
	if err := boss.Credentials(boss.Identity()).Write(&b); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadCredentials(&b); err == nil || err.Error() != "worker credentials: they are of coordinator coordinator" {
		t.Errorf("a coordinator's as a worker's: %v", err)
	}
	c := worker(t, boss, "w")
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		if s := fmt.Sprintf(verb, c); s != "credentials of worker w" {
			t.Errorf("%s prints %s", verb, s)
		}
	}
}

// syncBuffer is a log that can be waited for.
type syncBuffer struct{ c chan string }

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.c <- string(p)
	return len(p), nil
}

func (b *syncBuffer) wait(t *testing.T, text string) {
	t.Helper()
	deadline := time.After(patience)
	for {
		select {
		case line := <-b.c:
			if strings.Contains(line, text) {
				return
			}
		case <-deadline:
			t.Fatalf("the log never said %q", text)
		}
	}
}

// TestStrangersLeaveRoom: silent connections take all that the server has, and each that
// is closed comes back; the coordinator gets onto its server all the same.
func TestStrangersLeaveRoom(t *testing.T) {
	t.Parallel()
	s := start(t, Options{Listen: Loopback, connections: 40})
	ctx, end := context.WithCancel(t.Context())
	var strangers sync.WaitGroup
	defer strangers.Wait()
	defer end()
	for range 60 {
		strangers.Go(func() {
			for ctx.Err() == nil {
				c, err := net.Dial("tcp", strings.TrimPrefix(s.URL(), "nats://"))
				if err != nil {
					continue
				}
				stop := context.AfterFunc(ctx, func() { c.Close() })
				_, _ = c.Read(make([]byte, 1))
				stop()
				c.Close()
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	for s.inside().nats.NumClients() < 40 {
		time.Sleep(time.Millisecond)
	}
	for range 5 {
		dial(t, s.Connect, "coordinator")
		c, err := s.WatchDisconnects(func(Disconnect) {})
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
}

// stopped is a connection within a process whose reader is stopped for a while, as the
// whole process is by Ctrl-Z.
type stopped struct {
	*server.Server
	until atomic.Pointer[chan struct{}]
}

func (s *stopped) InProcessConn() (net.Conn, error) {
	c, err := s.Server.InProcessConn()
	return stoppedConn{c, s}, err
}

type stoppedConn struct {
	net.Conn
	s *stopped
}

func (c stoppedConn) Read(b []byte) (int, error) {
	if until := c.s.until.Load(); until != nil {
		<-*until
	}
	return c.Conn.Read(b)
}

// TestAStoppedProcessKeepsItsConnections: workers of a run that somebody had stopped for a
// minute were lost when it went on.
func TestAStoppedProcessKeepsItsConnections(t *testing.T) {
	s := start(t, Options{deadline: 10 * time.Millisecond})
	way := &stopped{Server: s.inside().nats}
	key, err := userKey(s.Identity())
	if err != nil {
		t.Fatal(err)
	}
	c, err := connect("", label(s.Identity().Peer)+" stopped", key, nats.InProcessServer(way))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	sub, err := c.SubscribeSync("x")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	goOn := make(chan struct{})
	way.until.Store(&goOn)
	from := dial(t, s.Connect, "from")
	const messages = 10
	for range messages {
		if err := from.Publish("x", make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(200 * time.Millisecond) // many deadlines
	close(goOn)
	for range messages {
		if _, err := sub.NextMsg(patience); err != nil {
			t.Fatal(err)
		}
	}
}

// TestACoordinatorsLostConnectionEndsTheServer: otherwise its fleet would hear nobody,
// with a server that seems well. The connection is cut when the coordinator is stopped
// for longer than a write may last. One that its owner closes ends nothing.
func TestACoordinatorsLostConnectionEndsTheServer(t *testing.T) {
	for _, name := range []string{"fleet", "pulse"} {
		s := start(t, Options{})
		dial(t, s.Connect, "left").Close()
		dial(t, s.Connect, "fleet")
		select {
		case <-s.Ended():
			t.Fatal("the server has ended, and nothing was lost")
		case <-time.After(50 * time.Millisecond):
		}
		for _, c := range s.inside().guard.connections() {
			if _, own, _ := splitName(c.Name); own == name {
				if err := s.inside().nats.DisconnectClientByID(c.Cid); err != nil {
					t.Fatal(err)
				}
			}
		}
		select {
		case <-s.Ended():
		case <-time.After(patience):
			t.Errorf("connection %q is lost, and the server goes on", name)
		}
	}
}
