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
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/proxy"
)

// dialer is a nats.CustomDialer whose connections close with its context.
type dialer struct {
	ctx context.Context
	err error // of the last Dial, which NATS may replace by "no servers available"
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
		err = fmt.Errorf("the proxy %s: %w", via.Host, withoutAddresses(err))
	}
	if err == nil {
		context.AfterFunc(d.ctx, func() { conn.Close() })
	}
	return conn, err
}

// withoutAddresses leaves out the local port, which would make each attempt a new problem.
func withoutAddresses(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// proxyFor follows HTTPS_PROXY, else HTTP_PROXY, else ALL_PROXY, and NO_PROXY. Loopback has none.
func proxyFor(address string) (*url.URL, error) {
	c := httpproxy.FromEnvironment()
	const all = "ALL_PROXY"
	text := cmp.Or(c.HTTPSProxy, c.HTTPProxy, os.Getenv(strings.ToLower(all)), os.Getenv(all))
	// Only asked whether a proxy applies: it would pass over a URL that it cannot read, or guess at it.
	c.HTTPSProxy = "any"
	if applies, err := c.ProxyFunc()(&url.URL{Scheme: "https", Host: address}); applies == nil || text == "" {
		return nil, err
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	via, err := url.Parse(text)
	if err != nil || strings.Contains(via.Path+via.RawQuery+via.Fragment, "@") { // err and via may show the password
		return nil, errors.New("the proxy's URL cannot be read: in its password, write a sign such as / or # as %2F or %23")
	}
	return via, nil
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
		return nil, errors.New("it wants a user and a password, or other ones: put them into HTTPS_PROXY, before its host")
	case answer.StatusCode/100 == 5:
		return nil, fmt.Errorf("it does not reach the relay, and gives status %d", answer.StatusCode)
	case answer.StatusCode/100 != 2:
		return nil, fmt.Errorf("it refuses the tunnel with status %d; many allow only port 443", answer.StatusCode)
	}
	// A NATS server speaks first, so its greeting may have come with the answer.
	return tunnel{conn, io.MultiReader(io.LimitReader(r, int64(r.Buffered())), conn)}, nil
}

type tunnel struct {
	net.Conn
	r io.Reader
}

func (t tunnel) Read(b []byte) (int, error) { return t.r.Read(b) }
