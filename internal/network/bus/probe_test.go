package bus

import (
	"crypto/tls"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
)

// TestWrongConfigurationsAreFound: a NATS server that is configured in any of these
// ways is refused with one sentence before anything is entrusted to it.
func TestWrongConfigurationsAreFound(t *testing.T) {
	dir, node := folders(t)
	wide := func(which string) func(string) string {
		allow := regexp.MustCompile(which + `: \{ allow: \[[^]]*\] \}`)
		return func(s string) string { return allow.ReplaceAllString(s, which+`: { allow: [">"] }`) }
	}
	for name, c := range map[string]struct {
		change         func(string) string
		boss, employee string // what they are told; "" for nothing
	}{
		"as printed": {func(s string) string { return s }, "", ""},
		"small messages": {func(s string) string {
			return regexp.MustCompile(`max_payload: \d+`).ReplaceAllString(s, "max_payload: 1048576")
		}, "takes messages of 1048576 bytes", ""},
		"no users": {func(s string) string { return s[:strings.Index(s, "accounts {")] }, "has no users with keys", "nkeys not supported by the server"},
		"a user for who shows no key": {func(s string) string {
			return s + "no_auth_user: " + regexp.MustCompile(`nkey: (\S+), permissions`).FindStringSubmatch(s)[1] + "\n"
		}, "lets in who shows no key", ""},
		"workers may say all":  {wide("publish"), "", "lets worker w speak for other workers"},
		"workers may hear all": {wide("subscribe"), "", "lets worker w hear what is meant for other workers"},
		"coordinators may say less": {func(s string) string {
			return regexp.MustCompile(`(\{ nkey: \S+) \} # coordinator`).ReplaceAllString(s, `$1, permissions: { publish: { allow: ["x"] } } } # coordinator`)
		}, "does not let coordinator c do what coordinators must", ""},
		"coordinators may hear less": {func(s string) string {
			return regexp.MustCompile(`(\{ nkey: \S+) \} # coordinator`).ReplaceAllString(s, `$1, permissions: { subscribe: { allow: ["x"] } } } # coordinator`)
		}, "does not let coordinator c do what coordinators must", ""},
		"no coordinator": {func(s string) string {
			return regexp.MustCompile(`.*# coordinator c\n`).ReplaceAllString(s, "")
		}, "refused this key; its log says why", ""},
	} {
		t.Run(name, func(t *testing.T) {
			urls := externalWith(t, dir, nil, c.change)
			e, err := NewExternal("run1", urls, node("c"))
			if err != nil {
				t.Fatal(err)
			}
			check := func(who string, err error, want string) {
				t.Helper()
				switch {
				case want == "" && err != nil:
					t.Errorf("%s: %v", who, err)
				case want != "" && (err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n")):
					t.Errorf("%s: got %v, want %q", who, err, want)
				}
			}
			check("the coordinator", e.Probe(), c.boss)
			check("the worker", Credentials{URLs: urls, Run: "run1", Identity: node("w")}.Probe(), c.employee)
		})
	}
}

// TestAnEmbeddedServerIsNotProbed: it would shut the worker out.
func TestAnEmbeddedServerIsNotProbed(t *testing.T) {
	s := start(t, Options{Listen: Loopback, Alarm: func(worker, what string) { t.Errorf("%s: %s", worker, what) }})
	c := worker(t, s, "w")
	if err := c.Probe(); err != nil {
		t.Error(err)
	}
	if err := dial(t, c.Dial, "data").Flush(); err != nil {
		t.Error(err)
	}
}

// natsLog is an external server's log.
type natsLog struct{ to io.Writer }

func (l natsLog) line(format string, v []any) { fmt.Fprintf(l.to, format+"\n", v...) }

func (l natsLog) Noticef(string, ...any)         {}
func (l natsLog) Tracef(string, ...any)          {}
func (l natsLog) Warnf(format string, v ...any)  { l.line(format, v) }
func (l natsLog) Fatalf(format string, v ...any) { l.line(format, v) }
func (l natsLog) Errorf(format string, v ...any) { l.line(format, v) }
func (l natsLog) Debugf(format string, v ...any) { l.line(format, v) }

// TestAnExternalServersRefusalsAreClear is TestRefusalsAreClear, with the words
// that NATS has for it in its log.
func TestAnExternalServersRefusalsAreClear(t *testing.T) {
	dir, node := folders(t)
	log := &syncBuffer{c: make(chan string, 1000)}
	urls := externalWith(t, dir, natsLog{log}, func(s string) string { return s })
	w, other := node("w"), newAuthority(t)
	without, foreign, expired := w.ClientTLS([]string{protocol}, "", certs.Coordinator, certs.Broker), w.ClientTLS([]string{protocol}, "", certs.Coordinator, certs.Broker), w.ClientTLS([]string{protocol}, "", certs.Coordinator, certs.Broker)
	without.Certificates = nil
	stranger := issue(t, other, "w", certs.Worker).ClientTLS(nil, "").Certificates[0]
	foreign.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &stranger, nil }
	expired.Certificates[0].Certificate = [][]byte{expire(t, dir, w)}
	for _, c := range []struct {
		what    string
		id      *certs.Identity
		options []nats.Option
		told    string
		logged  string
	}{
		{"no credentials", w, []nats.Option{nats.Secure(without), nats.TLSHandshakeFirst()}, "tls: certificate required", "client didn't provide a certificate"},
		{"another cluster's", w, []nats.Option{nats.Secure(foreign), nats.TLSHandshakeFirst()}, "unknown certificate authority", "certificate signed by unknown authority"},
		{"an expired certificate", w, []nats.Option{nats.Secure(expired), nats.TLSHandshakeFirst()}, "tls: expired certificate", "certificate has expired"},
		{"a wrong key", issue(t, other, "w", certs.Worker), Credentials{Identity: w}.secure(), "refused this key; its log says why", "authentication error"},
		{"an operator", node("op"), Credentials{Identity: node("op")}.secure(), "refused this key; its log says why", "authentication error"},
	} {
		key, err := userKey(c.id)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := connect(urls[0], label(c.id.Peer)+" data", key, c.options...)
		if err == nil {
			conn.Close()
			t.Fatalf("%s: connected", c.what)
		}
		if !strings.Contains(err.Error(), c.told) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: the client is told %v", c.what, err)
		}
		log.wait(t, c.logged)
	}
}
