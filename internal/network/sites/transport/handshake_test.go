package transport

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/dploda/dploda/internal/network/outbound"
)

// front starts a reverse proxy before a websocket. Unless status is 0, it answers with that by itself.
func front(t *testing.T, websocket string, status *atomic.Int64, secure bool) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: websocket})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if code := int(status.Load()); code != 0 {
			w.Header().Set("Location", "https://relay.example/dploda?sesame")
			w.WriteHeader(code)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	proxy.ErrorLog = s.Config.ErrorLog
	if secure {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	return s
}

// bundleOf writes a server's certificate to a file.
func bundleOf(t *testing.T, secure *httptest.Server) string {
	bundle := filepath.Join(t.TempDir(), "authority.pem")
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	if err := os.WriteFile(bundle, authority, 0o600); err != nil {
		t.Fatal(err)
	}
	return bundle
}

// firstContact returns the error that ends a connection which somebody attends, or else the problem that it waits on.
func firstContact(t *testing.T, address string) (problem string, ended bool) {
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	c, p := newConn(t, address), &pinger{data: []byte("hello"), givesUp: always}
	c.Unattended = false
	err := c.Drive(ctx, "pong", p)
	if all := errors.Join(err, p.problem); all != nil {
		problem = all.Error()
	}
	return problem, err != nil
}

func TestAFailedHandshakeNamesItsCause(t *testing.T) {
	plainNATS, websocket := echoServer(t, &server.Options{})
	var status atomic.Int64
	plain, secure := front(t, websocket, &status, false), front(t, websocket, &status, true)
	bundle := bundleOf(t, secure)
	ws, wss := strings.Replace(plain.URL, "http", "ws", 1), strings.Replace(secure.URL, "http", "ws", 1)
	for _, c := range []struct {
		address, variable string
		status            int64
		want              string
		ends              bool
	}{
		{ws, "", 0, "", false},
		{ws, "", 301, `301 Moved Permanently, and leads to "wss://relay.example/dploda"`, true},
		{ws, "", 401, "401 Unauthorized: a web server or a firewall", true},
		{ws, "", 200, "200 OK, and opens no websocket", true},
		{ws, "", 502, "502 Bad Gateway: the relay behind this address is down", false},
		{wss, outbound.BundleVariable, 0, "", false},
		{wss, "CURL_CA_BUNDLE", 0, "", false},
		{wss, "CURL_CA_BUNDLE", 404, "404 Not Found", true},
		{wss, "", 0, "set " + outbound.BundleVariable, true},
		{strings.Replace(wss, "wss", "ws", 1), "", 0, "use an address with wss://", true},
		{strings.Replace(ws, "ws", "wss", 1), "", 0, "does not speak TLS", true},
		{"ws://" + plainNATS, "", 0, "use an address with nats://", true},
		{"tls://" + plainNATS, "", 0, "does not speak TLS", true},
	} {
		status.Store(c.status)
		t.Run(c.want, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, bundle)
			}
			problem, ended := firstContact(t, c.address)
			expectProblem(t, c.address, problem, c.want)
			if ended != c.ends {
				t.Errorf("%s: it ends the attempts: %v", problem, ended)
			}
		})
	}
}

func TestAServerAtNATSMayAskForTLS(t *testing.T) {
	web := front(t, "", new(atomic.Int64), true) // for its certificate
	address, _ := echoServer(t, &server.Options{TLSConfig: &tls.Config{Certificates: web.TLS.Certificates}, TLSTimeout: hang.Seconds()})
	problem, _ := firstContact(t, "nats://"+address)
	expectProblem(t, "an unknown authority", problem, "set "+outbound.BundleVariable)
	t.Setenv(outbound.BundleVariable, bundleOf(t, web))
	problem, _ = firstContact(t, "nats://"+address)
	expectProblem(t, "the bundle's authority", problem, "")
}

func TestAConnectionThatHasWorkedOutlastsAnyAnswer(t *testing.T) {
	_, websocket := echoServer(t, &server.Options{Authorization: "sesame"})
	var status atomic.Int64
	c := newConn(t, strings.Replace(front(t, websocket, &status, false).URL, "http", "ws", 1))
	c.Unattended = false
	c.Login = "sesame"
	drive(t, c, &pinger{data: []byte("first")})
	c.Close()
	status.Store(http.StatusNotFound)
	p := &pinger{data: []byte("second"), givesUp: always}
	drive(t, c, p)
	expectProblem(t, "a passing change", p.problem.Error(), "404")
	status.Store(0)
	drive(t, c, &pinger{data: p.data})
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte("HTTP/1.1 301 x\r\nLocation: /\x1b\r\n\r\n"))
	f.Fuzz(func(t *testing.T, first []byte) {
		if err := explainAnswer("ws", first); err != nil && strings.ContainsAny(err.Error(), "\x1b\r\n") {
			t.Errorf("the server's bytes reach the terminal: %q", err)
		}
	})
}
