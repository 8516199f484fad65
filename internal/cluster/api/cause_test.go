package api

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// cause tells a refused certificate from a server that speaks no TLS.
func TestTheCauseOfAFailedHandshake(t *testing.T) {
	strict := httptest.NewUnstartedServer(http.NotFoundHandler())
	strict.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12} // refuses within the handshake
	strict.Config.ErrorLog = log.New(io.Discard, "", 0)
	strict.StartTLS()
	defer strict.Close()

	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	go func() {
		if conn, err := other.Accept(); err == nil {
			defer conn.Close()
			_, _ = io.WriteString(conn, "SSH-2.0-OpenSSH\r\n")
			_, _ = io.Copy(io.Discard, conn)
		}
	}()

	for url, want := range map[string]string{strict.URL: "refuses this identity", "https://" + other.Addr().String(): "not a coordinator"} {
		if _, err := strict.Client().Get(url); err == nil || !strings.Contains(cause(err).Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
