package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dploda/dploda/internal/testkit/webproxy"
)

// A wan is network namespaces: one for each site, with a line to the one of the relay and a web proxy.
// A site's firewall lets nothing in, and nothing out but to one port. The test's own network reaches none.
type wan struct {
	t      *testing.T
	prefix string
	lines  map[string]*line
}

const (
	wanHost  = "10.213.78.254"
	wanRelay = wanHost + ":7500"
	wanProxy = wanHost + ":3128"
	// wanRelayName is known to the proxy alone.
	wanRelayName = "relay.invalid:443"
	wanPassword  = "sesame"
	wanMiddle    = "wan"
)

// A line carries packets both ways. It stands in for netem, which not every kernel has.
type line struct {
	delay   time.Duration // one way
	bitRate float64       // of each direction
	down    atomic.Bool   // a black hole
}

// newWAN gives each site a line of 20 Mbit/s. The site behind the proxy reaches nothing else.
func newWAN(t *testing.T, roundTrip time.Duration, sites []string, behindProxy string) *wan {
	t.Helper()
	w := &wan{t: t, prefix: fmt.Sprintf("dploda%d-", os.Getpid()), lines: map[string]*line{}}
	w.add(wanMiddle)
	ip(t, "-n", w.prefix+wanMiddle, "addr", "add", wanHost+"/32", "dev", "lo")
	for i, name := range sites {
		w.add(name)
		own, port := fmt.Sprint("10.213.78.", i+1), wanRelay
		near, far := w.tun(name, "wan0", own, wanHost), w.tun(wanMiddle, name, wanHost, own)
		l := &line{delay: roundTrip / 2, bitRate: 20e6}
		w.lines[name] = l
		var both sync.WaitGroup
		both.Go(func() { l.carry(near, far) })
		both.Go(func() { l.carry(far, near) })
		t.Cleanup(func() { near.Close(); far.Close(); both.Wait() })
		if name == behindProxy {
			port = wanProxy
		}
		ip(t, "netns", "exec", w.prefix+name, "nft", `table inet site {
			chain in { type filter hook input priority 0; policy drop; iif lo accept; ct state established accept; }
			chain out { type filter hook output priority 0; policy drop; oif lo accept; tcp dport `+strings.TrimPrefix(port, wanHost+":")+` accept; }
		}`)
	}
	w.serveProxy()
	return w
}

func (w *wan) add(space string) {
	ip(w.t, "netns", "add", w.prefix+space)
	w.t.Cleanup(func() { ip(w.t, "netns", "del", w.prefix+space) })
	ip(w.t, "-n", w.prefix+space, "link", "set", "lo", "up")
}

// within has do open something in a namespace, on a thread that ends with it.
func within[T any](w *wan, space string, do func() (T, error)) (opened T, err error) {
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread()
		var f *os.File
		if f, err = os.Open("/run/netns/" + w.prefix + space); err != nil {
			return
		}
		defer f.Close()
		if err = unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err == nil {
			opened, err = do()
		}
	})
	thread.Wait()
	return opened, err
}

func (w *wan) tun(space, device, own, peer string) *os.File {
	fd, err := within(w, space, func() (int, error) { return unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) })
	request, _ := unix.NewIfreq(device)
	if request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI); err == nil {
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	ip(w.t, "-n", w.prefix+space, "addr", "add", own, "peer", peer, "dev", device)
	ip(w.t, "-n", w.prefix+space, "link", "set", device, "up")
	return os.NewFile(uintptr(fd), device)
}

// carry is a router with a queue of 100 ms, which drops at its tail, before a long wire.
func (l *line) carry(from, to *os.File) {
	type packet struct {
		data    []byte
		arrival time.Time
	}
	wire := make(chan packet, 4096)
	var arriving sync.WaitGroup
	arriving.Go(func() {
		for p := range wire {
			time.Sleep(time.Until(p.arrival))
			_, _ = to.Write(p.data)
		}
	})
	defer arriving.Wait()
	defer close(wire)
	for free := time.Now(); ; {
		data := make([]byte, 1500)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		queue := max(0, time.Until(free))
		if l.down.Load() || queue > 100*time.Millisecond {
			continue
		}
		free = time.Now().Add(queue + time.Duration(float64(8*n)/l.bitRate*float64(time.Second)))
		wire <- packet{data[:n], free.Add(l.delay)}
	}
}

func (w *wan) serveProxy() {
	l, err := within(w, wanMiddle, func() (net.Listener, error) { return net.Listen("tcp", wanProxy) })
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{Handler: webproxy.New("ali:"+wanPassword, map[string]string{wanRelayName: wanRelay}, func(network, address string) (net.Conn, error) {
		return within(w, wanMiddle, func() (net.Conn, error) { return net.Dial(network, address) })
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	w.t.Cleanup(func() { server.Close(); serving.Wait() })
}

// program is dploda in the namespace that is named like the working folder, or else in the relay's.
func (w *wan) program(behindProxy string) string {
	dploda, err := exec.LookPath("dploda")
	if err != nil {
		w.t.Fatal(err)
	}
	path := filepath.Join(w.t.TempDir(), "dploda")
	script := fmt.Sprintf(`#!/bin/sh
space=$(basename "$(pwd)")
[ -e /run/netns/%[1]s$space ] || space=%[2]s
unset HTTPS_PROXY https_proxy HTTP_PROXY http_proxy ALL_PROXY all_proxy NO_PROXY no_proxy
[ $space != '%[3]s' ] || export HTTPS_PROXY=http://ali:%[4]s@%[5]s
DPLODA_RELAY_LOGIN=%[4]s exec ip netns exec %[1]s$space '%[6]s' "$@"
`, w.prefix, wanMiddle, behindProxy, wanPassword, wanProxy, dploda)
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		w.t.Fatal(err)
	}
	return path
}
