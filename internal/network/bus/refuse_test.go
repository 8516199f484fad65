package bus

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
)

type rawConn struct{ net.Conn }

func dialRaw(t *testing.T, address string) *rawConn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(address, "nats://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	return &rawConn{conn}
}

// secureRaw goes over to TLS and reads once: a refusal of TLS 1.3 comes late.
func secureRaw(c *rawConn, config *tls.Config) error {
	s := tls.Client(c.Conn, config)
	if err := s.Handshake(); err != nil {
		return err
	}
	c.Conn = s
	_, err := s.Read(make([]byte, 1))
	return err
}

// readRaw reads until a text comes, and returns all.
func readRaw(t *testing.T, c *rawConn, until string) string {
	t.Helper()
	var got []byte
	one := make([]byte, 1)
	for !bytes.Contains(got, []byte(until)) {
		if _, err := c.Read(one); err != nil {
			t.Fatalf("%q never came, but %q: %v", until, got, err)
		}
		got = append(got, one...)
	}
	return string(got)
}

// folders makes a site and loads its nodes.
func folders(t *testing.T) (dir string, node func(name string) *certs.Identity) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "site")
	if err := certs.Init(dir, []certs.Node{{Name: "c", Role: certs.Coordinator}, {Name: "w", Role: certs.Worker}, {Name: "op", Role: certs.Operator}, {Name: "n", Role: certs.Broker}}); err != nil {
		t.Fatal(err)
	}
	return dir, func(name string) *certs.Identity {
		id, err := certs.Load(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
}

func pemFile(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	return block.Bytes
}

// TestRefusalsAreClear: each is told in a line of the server's log and to the
// client.
func TestRefusalsAreClear(t *testing.T) {
	dir, node := folders(t)
	log := &syncBuffer{c: make(chan string, 1000)}
	s, err := Start(Options{Run: subjects.Run, Identity: node("c"), Listen: Loopback, Logger: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Shutdown)
	try := func(what, logged string, id *certs.Identity, config *tls.Config, told string) {
		t.Helper()
		key, err := userKey(id)
		if err != nil {
			t.Fatal(err)
		}
		var c *Conn
		if config == nil {
			c, err = s.Credentials(id).Dial("data")
		} else {
			c, err = connect(s.URL(), label(id.Peer)+" data", key, nats.Secure(config), nats.TLSHandshakeFirst())
		}
		if err == nil {
			c.Close()
			t.Fatalf("%s: connected", what)
		}
		if !strings.Contains(err.Error(), told) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: the client is told %v", what, err)
		}
		log.wait(t, logged)
	}
	w := node("w")
	standing := dial(t, s.Credentials(w).Dial, "data")
	if err := standing.Flush(); err != nil {
		t.Fatalf("a good worker is refused: %v", err)
	}

	without := w.ClientTLS([]string{protocol}, "", certs.Coordinator)
	without.Certificates = nil
	try("no credentials", "client didn't provide a certificate", w, without, "tls: certificate required")

	other := newAuthority(t)
	foreign := w.ClientTLS([]string{protocol}, "", certs.Coordinator)
	foreign.Certificates = issue(t, other, "w", certs.Worker).ClientTLS(nil, "").Certificates
	try("another cluster's, seen by the server", "the certificate of worker w is not of this cluster's authority", w, foreign, "tls: bad certificate")
	try("another cluster's, seen by the client", "bad certificate", issue(t, other, "w", certs.Worker), nil, "the certificate of coordinator c is not of this cluster's authority")

	try("a wrong key", "worker w signed with another key than its certificate's", issue(t, other, "w", certs.Worker), w.ClientTLS([]string{protocol}, "", certs.Coordinator), "refused this key; its log says why")
	try("an operator", "operator op may not connect here", node("op"), nil, "refused the certificate of operator op; its log says why")

	expired := w.ClientTLS([]string{protocol}, "", certs.Coordinator)
	expired.Certificates[0].Certificate = [][]byte{expire(t, dir, w)}
	try("an expired certificate", "the certificate of worker w expired at 2020-01-02 00:00:00; issue a new one", w, expired, "tls: bad certificate")

	if _, err := certs.Revoke(dir, "w"); err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile(filepath.Join(dir, "crl.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "c", "crl.pem"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	try("a damaged list", "cannot be trusted: it is damaged", w, nil, "refused the certificate of worker w; its log says why")
	s.inside().guard.recheck()
	if err := standing.Flush(); err != nil {
		t.Errorf("a damaged list cuts a standing connection: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "c", "crl.pem"), list, 0o600); err != nil {
		t.Fatal(err)
	}
	try("a revoked certificate", "the certificate of worker w was revoked", w, nil, "refused the certificate of worker w; its log says why")
	s.inside().guard.recheck() // as it does from time to time
	select {
	case <-standing.Closed():
	case <-time.After(patience):
		t.Error("a connection outlives its certificate's revocation")
	}
}

// expire makes a certificate of w's key that was valid in 2020.
func expire(t *testing.T, dir string, w *certs.Identity) []byte {
	t.Helper()
	root, err := x509.ParseCertificate(pemFile(t, filepath.Join(dir, "authority.crt")))
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.ParsePKCS8PrivateKey(pemFile(t, filepath.Join(dir, "authority.key")))
	if err != nil {
		t.Fatal(err)
	}
	day := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	der, err := x509.CreateCertificate(nil, &x509.Certificate{
		SerialNumber: big.NewInt(9), Subject: pkix.Name{CommonName: "worker w"}, NotBefore: day, NotAfter: day.AddDate(0, 0, 1),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		URIs:        []*url.URL{{Scheme: "dploda", Host: w.Cluster, Path: "/worker/w"}},
	}, root, w.Key, key.(ed25519.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// TestGarbageHarmsNothing throws bytes at both ports, and messages that are too
// long with good credentials.
func TestGarbageHarmsNothing(t *testing.T) {
	authority := newAuthority(t)
	s := replica(t, issue(t, authority, "c", certs.Coordinator), Options{})
	w, v := issue(t, authority, "w", certs.Worker), issue(t, authority, "v", certs.Worker)
	innocent := dial(t, s.Credentials(v).Dial, "data")
	for _, address := range []string{s.URL(), s.RouteAddr()} {
		for _, garbage := range [][]byte{bytes.Repeat([]byte{0}, 5000), bytes.Repeat([]byte{0xff}, 5000), []byte("GET / HTTP/1.1\r\n\r\n"), []byte("PUB dp.run1.all 1073741824\r\n"), append([]byte{22, 3, 1, 0xff, 0xff}, bytes.Repeat([]byte("x"), 1<<16)...)} {
			conn := dialRaw(t, address)
			_, _ = conn.Write(garbage)
			if _, err := io.Copy(io.Discard, conn); err != nil && strings.Contains(err.Error(), "timeout") {
				t.Errorf("%s: the server keeps a connection of %.20q…", address, garbage)
			}
		}
	}
	for _, line := range []string{"PUB " + subjects.Up("w", "s") + " 1073741824\r\n", "PUB " + subjects.Up("w", "s") + " 999999999\r\n", "PUB " + strings.Repeat("x", 1<<20) + "\r\n", strings.Repeat("\x00", 1<<16)} {
		conn := dialRaw(t, s.URL())
		secure := tls.Client(conn.Conn, w.ClientTLS([]string{protocol}, "", certs.Coordinator))
		conn.Conn = secure
		var info struct{ Nonce string }
		text := readRaw(t, conn, "\r\n")
		if err := json.Unmarshal([]byte(strings.TrimPrefix(text, "INFO ")), &info); err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write([]byte(connectLine(t, w, "worker.w data", info.Nonce)))
		readRaw(t, conn, "PONG")
		_, _ = conn.Write([]byte(line))
		b, err := io.ReadAll(conn)
		if err != nil && strings.Contains(err.Error(), "timeout") {
			t.Errorf("the server keeps a connection of %.40q…", line)
		}
		// NATS reads sizes of up to nine digits.
		if strings.HasSuffix(line, " 999999999\r\n") && !strings.Contains(string(b), "Maximum Payload Violation") {
			t.Errorf("a message of a billion bytes is refused with %q, %v", b, err)
		}
	}
	if err := innocent.Flush(); err != nil {
		t.Errorf("the server was harmed: %v", err)
	}
}

// TestSlowHandshakesAreWaitedFor as long as clients wait for their end, by a server of
// dploda's and by one of a site's own: 2 s, which is what NATS gives them, are too few for a
// machine that is overloaded.
func TestSlowHandshakesAreWaitedFor(t *testing.T) {
	t.Parallel()
	dir, node := folders(t)
	own, err := Start(Options{Run: "run1", Identity: node("c"), Listen: Loopback})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(own.Shutdown)
	var both sync.WaitGroup
	defer both.Wait()
	for _, address := range []string{own.URL(), external(t, dir)[0]} {
		both.Go(func() {
			conn, err := net.Dial("tcp", address[strings.LastIndexByte(address, '/')+1:])
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			time.Sleep(5 * time.Second / 2)
			if err := tls.Client(conn, node("w").ClientTLS([]string{protocol}, "", certs.Coordinator, certs.Broker)).Handshake(); err != nil {
				t.Errorf("%s: %v", address, err)
			}
		})
	}
}

// TestRevokedWhileTheServerStops is for the race detector: a worker asks every second, whatever
// happens to its connection.
func TestRevokedWhileTheServerStops(t *testing.T) {
	s := start(t, Options{Listen: Loopback})
	c := dial(t, worker(t, s, "w").Dial, "data")
	answer := make(chan error)
	go func() {
		for {
			select {
			case <-c.Closed():
				answer <- c.Revoked()
				return
			default:
				_ = c.Revoked()
			}
		}
	}()
	s.Shutdown()
	if err := <-answer; err != nil {
		t.Errorf("a server that stopped counts as revoked: %v", err)
	}
}
