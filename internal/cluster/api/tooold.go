package api

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/process/buildinfo"
)

// tooOld names the coordinator that refuses, with these words, what this program has read without
// complaint. Other errors stay as they are.
func (c *Client) tooOld(err error, words, what string) error {
	if !errors.As(err, new(Refused)) || !strings.HasPrefix(err.Error(), words) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	cause, _, _ := strings.Cut(err.Error(), "\n")
	return Refused{fmt.Errorf("the coordinator at %s is too old for this %s: upgrade the coordinators to this program's version, dploda %s (it says: %s)", c.last, what, buildinfo.Version, cause)}
}
