package transport

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/outbound"
)

// A permanent error is one that no further attempt with the same settings mends.
type permanent struct{ error }

func (p permanent) Unwrap() error { return p.error }

// maxAnswer bounds what is kept of a server's first bytes.
const maxAnswer = 8 << 10

// A recorder keeps the first bytes that it reads, since NATS does not say why a websocket was refused.
type recorder struct {
	net.Conn
	first []byte
}

func (r *recorder) Read(b []byte) (int, error) {
	n, err := r.Conn.Read(b)
	r.first = append(r.first, b[:min(n, maxAnswer-len(r.first))]...)
	return n, err
}

// explainAnswer names the cause of a failed websocket handshake by the server's first bytes. It is nil if they tell none.
func explainAnswer(scheme string, first []byte) error {
	const tlsAlert = "\x15\x03"
	switch {
	case bytes.HasPrefix(first, []byte(tlsAlert)):
		return permanent{errors.New("it speaks TLS: use an address with wss://")}
	case bytes.HasPrefix(first, []byte("INFO ")):
		return permanent{errors.New("it is a NATS server without websockets: use an address with nats:// or tls://")}
	}
	answer, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(first)), nil)
	if err != nil || answer.StatusCode == http.StatusSwitchingProtocols {
		return nil
	}
	code := answer.StatusCode
	status := strings.TrimSpace(fmt.Sprintf("it answers %d %s", code, http.StatusText(code)))
	switch {
	case code/100 == 5, code == http.StatusRequestTimeout, code == http.StatusTooManyRequests:
		return errors.New(status + ": the relay behind this address is down or busy")
	case code/100 == 3:
		return permanent{fmt.Errorf("%s%s: use the relay's own address", status, redirection(answer))}
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return permanent{errors.New(status + ": a web server or a firewall before the relay wants a login of its own, or " +
			"blocks this site; have it let websockets through, since the relay checks its login itself")}
	case code == http.StatusBadRequest && scheme == "ws":
		return permanent{errors.New(status + ": if the port has TLS, use an address with wss://; a reverse proxy must " +
			"pass on the headers Upgrade and Connection")}
	}
	return permanent{errors.New(status + ", and opens no websocket: check the port and the path; a reverse proxy must " +
		"pass on the headers Upgrade and Connection")}
}

// redirection describes where an answer leads, as a relay's address and without a query, which may hold a secret.
func redirection(answer *http.Response) string {
	to, err := answer.Location()
	if err != nil {
		return ""
	}
	shown := url.URL{Scheme: strings.Replace(to.Scheme, "http", "ws", 1), Host: to.Host, Path: to.Path}
	return fmt.Sprintf(", and leads to %q", shown.String())
}

// explain names the cause and the remedy of an error of NATS, of TLS or of the network.
func explain(host string, err error) error {
	if rejected := outbound.CertificateError(host, err); rejected != nil {
		return permanent{rejected}
	}
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case plain, errors.Is(err, nats.ErrSecureConnWanted):
		return permanent{errors.New("it does not speak TLS: use an address with ws://, or nats:// for a NATS server")}
	case errors.Is(err, outbound.ErrProxyURL):
		return permanent{err}
	case errors.Is(err, nats.ErrAuthorization):
		return permanent{fmt.Errorf("it refuses the login: set %s to the one before the @ in the address that "+
			"'dploda relay' prints, or %s for your own NATS server", LoginVariable, CredentialsVariable)}
	}
	return withoutAddresses(err)
}
