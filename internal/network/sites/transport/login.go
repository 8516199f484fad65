package transport

import (
	"cmp"
	"net/url"
	"os"
	"strings"

	"github.com/nats-io/nats.go"
)

// The environment holds what must not be in a config.
const (
	// LoginVariable is the login at the relay of a joint run: a token, or USER:PASSWORD. It takes the place of the one
	// that the relay makes, and of the one in the invitation.
	LoginVariable = "DPLODA_RELAY_LOGIN"
	// CredentialsVariable names the credentials file for a NATS server that carries a joint run.
	CredentialsVariable = "DPLODA_RELAY_CREDENTIALS"
)

// SplitLogin takes the login out of an address such as ws://LOGIN@HOST:PORT.
func SplitLogin(address string) (bare, login string) {
	u, err := url.Parse(address)
	if err != nil || u.User == nil {
		return address, ""
	}
	login = u.User.Username()
	if password, ok := u.User.Password(); ok {
		login += ":" + password
	}
	u.User = nil
	return u.String(), login
}

// loginOptions returns the credentials of the environment, or else the given login.
func loginOptions(login string) (options []nats.Option) {
	if user, password, ok := strings.Cut(cmp.Or(os.Getenv(LoginVariable), login), ":"); ok {
		options = append(options, nats.UserInfo(user, password))
	} else if user != "" {
		options = append(options, nats.Token(user))
	}
	if file := os.Getenv(CredentialsVariable); file != "" {
		options = append(options, nats.UserCredentials(file))
	}
	return options
}
