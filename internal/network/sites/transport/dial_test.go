package transport

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/testkit/webproxy"
)

// Only the tests' proxies know these names, and loopback would take no proxy.
const plainName, websocketName = "relay.invalid:4222", "relay.invalid:443"

func TestAProxyThatWantsAPassword(t *testing.T) {
	plain, websocket := echoServer(t, &server.Options{})
	p := httptest.NewServer(webproxy.New("ali:open/sesame", map[string]string{plainName: plain, websocketName: websocket, "away.invalid:443": freeport.Address(t)}, net.Dial))
	defer p.Close()
	at := p.Listener.Addr().String()
	for _, variable := range []string{"HTTPS_PROXY", "http_proxy", "ALL_PROXY"} {
		for proxy, want := range map[string]string{
			"http://ali:open%2Fsesame@" + at: "",
			"ali:open%2Fsesame@" + at:        "",
			"http://ali:sesame@" + at:        "the proxy " + at + ": it wants a user and a password",
			"http://" + at:                   "the proxy " + at + ": it wants a user and a password",
		} {
			t.Setenv(variable, proxy)
			expectProblem(t, proxy, ping(t, "nats://"+plainName), want)
			expectProblem(t, proxy, ping(t, "ws://"+websocketName), want)
		}
		t.Setenv(variable, "")
	}
	t.Setenv("HTTPS_PROXY", "http://ali:open%2Fsesame@"+at)
	expectProblem(t, "another port", ping(t, "ws://relay.invalid:7500"), "it refuses the tunnel with status 403")
	expectProblem(t, "no relay", ping(t, "ws://away.invalid:443"), "it does not reach the relay")
	p.Close()
	expectProblem(t, "no proxy", ping(t, "ws://"+websocketName), "the proxy "+at+": connect")
}

// Such a URL must neither be passed over, nor have a part of its password taken for the host.
func TestAPasswordThatBreaksTheProxysURLIsNotShown(t *testing.T) {
	for _, password := range []string{"open/sesame", "4711/sesame", "4711#sesame", "4711?sesame", "open%sesame", "open sesame"} {
		t.Setenv("HTTPS_PROXY", "http://ali:"+password+"@127.0.0.1:1")
		_, err := proxyFor(websocketName)
		expectProblem(t, password, fmt.Sprint(err), "the proxy's URL cannot be read")
		if via, err := proxyFor("127.0.0.1:7500"); via != nil || err != nil {
			t.Errorf("loopback has the proxy %v, %v", via, err)
		}
	}
	t.Setenv("NO_PROXY", ".invalid")
	if via, err := proxyFor(websocketName); via != nil || err != nil {
		t.Errorf("NO_PROXY leaves %v, %v", via, err)
	}
}

// serve handles connections until the test ends, and returns its address.
func serve(t *testing.T, handle func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() { l.Close(); all.Wait() })
	all.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			all.Go(func() { handle(conn); conn.Close() })
		}
	})
	return l.Addr().String()
}

func TestAGreetingThatComesWithTheProxysAnswerIsKept(t *testing.T) {
	plain, _ := echoServer(t, &server.Options{})
	t.Setenv("HTTPS_PROXY", serve(t, func(near net.Conn) {
		_, _ = http.ReadRequest(bufio.NewReader(near))
		if far, err := net.Dial("tcp", plain); err == nil {
			greeting, _ := bufio.NewReader(far).ReadString('\n')
			_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n"+greeting)
			webproxy.Join(near, far)
		}
	}))
	expectProblem(t, "one packet", ping(t, "nats://"+plainName), "")
}

// The server's side of RFC 1928 and 1929, for a client that sends each message whole.
func TestASOCKSProxyThatWantsAPassword(t *testing.T) {
	_, websocket := echoServer(t, &server.Options{})
	at := serve(t, func(near net.Conn) {
		hear := func() string {
			b := make([]byte, 512)
			n, _ := near.Read(b)
			return string(b[:n])
		}
		say := func(text string) { _, _ = io.WriteString(near, text) }
		hear()
		if say("\x05\x02"); hear() != "\x01\x03ali\x06sesame" {
			say("\x01\x01")
			return
		}
		if say("\x01\x00"); hear() != "\x05\x01\x00\x03\x0drelay.invalid\x01\xbb" {
			return
		}
		if far, err := net.Dial("tcp", websocket); err == nil {
			say("\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00")
			webproxy.Join(near, far)
		}
	})
	for password, want := range map[string]string{"sesame": "", "sesame4711": "the proxy " + at + ": username/password authentication failed"} {
		t.Setenv("ALL_PROXY", "socks5://ali:"+password+"@"+at)
		expectProblem(t, password, ping(t, "ws://"+websocketName), want)
	}
}
