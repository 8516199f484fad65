// Package webproxy is a hospital's proxy for the tests of several packages: it tunnels by HTTP CONNECT, for one login.
package webproxy

import (
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"sync"
)

// New returns one that wants USER:PASSWORD, and knows only the addresses that routes maps to real ones.
func New(login string, routes map[string]string, dial func(network, address string) (net.Conn, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte(login)) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if r.Method != http.MethodConnect || routes[r.Host] == "" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		far, err := dial("tcp", routes[r.Host])
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		if near, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n") // Join notices a failure
			Join(near, far)
		}
		far.Close()
	})
}

// Join copies both ways until one side ends, and closes both.
func Join(a, b net.Conn) {
	var both sync.WaitGroup
	both.Go(func() { _, _ = io.Copy(a, b); a.Close() })
	both.Go(func() { _, _ = io.Copy(b, a); b.Close() })
	both.Wait()
}
