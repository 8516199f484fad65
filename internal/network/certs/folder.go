package certs

import (
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// Names of files in a node's folder, the enroller's in a coordinator's; the authority's
// folder has the first two of its own, the list, and a folder for each node.
const (
	authorityCert = "authority.crt"
	authorityKey  = "authority.key"
	enrollerCert  = "enroller.crt"
	enrollerKey   = "enroller.key"
	nodeCert      = "node.crt"
	nodeKey       = "node.key"
	crlFile       = "crl.pem"
)

// Load reads a node's folder. The list of revoked certificates in it is read
// again whenever it changes. Every error is one sentence that names the file.
func Load(dir string) (*Identity, error) {
	root, err := readRoot(dir)
	if err != nil {
		return nil, err
	}
	chain, err := readCerts(filepath.Join(dir, nodeCert))
	if err != nil {
		return nil, err
	}
	key, err := readKey(filepath.Join(dir, nodeKey))
	if err != nil {
		return nil, err
	}
	revoked := &list{path: filepath.Join(dir, crlFile), root: root}
	if _, err := revoked.read(); err != nil {
		return nil, err
	}
	id, err := newIdentity(chain, root, key, revoked.read)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return id, nil
}

// LoadEnroller reads the enroller from a coordinator's folder.
func LoadEnroller(dir string) (*Authority, error) {
	root, err := readRoot(dir)
	if err != nil {
		return nil, err
	}
	cert, err := readEnroller(dir, root)
	if err != nil {
		return nil, err
	}
	a, err := withKey(cert, root, filepath.Join(dir, enrollerKey))
	if err != nil {
		return nil, err
	}
	a.chain, a.folder = [][]byte{cert.Raw}, dir
	return a, nil
}

// IssueWorker makes an identity in memory for a worker in the process of the coordinator whose
// folder this is. It shares the folder's revocation list, and is revoked with the coordinator.
func IssueWorker(dir, name string) (*Identity, error) {
	enroller, err := LoadEnroller(dir)
	if err != nil {
		return nil, err
	}
	id, err := enroller.Issue(name, Worker)
	if err != nil {
		return nil, err
	}
	id.revoked = (&list{path: filepath.Join(dir, crlFile), root: id.root}).read
	return id, nil
}

func readEnroller(dir string, root *x509.Certificate) (*x509.Certificate, error) {
	path := filepath.Join(dir, enrollerCert)
	certs, err := readCerts(path)
	if err != nil {
		return nil, err
	}
	if !certs[0].IsCA || certs[0].CheckSignatureFrom(root) != nil {
		return nil, fmt.Errorf("%s is not an enroller of this cluster's authority", path)
	}
	return certs[0], nil
}

// loadAuthority reads the root from the authority's folder.
func loadAuthority(dir string) (*Authority, error) {
	root, err := readRoot(dir)
	if err != nil {
		return nil, err
	}
	return withKey(root, root, filepath.Join(dir, authorityKey))
}

func withKey(cert, root *x509.Certificate, path string) (*Authority, error) {
	key, err := readKey(path)
	if err != nil {
		return nil, err
	}
	if !key.Public().(ed25519.PublicKey).Equal(cert.PublicKey) {
		return nil, fmt.Errorf("%s is the key of another certificate", path)
	}
	cluster, _ := strings.CutPrefix(root.Subject.CommonName, rootName(""))
	return &Authority{Cluster: cluster, cert: cert, key: key, root: root}, nil
}

func readRoot(dir string) (*x509.Certificate, error) {
	path := filepath.Join(dir, authorityCert)
	certs, err := readCerts(path)
	if err != nil {
		return nil, err
	}
	if len(certs) != 1 || !certs[0].IsCA || !strings.HasPrefix(certs[0].Subject.CommonName, rootName("")) {
		return nil, fmt.Errorf("%s is not the certificate of a cluster's authority", path)
	}
	return certs[0], nil
}

func readCerts(path string) ([]*x509.Certificate, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	certs, _, err := decodeCerts(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return certs, nil
}

// readKey refuses keys that others can read.
func readKey(path string) (ed25519.PrivateKey, error) {
	if runtime.GOOS == "windows" { // where a mode says nothing
		return nil, errors.New("cluster commands need Linux or macOS: on Windows, run them in WSL 2")
	}
	info, err := os.Stat(path)
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("the key %s can be read by others (mode %04o); run 'chmod 600 %s', and issue a new one if somebody may have", path, info.Mode().Perm(), path)
	}
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	key, err := decodeKey(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

const maxFile = 1 << 20

func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%s is missing; is this a folder that 'dploda certs' made?", path)
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || info.Size() > maxFile:
		return nil, fmt.Errorf("%s is not a file of PEM blocks", path)
	}
	return os.ReadFile(path)
}

// Save writes the identity into a new folder, in the form that Load reads. crl
// is the list of revoked certificates.
func (id *Identity) Save(dir string, crl []byte) error {
	key, err := encodeKey(id.key)
	if err != nil {
		return err
	}
	if err := newFolder(dir); err != nil {
		return err
	}
	return errors.Join(
		writeNew(filepath.Join(dir, nodeCert), encodeCerts(id.Chain), 0o644),
		writeNew(filepath.Join(dir, nodeKey), key, 0o600),
		writeNew(filepath.Join(dir, authorityCert), encodeCerts([][]byte{id.root.Raw}), 0o644),
		writeNew(filepath.Join(dir, crlFile), crl, 0o644),
	)
}

// save writes the authority's own certificate and key.
func (a *Authority) save(dir, certName, keyName string) error {
	key, err := encodeKey(a.key)
	if err != nil {
		return err
	}
	return errors.Join(
		writeNew(filepath.Join(dir, certName), encodeCerts([][]byte{a.cert.Raw}), 0o644),
		writeNew(filepath.Join(dir, keyName), key, 0o600),
	)
}

func newFolder(dir string) error {
	if err := os.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; nothing is overwritten", dir)
	} else if err != nil {
		return err
	}
	return nil
}

func writeNew(path string, content []byte, mode os.FileMode) error {
	return disk.Create(path, content, mode, "nothing is overwritten")
}
