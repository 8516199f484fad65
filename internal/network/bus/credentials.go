package bus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// Credentials let one worker connect. The identity's key is a secret: hand
// credentials to another process through its standard input or a file of mode
// 0600, never on its command line.
type Credentials struct {
	URLs     []string // the first ones first; empty for connections in process only
	Run      string   // token of the run's subjects
	Identity *certs.Identity
	Memory   *Memory // of a process that dials again and again; nil: none
	// Within, unless nil, returns the server at a URL if it runs in this process, and else nil. Such
	// a server is reached without a socket and without TLS.
	Within func(url string) *Server
}

// Worker is the worker's name.
func (c Credentials) Worker() string { return c.Identity.Name }

// String hides the key.
func (c Credentials) String() string {
	if c.Identity == nil {
		return "empty credentials"
	}
	return "credentials of " + c.Identity.String()
}

// GoString hides the key from %#v.
func (c Credentials) GoString() string { return c.String() }

// LogValue hides the key from structured logs.
func (c Credentials) LogValue() slog.Value { return slog.StringValue(c.String()) }

// written is the form of credentials on a pipe.
type written struct {
	URLs     []string `json:"urls"`
	Run      string   `json:"run"`
	Identity string   `json:"identity"` // PEM
}

// Write writes the credentials, for a pipe to a worker's standard input.
func (c Credentials) Write(w io.Writer) error {
	identity, err := c.Identity.Marshal()
	if err != nil {
		return err
	}
	b, err := json.Marshal(written{c.URLs, c.Run, string(identity)})
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// maxCredentials is far above any credentials' length.
const maxCredentials = 16 << 10

// ReadCredentials reads what Write wrote.
func ReadCredentials(r io.Reader) (Credentials, error) {
	line, err := readLine(r)
	if err != nil {
		return Credentials{}, fmt.Errorf("worker credentials: %w", err)
	}
	var w written
	if err := json.Unmarshal(line, &w); err != nil {
		return Credentials{}, errors.New("worker credentials: not what dploda wrote") // the cause might quote the key
	}
	if !wire.ValidName(w.Run) {
		return Credentials{}, errors.New("worker credentials: they name no run")
	}
	identity, err := certs.Unmarshal([]byte(w.Identity))
	if err != nil {
		return Credentials{}, fmt.Errorf("worker credentials: %w", err)
	}
	if identity.Role != certs.Worker {
		return Credentials{}, fmt.Errorf("worker credentials: they are of %v", identity)
	}
	return Credentials{URLs: w.URLs, Run: w.Run, Identity: identity}, nil
}

// readLine reads up to the end of a line and not beyond, so that a worker can
// go on watching its standard input for the end of its parent.
func readLine(r io.Reader) ([]byte, error) {
	var line []byte
	one := make([]byte, 1)
	for len(line) < maxCredentials {
		n, err := r.Read(one)
		if n == 1 {
			if one[0] == '\n' {
				return line, nil
			}
			line = append(line, one[0])
		}
		if err == io.EOF {
			return nil, io.ErrUnexpectedEOF
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("longer than %d bytes", maxCredentials)
}
