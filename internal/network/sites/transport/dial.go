package transport

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/net/proxy"

	"github.com/dploda/dploda/internal/network/outbound"
)

// dialer is a nats.CustomDialer whose connections close with its context.
type dialer struct {
	ctx       context.Context
	scheme    string    // of the relay's address
	err       error     // of the last Dial, which NATS may replace by "no servers available"
	websocket *recorder // nil for the schemes nats and tls
}

// install makes NATS use the dialer, as a nats.Option. NATS secures its own protocol, and the dialer a websocket.
func (d *dialer) install(o *nats.Options) error {
	o.CustomDialer = d
	if d.scheme == "tls" {
		o.TLSConfig = outbound.TLS()
	}
	return nil
}

// newDialer also returns the URL for NATS. To NATS, wss is ws: the dialer adds TLS, so that it can read the answer to
// the websocket's request.
func newDialer(ctx context.Context, address string) (_ *dialer, forNATS string) {
	d := &dialer{ctx: ctx}
	u, err := url.Parse(address)
	if err != nil { // NATS says why
		return d, address
	}
	d.scheme = u.Scheme
	if u.Scheme == "wss" {
		u.Scheme = "ws"
		u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
	}
	return d, u.String()
}

// connect opens a connection of NATS. A server at nats:// may ask for TLS, but NATS takes certificate authorities
// only together with a demand for TLS, so those of the bundle come with a second attempt.
func (d *dialer) connect(address string, options []nats.Option) (*nats.Conn, error) {
	options = append(options, d.install)
	conn, err := nats.Connect(address, options...)
	if d.scheme == "nats" && errors.Is(err, nats.ErrTLS) {
		return nats.Connect(address, append(options, nats.Secure(outbound.TLS()))...)
	}
	return conn, err
}

func (d *dialer) Dial(network, address string) (_ net.Conn, err error) {
	defer func() { d.err = err }()
	via, err := proxyFor(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(d.ctx, dialTimeout)
	defer cancel()
	conn, err := dial(ctx, via, network, address)
	if err != nil && via != nil {
		return nil, fmt.Errorf("the proxy %s: %w", via.Host, withoutAddresses(err))
	}
	if err != nil {
		return nil, err
	}
	context.AfterFunc(d.ctx, func() { conn.Close() })
	switch d.scheme {
	case "ws":
		d.websocket = &recorder{Conn: conn}
	case "wss":
		config := outbound.TLS()
		config.ServerName, _, _ = net.SplitHostPort(address)
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		d.websocket = &recorder{Conn: secured}
	default:
		return conn, nil
	}
	return d.websocket, nil
}

// explain returns the cause of a failure to connect.
func (d *dialer) explain(err error) error {
	switch {
	case d.err != nil:
		return d.err
	case d.websocket != nil:
		return cmp.Or(explainAnswer(d.scheme, d.websocket.first), err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errors.New("it sends no greeting of NATS: if it is 'dploda relay', use an address with ws:// or wss://")
	}
	return err
}

// withoutAddresses leaves out the local port, which would make each attempt a new problem.
func withoutAddresses(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// proxyFor returns the proxy for https, or else that for http: a tunnel carries either.
func proxyFor(address string) (*url.URL, error) {
	via, err := outbound.Proxy(&url.URL{Scheme: "https", Host: address})
	if via != nil || err != nil {
		return via, err
	}
	return outbound.Proxy(&url.URL{Scheme: "http", Host: address})
}

func dial(ctx context.Context, via *url.URL, network, address string) (net.Conn, error) {
	var direct net.Dialer
	if via == nil {
		return direct.DialContext(ctx, network, address)
	}
	var conn net.Conn
	var err error
	switch via.Scheme {
	case "http":
		conn, err = direct.DialContext(ctx, network, net.JoinHostPort(via.Hostname(), cmp.Or(via.Port(), "80")))
	case "https":
		conn, err = new(tls.Dialer).DialContext(ctx, network, net.JoinHostPort(via.Hostname(), cmp.Or(via.Port(), "443")))
	default:
		socks, err := proxy.FromURL(via, &direct)
		if err != nil {
			return nil, err
		}
		return socks.(proxy.ContextDialer).DialContext(ctx, network, address)
	}
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })()
	tunnel, err := connectThrough(conn, via.User, address)
	if err != nil {
		conn.Close()
	}
	return tunnel, err
}

// maxProxyAnswer bounds a proxy's header.
const maxProxyAnswer = 64 << 10

// connectThrough opens a tunnel by HTTP CONNECT (RFC 9110, 9.3.6), with Basic authentication (RFC 7617).
func connectThrough(conn net.Conn, user *url.Userinfo, address string) (net.Conn, error) {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return nil, err
	}
	r := bufio.NewReader(io.LimitReader(conn, maxProxyAnswer))
	answer, err := http.ReadResponse(r, request)
	switch {
	case err != nil:
		return nil, errors.New("it gives no answer in HTTP")
	case answer.StatusCode == http.StatusProxyAuthRequired:
		return nil, permanent{errors.New("it wants a user and a password, or other ones: put them into HTTPS_PROXY, " +
			"before its host")}
	case answer.StatusCode/100 == 5:
		return nil, fmt.Errorf("it does not reach the relay, and gives status %d", answer.StatusCode)
	case answer.StatusCode/100 != 2:
		return nil, permanent{fmt.Errorf("it refuses the tunnel with status %d; many allow only port 443", answer.StatusCode)}
	}
	// A NATS server speaks first, so its greeting may have come with the answer.
	return tunnel{conn, io.MultiReader(io.LimitReader(r, int64(r.Buffered())), conn)}, nil
}

type tunnel struct {
	net.Conn
	r io.Reader
}

func (t tunnel) Read(b []byte) (int, error) { return t.r.Read(b) }
