package tags

import (
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A withdrawal is a file of tags under a random id, whose settings are the name of a data domain. It is not in the
// ledger, whose length every statement gives.

const withdrawn = ".withdrawn"

// WithdrawalPath returns the path of a withdrawal within a state folder, with slashes.
func WithdrawalPath(id [16]byte) string {
	return path.Join(folder, hex.EncodeToString(id[:])+withdrawn)
}

// IsWithdrawal reports whether a path within a state folder is one of WithdrawalPath.
func IsWithdrawal(name string) bool { return path.Dir(name) == folder && path.Ext(name) == withdrawn }

// Withdrawals returns the paths of a state folder's withdrawals, as WithdrawalPath does.
func Withdrawals(stateDir string) (paths []string, _ error) {
	entries, err := fs.ReadDir(os.DirFS(stateDir), folder)
	for _, e := range entries {
		if name := path.Join(folder, e.Name()); IsWithdrawal(name) {
			paths = append(paths, name)
		}
	}
	if os.IsNotExist(err) {
		return nil, nil
	}
	return paths, err
}

// EncodeWithdrawal returns the content of the file that withdraws the tags, which ascend, from a data domain.
func (s *Store) EncodeWithdrawal(id [16]byte, domain string, sorted []Tag) []byte {
	return encode(s.key, id, Record{Tags: sorted, Settings: []byte(domain)})
}

// Withdrawn returns the people who have withdrawn from a data domain, and the store with the key of their tags; nil for
// both if the site has no withdrawal. Images count in every domain, and names only in their own.
func Withdrawn(stateDir, domain string) (People, *Store, error) {
	paths, err := Withdrawals(stateDir)
	if paths == nil || err != nil {
		return nil, nil, err
	}
	s, err := Open(stateDir, len(paths))
	if err != nil {
		return nil, nil, err
	}
	people := People{}
	for _, name := range paths {
		var id [16]byte
		written, _ := hex.DecodeString(strings.TrimSuffix(path.Base(name), withdrawn)) // decode refuses another id
		copy(id[:], written)
		file := filepath.Join(stateDir, filepath.FromSlash(name))
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, nil, err
		}
		r, err := decode(s.key, id, b)
		if err != nil {
			return nil, nil, fmt.Errorf("the withdrawal in %s cannot be read: %w; restore the file, or remove it and withdraw that person again", file, err)
		}
		if string(r.Settings) != domain {
			r.Tags = Images(r.Tags)
		}
		maps.Copy(people, set(r.Tags))
	}
	return people, s, nil
}
