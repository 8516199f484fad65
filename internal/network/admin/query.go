package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// maxAnswer is how much of an answer is read.
const maxAnswer = 16 << 10

// Query asks the admin port at address for path, "/livez" or "/readyz". Its error
// says what is wrong, in the server's own sentences.
func Query(ctx context.Context, address, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return fmt.Errorf("--admin %q is no address: give host:port, such as %s", address, CoordinatorAddress)
	}
	// No proxy of the environment stands between a process and its own machine.
	transport := &http.Transport{DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return fmt.Errorf("nothing answers at the admin port %s: is the process running, and with this --admin? (%w)", address, err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case err != nil:
		return fmt.Errorf("the admin port %s broke off its answer: %w", address, err)
	case response.StatusCode == http.StatusOK:
		return nil
	case response.StatusCode == http.StatusServiceUnavailable:
		return fmt.Errorf("%s", strings.ReplaceAll(strings.TrimSpace(string(body)), "\n", "; "))
	}
	return fmt.Errorf("the program at %s is no coordinator or worker: it answers %q to %s", address, response.Status, path)
}
