package compare

import (
	"context"
	"errors"
	"io/fs"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// Site is where cells are carried out: this machine, or a cluster.
type Site interface {
	// Ledger returns its entries; none where there is no ledger yet.
	Ledger(context.Context) ([][]byte, error)
	// Fingerprint tells the site's images from others, under a key.
	Fingerprint(key []byte) ([]byte, error)
	// Queue says which cells are to come, in their order. A site may begin with them.
	Queue(context.Context, []*Cell) error
	// Finish leaves a cell's share/ in its folder. It goes on with what was begun there, and never
	// begins a second run. An error that is no Failed ends the comparison.
	Finish(context.Context, *Cell, watch.Observer) error
}

// Preflighter is a Site that has the images at hand.
type Preflighter interface {
	// Preflight returns the refusal that a cell's run would give because of the images. It charges nothing.
	Preflight(context.Context, *Cell) error
	// SameImages reports whether the images are those with which a cell began, but for people who have withdrawn.
	SameImages(context.Context, *Cell) (bool, error)
}

// Failed says that a cell's run has failed. On public images the others go on.
type Failed struct{ error }

// Unwrap returns the cause.
func (f Failed) Unwrap() error { return f.error }

// Fail makes an error that of a cell alone.
func Fail(err error) error { return Failed{err} }

// Machine is this machine as a Site.
type Machine struct {
	Data config.Data
	// Options are each run's, but for its folder and its base.
	Options runner.RunOptions
}

var _ Preflighter = Machine{}

// Ledger implements Site.
func (m Machine) Ledger(context.Context) ([][]byte, error) {
	events, err := statedir.ReadLedger(m.Options.State)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return events, err
}

// Fingerprint implements Site.
func (m Machine) Fingerprint(key []byte) ([]byte, error) {
	train, err := inputs.Train(m.Data, m.Options.Data)
	if err != nil {
		return nil, err
	}
	units, err := inputs.Reader{Begun: true}.Units(m.Data, m.Options.Data, train) // each new cell checks for conflicts
	if err != nil {
		return nil, err
	}
	trained := dataset.Fingerprint(key, train, units)
	if !m.Data.Public {
		return trained[:], nil
	}
	test, err := inputs.Test(m.Data, m.Options.Data)
	if err != nil {
		return nil, err
	}
	tested := dataset.Fingerprint(key, test, dataset.EachImage(test.Len()))
	return append(trained[:], tested[:]...), nil
}

// Queue implements Site: a machine takes one cell at a time.
func (Machine) Queue(context.Context, []*Cell) error { return nil }

// Preflight implements Preflighter.
func (m Machine) Preflight(ctx context.Context, c *Cell) error {
	return runner.Preflight(ctx, c.Spec, m.options(c))
}

// SameImages implements Preflighter.
func (m Machine) SameImages(ctx context.Context, c *Cell) (bool, error) {
	return runner.SameImages(ctx, c.Spec, m.options(c))
}

func (m Machine) options(c *Cell) runner.RunOptions {
	o := m.Options
	// In the site's ledger, public cells would only make each later run slower to verify.
	o.Out, o.Base, o.OwnLedger = c.Folder, disk.Find(c.Spec.Base, m.Data.Beside), true
	return o
}

// Finish implements Site.
func (m Machine) Finish(ctx context.Context, c *Cell, obs watch.Observer) error {
	_, err := runner.Run(ctx, c.Spec, m.options(c), obs)
	switch {
	case err == nil, errors.Is(err, runner.ErrComplete):
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return Fail(err)
}
