package hub

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/outbound"
)

func TestAStaleTokenDoesNotBlockAPublicModel(t *testing.T) {
	h, c := pipelineHub(t)
	strict := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		h.Config.Handler.ServeHTTP(w, r)
	}))
	defer strict.Close()
	c.Endpoint, c.Token = strict.URL, "secret"
	_, err := fetch(t, c, "")
	must(t, err)
}

func TestACABundleIsTrusted(t *testing.T) {
	h, c := pipelineHub(t)
	inspected := httptest.NewTLSServer(h.Config.Handler)
	defer inspected.Close()
	c.Endpoint, c.Retries = inspected.URL, 1
	c.Retrying = func(cause error, _ time.Duration) { t.Errorf("retried after %v", cause) }
	t.Setenv("CURL_CA_BUNDLE", "")
	t.Setenv("SSL_CERT_FILE", "")
	file := filepath.Join(t.TempDir(), "site.pem")
	must(t, write(file, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: inspected.Certificate().Raw}))))
	for bundle, want := range map[string]string{"": "set REQUESTS_CA_BUNDLE", file + ".gone": "cannot be read as PEM", file: "", filepath.Dir(file): ""} {
		t.Setenv(outbound.BundleVariable, bundle)
		c.Cache = t.TempDir()
		if _, err := fetch(t, c, ""); want == "" {
			must(t, err)
		} else {
			refused(t, err, want)
		}
	}
}
