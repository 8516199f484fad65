package tags

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// Withdrawal says that no further step may read a person. It is a file of tags, and is not in the ledger, whose length
// every statement gives.
type Withdrawal struct {
	Domain string // in which the names are the person's
	Tags   []Tag  // of the person's names and images, ascending
	// After is the number of runs on private images that the ledger had admitted. It says whose the names were,
	// since a later run may pass them on. It is Undated in a stored withdrawal that does not tell.
	After int
}

// Undated is a value of Withdrawal.After.
const Undated = -1

const withdrawn = ".withdrawn"

// WithdrawalPath returns the path of a withdrawal within a state folder, with slashes.
func WithdrawalPath(id [16]byte) string {
	return path.Join(folder, hex.EncodeToString(id[:])+withdrawn)
}

// IsWithdrawal reports whether a path within a state folder is one of WithdrawalPath.
func IsWithdrawal(name string) bool { return path.Dir(name) == folder && path.Ext(name) == withdrawn }

// Withdrawals returns the paths of a state folder's withdrawals, as WithdrawalPath does.
func Withdrawals(stateDir string) ([]string, error) {
	var paths []string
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

// EncodeWithdrawal returns the path and the content of a withdrawal's file. Equal withdrawals have one path.
func (s *Store) EncodeWithdrawal(w Withdrawal) (path string, content []byte) {
	r := Record{Tags: w.Tags, Settings: fmt.Appendf(nil, "%s\n%d", w.Domain, w.After)}
	images := Images(w.Tags)
	r.Units = Singles(images)
	for _, name := range w.Tags[len(images):] {
		r.Units = append(r.Units, Unit{Name: name})
	}
	id := [16]byte(checksum(s.key, encode(s.key, [16]byte{}, r)))
	return WithdrawalPath(id), encode(s.key, id, r)
}

// ReadWithdrawals returns the withdrawals in a state folder. That one is damaged is an error.
func ReadWithdrawals(stateDir string) ([]Withdrawal, error) {
	paths, err := Withdrawals(stateDir)
	if paths == nil || err != nil {
		return nil, err
	}
	s, err := Open(stateDir, len(paths))
	if err != nil {
		return nil, err
	}
	var all []Withdrawal
	for _, name := range paths {
		file := filepath.Join(stateDir, filepath.FromSlash(name))
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		w, err := s.decodeWithdrawal(name, b)
		if err != nil {
			return nil, fmt.Errorf("the withdrawal in %s cannot be read: %w; restore the file, or remove it and withdraw that person again", file, err)
		}
		all = append(all, w)
	}
	return all, nil
}

func (s *Store) decodeWithdrawal(name string, content []byte) (Withdrawal, error) {
	var id [16]byte
	written, _ := hex.DecodeString(strings.TrimSuffix(path.Base(name), withdrawn)) // decode refuses another id
	copy(id[:], written)
	r, err := decode(s.key, id, content)
	if err != nil {
		return Withdrawal{}, err
	}
	domain, after, dated := strings.Cut(string(r.Settings), "\n")
	w := Withdrawal{Domain: domain, Tags: r.Tags, After: Undated}
	if !dated {
		return w, nil
	}
	w.After, err = strconv.Atoi(after)
	if err != nil {
		return Withdrawal{}, errors.New("it does not say after which run it was made")
	}
	return w, nil
}
