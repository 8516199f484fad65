package faultproxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is for what happens at once on an idle machine.
const patience = 20 * time.Second

// echo is a target that sends everything back.
func echo(t *testing.T) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(conn, conn)
				conn.Close()
			}()
		}
	}()
	p, err := Listen(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close(); p.Close() })
	return p
}

func dial(t *testing.T, p *Proxy) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	return conn.(*net.TCPConn)
}

func say(t *testing.T, conn net.Conn, s string) {
	t.Helper()
	if _, err := conn.Write([]byte(s)); err != nil {
		t.Fatal(err)
	}
}

func hear(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	b := make([]byte, len(want))
	if _, err := io.ReadFull(conn, b); err != nil || string(b) != want {
		t.Fatalf("heard %q, %v; want %q", b, err, want)
	}
}

// silent holds that nothing comes for a while.
func silent(t *testing.T, conn net.Conn) {
	t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := conn.Read(make([]byte, 1)); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("not silent: %d bytes, %v", n, err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(patience))
}

func TestForward(t *testing.T) {
	conn := dial(t, echo(t))
	big := bytes.Repeat([]byte("0123456789"), 100_000)
	go func() {
		_, _ = conn.Write(big)
		_ = conn.CloseWrite()
	}()
	if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, big) {
		t.Fatal(len(got), err)
	}
}

func TestHold(t *testing.T) {
	for _, f := range []Fault{Partition, {HoldTo: true}, {HoldFrom: true}} {
		p := echo(t)
		old := dial(t, p)
		say(t, old, "a")
		hear(t, old, "a")
		p.Set(f)
		say(t, old, "b")
		silent(t, old)
		young := dial(t, p)
		say(t, young, "c")
		_ = young.CloseWrite()
		silent(t, young)
		p.Set(Fault{})
		hear(t, old, "b")
		hear(t, young, "c")
		if _, err := young.Read(make([]byte, 1)); err != io.EOF {
			t.Error(err)
		}
	}
}

func TestDelay(t *testing.T) {
	p := echo(t)
	p.Set(Fault{Delay: 30 * time.Millisecond})
	conn := dial(t, p)
	begin := time.Now()
	say(t, conn, "a")
	hear(t, conn, "a")
	if took := time.Since(begin); took < 60*time.Millisecond {
		t.Errorf("there and back in %v", took)
	}
	p.Set(Fault{Delay: time.Hour})
	say(t, conn, "b")
	silent(t, conn)
	p.Set(Fault{})
	hear(t, conn, "b")
}

func TestCut(t *testing.T) {
	p := echo(t)
	conn := dial(t, p)
	say(t, conn, "before")
	hear(t, conn, "before")
	p.Set(Fault{CutAfter: 9})
	say(t, conn, "12345")
	if b, err := io.ReadAll(conn); !errors.Is(err, syscall.ECONNRESET) || len(b) > 4 {
		t.Errorf("%q, %v", b, err)
	}
	other := dial(t, p)
	say(t, other, "1234")
	hear(t, other, "1234")
	p.Set(Fault{})
	p.Cut()
	if _, err := other.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Error(err)
	}
}

func TestRefuse(t *testing.T) {
	p := echo(t)
	old := dial(t, p)
	say(t, old, "a")
	hear(t, old, "a")
	p.Set(Fault{Refuse: true})
	// The reset may come while the connection is being made, or after.
	conn, err := net.Dial("tcp", p.Addr())
	if err == nil {
		defer conn.Close()
		_, err = conn.Read(make([]byte, 1))
	}
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Error(err)
	}
	say(t, old, "b")
	hear(t, old, "b")
}

// TestFaultsOfOne: a fault of what one made leaves the others alone.
func TestFaultsOfOne(t *testing.T) {
	target := echo(t)
	var first sync.Once
	p, err := ListenOn("127.0.0.1:0", target.Addr(), func(net.Conn) string {
		name := "b"
		first.Do(func() { name = "a" })
		return name
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	a := dial(t, p)
	say(t, a, "1")
	hear(t, a, "1")
	b := dial(t, p)
	p.SetFrom("a", Partition)
	say(t, a, "2")
	silent(t, a)
	say(t, b, "3")
	hear(t, b, "3")
	p.SetFrom("a", Fault{})
	hear(t, a, "2")
	p.Cut("a")
	if _, err := a.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Error(err)
	}
	say(t, b, "4")
	hear(t, b, "4")
}
