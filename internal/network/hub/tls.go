package hub

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/storage/disk"
)

const maxBundle = 16 << 20 // bytes

// newTransport honours the proxy variables, and trusts the system's certificate authorities and the bundle's.
func (c *Client) newTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = proxy
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if addBundle(roots, c.CABundle) {
		t.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	return t
}

// addBundle reports whether a PEM file, or a folder of them, held a certificate. A bundle without one
// matters only once the system's authorities have failed.
func addBundle(roots *x509.CertPool, bundle string) (added bool) {
	files := []string{bundle}
	entries, _ := os.ReadDir(bundle)
	for _, e := range entries {
		files = append(files, filepath.Join(bundle, e.Name()))
	}
	for _, file := range files {
		content, _ := disk.ReadRegular(file, maxBundle)
		added = roots.AppendCertsFromPEM(content) || added
	}
	return added
}

// certificateError explains a certificate that was rejected, which no retry mends. It is nil for other errors.
func (c *Client) certificateError(err error) error {
	rejected, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return nil
	}
	remedy := "behind a proxy that inspects TLS, set " + bundleVariable + " to the PEM file of its authority"
	if addBundle(x509.NewCertPool(), c.CABundle) {
		remedy = "the CA bundle " + c.CABundle + " does not vouch for it either; see " + bundleVariable
	} else if c.CABundle != "" {
		remedy = "the CA bundle " + c.CABundle + " cannot be read as PEM certificates; see " + bundleVariable
	}
	return unreachable{error: fmt.Errorf("the certificate of %s is not trusted (%w; %s)", c.host(), rejected.Err, remedy)}
}
