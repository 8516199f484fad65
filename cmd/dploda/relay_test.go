package main

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/outbound"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// relayProcess starts `dploda relay`, and returns the address that it prints.
func relayProcess(t *testing.T, args ...string) (*process, string) {
	t.Helper()
	p, address := start(t, append([]string{"relay"}, args...)...), regexp.MustCompile(`(\w+://\S+)\n`)
	if !p.until(func() bool { return address.MatchString(p.stderr.String()) }) {
		t.Fatal(p.stderr.String())
	}
	return p, address.FindStringSubmatch(p.stderr.String())[1]
}

// metered counts what a site sends and receives.
type metered struct {
	transport.Conn
	bytes *atomic.Int64
}

func (m *metered) Drive(ctx context.Context, subject string, machine sites.Machine) error {
	return m.Conn.Drive(ctx, subject, meter{machine, m.bytes})
}

type meter struct {
	sites.Machine
	bytes *atomic.Int64
}

func (m meter) count(list ...sites.Message) []sites.Message {
	for _, message := range list {
		m.bytes.Add(int64(len(message.Subject) + len(message.Data)))
	}
	return list
}

func (m meter) Tick(problem error) []sites.Message { return m.count(m.Machine.Tick(problem)...) }
func (m meter) Receive(in sites.Message) []sites.Message {
	return m.count(m.Machine.Receive(m.count(in)[0])...)
}

// addAtRelay has k simulated sites add vectors up, and returns the bytes of a site's messages in both directions.
func addAtRelay(t *testing.T, address string, k, dim, rounds int) int64 {
	t.Helper()
	roster, secret := sites.Roster{Run: [16]byte{byte(k)}}, func(site int) [32]byte { return [32]byte{1, byte(site)} }
	for i := range k {
		roster.Names, roster.Keys = append(roster.Names, strconv.Itoa(i)), append(roster.Keys, sites.PublicKeyOf(secret(i)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // a hang
	defer cancel()
	var all sync.WaitGroup
	var bytes atomic.Int64
	for i := range k {
		member, err := sites.NewMember(roster, secret(i), sites.WrapGroupKey(secret(i), [32]byte{7}))
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			conn := &metered{Conn: transport.Conn{Address: address}, bytes: &bytes}
			defer conn.Close()
			link, why := &sites.Link{Member: member, Transport: conn}, ""
			sent := func(at sites.Position) (sites.Round, []int32) {
				r := sites.Round{Position: at}
				return r, member.Mask(r, slices.Repeat([]int32{int32(i) + int32(at.Step)}, dim*min(1, int(at.Step))))
			}
			for step := range rounds + 1 { // a barrier first, as in a run
				r, masked := sent(sites.Position{Step: uint32(step)})
				total, err := link.Add(ctx, sites.Request{Round: r, Dim: len(masked) - sites.MACWords, Masked: masked,
					Earlier: func(sites.Position) ([32]byte, []int32) { return [32]byte{}, nil },
					Waiting: func(text string) { why = text }})
				if !slices.Equal(total, slices.Repeat([]int32{int32(k*(k-1)/2 + k*step)}, dim*min(1, step))) || err != nil {
					t.Errorf("site %d has not the total of step %d: %v, %s", i, step, err, why)
					cancel()
					return
				}
			}
		})
	}
	all.Wait()
	return bytes.Load() / int64(k)
}

func TestARelayWithACertificateAndALogin(t *testing.T) {
	lender := httptest.NewTLSServer(nil) // of a certificate for 127.0.0.1
	lender.Close()
	pair, folder := lender.TLS.Certificates[0], t.TempDir()
	key, _ := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	certificate, keyFile := filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem")
	for path, block := range map[string]*pem.Block{certificate: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, keyFile: {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(transport.LoginVariable, "sesame")
	p, address := relayProcess(t, "--listen", "127.0.0.1:0", "--tls-cert", certificate, "--tls-key", keyFile)
	trust, login := nats.RootCAs(certificate), nats.Token("sesame")
	t.Setenv(outbound.BundleVariable, certificate)
	addAtRelay(t, address, 3, 10000, 2)
	for name, try := range map[string]func() (*nats.Conn, error){
		"without the login":       func() (*nats.Conn, error) { return nats.Connect(address, trust) },
		"without the certificate": func() (*nats.Conn, error) { return nats.Connect(address, login) },
		"without TLS":             func() (*nats.Conn, error) { return nats.Connect(strings.Replace(address, "wss:", "ws:", 1), login) },
	} {
		if c, err := try(); err == nil {
			t.Errorf("a site connects %s", name)
			c.Close()
		}
	}
	if code := p.strike(syscall.SIGTERM); code != 0 || strings.Contains(p.stderr.String(), "sesame") {
		t.Errorf("exit code %d\n%s", code, p.stderr.String())
	}
	if code, _, stderr := run(t, "relay", "--listen", "127.0.0.1:0", "--tls-cert", certificate); code != exitUsage {
		t.Errorf("without a key: exit code %d\n%s", code, stderr)
	}
}

func TestARelayOnTheUsersOwnNATS(t *testing.T) {
	port, _ := strconv.Atoi(freePort(t))
	t.Setenv(transport.LoginVariable, "ali:sesame")
	p, address := relayProcess(t, "--nats", "nats://127.0.0.1:"+strconv.Itoa(port))
	if !p.until(func() bool { return strings.Contains(p.stderr.String(), "waiting for "+address) }) {
		t.Fatal(p.stderr.String())
	}
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: port, Username: "ali", Password: "sesame", NoSigs: true, NoLog: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown()
	s.Start()
	addAtRelay(t, address, 3, 10000, 2)
	if !p.until(func() bool { return strings.Contains(p.stderr.String(), "the relay is connected") }) || strings.Contains(p.stderr.String(), "sesame") {
		t.Error(p.stderr.String())
	}
}

// The vectors are as long as the default run's longest on colour images.
func TestThirtySitesCostASiteNoMoreThanThree(t *testing.T) {
	dim, rounds := 30_000, 3
	if testtier.Full(t) {
		dim, rounds = 100_000, 20
	}
	p, address := relayProcess(t, "--listen", "127.0.0.1:0")
	few, many := addAtRelay(t, address, 3, dim, rounds), addAtRelay(t, address, 30, dim, rounds)
	t.Logf("%d rounds of %d words: a site's messages have %d bytes among 3 sites, and %d among 30", rounds, dim, few, many)
	if vectors := int64(2 * 4 * dim * rounds); few < vectors || many > vectors+vectors/20 {
		t.Errorf("the vectors and totals alone have %d bytes", vectors)
	}
	if runtime.GOOS == "linux" {
		peak, err := strconv.Atoi(strings.TrimSuffix(highWater(p.cmd.Process.Pid), " kB"))
		if t.Logf("the relay's peak is %d MB", peak*1024/1e6); err != nil || peak*1024 > 500e6 {
			t.Errorf("the relay has needed %d kB: %v", peak, err)
		}
	}
}
