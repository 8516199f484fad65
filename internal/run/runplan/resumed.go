package runplan

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
)

// CheckEncoder refuses another encoder than the one that a run began with.
func (r *Plan) CheckEncoder(began *rundir.Identity) error {
	err := r.Encoder.CheckSettings(began.EncoderSettings)
	if !strings.HasSuffix(began.Base, r.EncoderHash()) {
		err = errors.New("its weights differ")
	}
	if err != nil {
		return fmt.Errorf("encoder %s is not what it was when this run began (%w): restore it", r.Spec.Encoder(), err)
	}
	return nil
}

// CheckEncoderOf refuses another encoder than that of the run in a folder. A copy without private/ passes.
func (r *Plan) CheckEncoderOf(folder string) error {
	if began, ok := rundir.ReadIdentity(folder); ok {
		return r.CheckEncoder(&began)
	}
	return nil
}
