package runner

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/storage/rundir"
)

// sameEncoder compares the encoder with the one that the run began with.
func (r *run) sameEncoder(began rundir.Identity) error {
	err := r.Encoder.CheckSettings(began.EncoderSettings)
	if !strings.HasSuffix(began.Base, r.EncoderHash()) {
		err = errors.New("its weights differ")
	}
	if err != nil {
		return fmt.Errorf("encoder %s is not what it was when this run began (%w): restore it", r.Spec.Encoder(), err)
	}
	return nil
}

// sameEncoderAsFinished is sameEncoder for a finished run, unless its folder is a copy without private/.
func (r *run) sameEncoderAsFinished() error {
	if began, ok := identityIn(r.opts.Out); ok {
		return r.sameEncoder(began)
	}
	return nil
}
