//go:build !linux

package chaos

import (
	"context"
	"errors"
)

// Run needs Linux: it finds out in /proc whose connection is whose.
func Run(context.Context, Options) (*Report, error) {
	return nil, errors.New("chaos runs on Linux only")
}
