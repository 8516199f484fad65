package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/network/wire"
)

// Node is what a site asks a certificate for.
type Node struct {
	Name  string
	Role  Role
	Hosts []string // names and addresses at which others reach it
}

// Init makes the folder of a new cluster: its authority, an empty list of revoked
// certificates and a folder for each node.
func Init(dir string, nodes []Node) error {
	for i, n := range nodes {
		if !wire.ValidName(n.Name) {
			return fmt.Errorf("%q cannot name a node: use 1 to 64 letters, digits, '-' or '_'", n.Name)
		}
		if slices.ContainsFunc(nodes[:i], func(o Node) bool { return o.Name == n.Name }) {
			return fmt.Errorf("two nodes are called %q", n.Name)
		}
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	if err := newFolder(dir); err != nil {
		return err
	}
	root, err := NewAuthority()
	if err != nil {
		return err
	}
	crl, err := root.newCRL(nil, big.NewInt(1))
	if err != nil {
		return err
	}
	err = errors.Join(root.save(dir, authorityCert, authorityKey), writeNew(filepath.Join(dir, crlFile), crl, 0o644))
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := IssueInto(dir, n); err != nil {
			return err
		}
	}
	return nil
}

// IssueInto makes one more node's folder in the authority's.
func IssueInto(dir string, n Node) error {
	a, err := loadAuthority(dir)
	if err != nil {
		return err
	}
	crl, _, err := a.list(dir)
	if err != nil {
		return err
	}
	id, err := a.Issue(n.Name, n.Role, n.Hosts...)
	if err != nil {
		return err
	}
	folder := filepath.Join(dir, n.Name)
	if err := id.Save(folder, crl); err != nil {
		return err
	}
	if n.Role != Coordinator {
		return nil
	}
	enroller, err := a.Enroller() // one of its own, to be revoked with it
	if err != nil {
		return err
	}
	return enroller.save(folder, enrollerCert, enrollerKey)
}

// list reads the authority's own list of revoked certificates.
func (a *Authority) list(dir string) ([]byte, *x509.RevocationList, error) {
	path := filepath.Join(dir, crlFile)
	text, err := readFile(path)
	if err != nil {
		return nil, nil, err
	}
	crl, err := parseCRL(text, a.root)
	if err != nil {
		return nil, nil, fmt.Errorf("the list of revoked certificates %s cannot be trusted: %w", path, err)
	}
	return text, crl, nil
}

// Revoke puts the certificate of a node's folder, or the one in a file, on the
// authority's list, and returns whose it is. The list then has to be copied to
// the coordinators' folders. A coordinator's enroller is revoked with it: with its key
// whoever has the folder could be any worker.
func Revoke(dir, node string) (Peer, error) {
	a, err := loadAuthority(dir)
	if err != nil {
		return Peer{}, err
	}
	_, crl, err := a.list(dir)
	if err != nil {
		return Peer{}, err
	}
	path := node
	if wire.ValidName(node) {
		path = filepath.Join(dir, node, nodeCert)
	}
	certs, err := readCerts(path)
	if err != nil {
		return Peer{}, err
	}
	peer, cluster, err := readName(certs[0])
	switch {
	case err != nil:
		return Peer{}, fmt.Errorf("%s: %w", path, err)
	case cluster != a.Cluster:
		return Peer{}, fmt.Errorf("%s is a certificate of cluster %s, %s is of cluster %s", path, cluster, dir, a.Cluster)
	}
	// Certificates of earlier versions had random numbers: the key's is revoked, too.
	due := []*big.Int{certs[0].SerialNumber, serialNumber(peer.Key)}
	if peer.Role == Coordinator {
		enroller, err := readEnroller(filepath.Dir(path), a.root)
		if err != nil {
			return Peer{}, fmt.Errorf("coordinator %s can be revoked only together with the enroller.crt of its folder: %w", peer.Name, err)
		}
		due = append(due, enroller.SerialNumber)
	}
	entries, revoked := crl.RevokedCertificateEntries, serials(crl)
	for _, n := range due {
		if !revoked[n.String()] {
			revoked[n.String()] = true
			entries = append(entries, x509.RevocationListEntry{SerialNumber: n, RevocationTime: time.Now()})
		}
	}
	if len(entries) == len(crl.RevokedCertificateEntries) {
		return Peer{}, fmt.Errorf("the certificate of %s %s is revoked already", peer.Role, peer.Name)
	}
	text, err := a.newCRL(entries, new(big.Int).Add(crl.Number, big.NewInt(1)))
	if err != nil {
		return Peer{}, err
	}
	// Replaced in one step: a reader sees the old list or the new one.
	next := filepath.Join(dir, crlFile+".new")
	if err := writeNew(next, text, 0o644); err != nil {
		return Peer{}, err
	}
	return peer, os.Rename(next, filepath.Join(dir, crlFile))
}

// Issued is a certificate in the authority's folder.
type Issued struct {
	Peer
	Hosts   []string
	Until   time.Time
	Revoked bool
}

// Issues lists the nodes of the authority's folder by name. It needs no key.
func Issues(dir string) (cluster string, nodes []Issued, err error) {
	root, err := readRoot(dir)
	if err != nil {
		return "", nil, err
	}
	a := &Authority{Cluster: strings.TrimPrefix(root.Subject.CommonName, rootName("")), root: root}
	_, crl, err := a.list(dir)
	if err != nil {
		return "", nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", nil, err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name(), nodeCert)
		if _, err := os.Stat(path); !e.IsDir() || errors.Is(err, fs.ErrNotExist) {
			continue // a coordinator's state may lie here, too
		}
		certs, err := readCerts(path)
		if err != nil {
			return "", nil, err
		}
		peer, _, err := readName(certs[0])
		if err != nil {
			return "", nil, fmt.Errorf("%s: %w", path, err)
		}
		hosts := slices.DeleteFunc(slices.Clone(certs[0].DNSNames), func(h string) bool { return h == ServerName })
		for _, ip := range certs[0].IPAddresses {
			hosts = append(hosts, ip.String())
		}
		nodes = append(nodes, Issued{peer, hosts, certs[0].NotAfter, serials(crl).holds(certs[0])})
	}
	return a.Cluster, nodes, nil
}
