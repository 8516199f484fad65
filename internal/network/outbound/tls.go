package outbound

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

const (
	// BundleVariable is a PEM file, or a folder of them, with certificate authorities that downloads and the connection
	// to a relay trust besides the system's.
	BundleVariable = "REQUESTS_CA_BUNDLE"
	// curlBundleVariable is read in the place of REQUESTS_CA_BUNDLE, if that is not set.
	curlBundleVariable = "CURL_CA_BUNDLE"
	// opensslBundleVariable is read in the place of REQUESTS_CA_BUNDLE and CURL_CA_BUNDLE, if neither is set.
	opensslBundleVariable = "SSL_CERT_FILE"
)

const maxBundle = 16 << 20 // bytes

func bundle() string {
	path := cmp.Or(os.Getenv(BundleVariable), os.Getenv(curlBundleVariable), os.Getenv(opensslBundleVariable))
	return disk.Find(path, "")
}

// TLS returns a client's settings, which trust the system's certificate authorities and the bundle's.
func TLS() *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if addBundle(roots, bundle()) {
		config.RootCAs = roots
	}
	return config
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

// CertificateError explains why a host's certificate was rejected, which no retry mends. It is nil for other errors.
func CertificateError(host string, err error) error {
	rejected, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return nil
	}
	remedy := "if a proxy inspects TLS or your own authority has signed it, set " + BundleVariable +
		" to the PEM file of that authority"
	_, misnamed := errors.AsType[x509.HostnameError](err)
	switch path := bundle(); {
	case misnamed:
		remedy = "use a name that the certificate has"
	case addBundle(x509.NewCertPool(), path):
		remedy = "the CA bundle " + path + " does not vouch for it either; see " + BundleVariable
	case path != "":
		remedy = "the CA bundle " + path + " cannot be read as PEM certificates; see " + BundleVariable
	}
	return fmt.Errorf("the certificate of %s is not trusted (%w; %s)", host, rejected.Err, remedy)
}
