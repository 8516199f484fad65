package broker

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// Loopback reports whether only this machine reaches a HOST:PORT.
func Loopback(listen string) bool {
	host, _, _ := net.SplitHostPort(listen)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// KeptLogin returns the login in a state folder, which it makes the first time. Sites need the same after a restart.
func KeptLogin(state string) (string, error) {
	path := filepath.Join(state, "relay.login")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		login := rand.Text()
		if err := disk.MakePrivate(state); err != nil {
			return "", err
		}
		return login, disk.Create(path, []byte(login+"\n"), 0o600, "another relay has just made it, so start this one again")
	}
	login := strings.TrimSpace(string(text))
	if err == nil && login == "" {
		err = fmt.Errorf("%s is empty", path)
	}
	return login, err
}
