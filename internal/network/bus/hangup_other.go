//go:build !linux && !darwin

package bus

import "errors"

func hangUp(string) error { return errors.ErrUnsupported }
