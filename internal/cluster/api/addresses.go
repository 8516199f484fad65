package api

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// coordinatorsHeader lists all coordinators in every answer to a node with a certificate.
const coordinatorsHeader = "Dploda-Coordinators"

// addressFile lies in ClientOptions.RememberIn, with one HOST:PORT a line.
const addressFile = "coordinators"

func nameCoordinators(w http.ResponseWriter, s Status) {
	for _, r := range s.Replicas {
		w.Header().Add(coordinatorsHeader, r.Address)
	}
}

// recall reads the remembered addresses, if one of the given ones is among them. Otherwise they
// may be of another cluster with the same certificates, such as the original of a restored one.
func (c *Client) recall() {
	if c.folder == "" {
		return
	}
	text, _ := disk.ReadAtMost(filepath.Join(c.folder, addressFile), 1<<16) // without it, the given ones serve
	saved := slices.DeleteFunc(strings.Fields(string(text)), func(a string) bool { return checkAddress(a) != nil })
	if slices.ContainsFunc(c.addresses, func(a string) bool { return slices.Contains(saved, a) }) {
		c.remembered = saved
	}
}

// remember saves the given and the learned addresses if they have changed. The caller holds c.mu.
func (c *Client) remember() {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.addresses, c.learned))))
	if c.folder == "" || slices.Equal(all, c.remembered) {
		return
	}
	c.remembered = all
	// An identity may be mounted read-only, which must not fail a request.
	_ = disk.Replace(filepath.Join(c.folder, addressFile), []byte(strings.Join(all, "\n")+"\n"), 0o600)
}
