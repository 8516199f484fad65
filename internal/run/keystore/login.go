package keystore

import (
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// LoginFile returns the path of the site's login at the relay. A config would carry it into logs and shared folders.
func (s Store) LoginFile() string { return s.path(".login") }

// KeepLogin stores the login that the invitation carried, if there is one.
func (s Store) KeepLogin(login string) error {
	if login == "" {
		return nil
	}
	if err := disk.MakePrivate(filepath.Dir(s.LoginFile())); err != nil {
		return err
	}
	return disk.Replace(s.LoginFile(), []byte(login), 0o600)
}

// Login returns what KeepLogin stored, or "". A relay that needs one then says how to give it.
func (s Store) Login() string {
	login, _ := os.ReadFile(s.LoginFile())
	return string(login)
}
