package ring

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/bus"
)

// What the measuring process tells a rank; one field is set.
type request struct {
	Open    *opening   `json:",omitempty"`
	Join    *addresses `json:",omitempty"` // of the next rank
	Prepare *plan      `json:",omitempty"`
	Run     *plan      `json:",omitempty"`
	Check   *plan      `json:",omitempty"`
}

type opening struct {
	Rank, Ranks int
	Plain       string // the address of the bus without TLS
	Credentials string // for the one with TLS, as bus.Credentials.Write writes them
}

type addresses struct{ Direct, Raw string }

type plan struct {
	Way, Link  string
	Generation uint64
	Numbers    int // of the vector
}

type answer struct {
	Addresses addresses
	Error     string
}

func write(c bus.Credentials) (string, error) {
	var b bytes.Buffer
	err := c.Write(&b)
	return b.String(), err
}

// caller is a rank as the measuring process sees it.
type caller interface {
	call(ctx context.Context, r request) answer
	close() error
}

// local is a rank in this process.
type local struct{ *rank }

// newLocal is a rank of this process. Inside the bus's own process it connects without a
// socket, as the workers of a run do that are its goroutines.
func newLocal(inside ...nats.Option) local { return local{&rank{inside: inside}} }

func (l local) call(ctx context.Context, r request) (a answer) {
	var err error
	switch {
	case r.Open != nil:
		a.Addresses, err = l.open(*r.Open)
	case r.Join != nil:
		err = l.join(*r.Join)
	case r.Prepare != nil:
		l.prepare(*r.Prepare)
	case r.Run != nil:
		err = l.run(ctx, *r.Run)
	case r.Check != nil:
		err = l.check(*r.Check)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

func (l local) close() error {
	for _, f := range slices.Backward(l.closers) {
		f()
	}
	return nil
}

// Process is a rank in a process of its own: requests go to To, one JSON
// document a line, answers come from From. Close ends it and waits.
type Process struct {
	To    io.Writer
	From  io.Reader
	Close func() error
}

// remote is such a rank.
type remote struct {
	Process
	to   *json.Encoder
	from *json.Decoder
}

func newRemote(p Process) *remote {
	return &remote{p, json.NewEncoder(p.To), json.NewDecoder(p.From)}
}

// call waits for the rank's answer; a context that ends kills the process, which
// ends the wait.
func (r *remote) call(_ context.Context, req request) (a answer) {
	err := r.to.Encode(req)
	if err == nil {
		err = r.from.Decode(&a)
	}
	if err != nil {
		a.Error = "the rank's process ended: " + err.Error()
	}
	return a
}

func (r *remote) close() error { return r.Close() }

// Serve is the life of a rank in a process of its own: until in ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	l := newLocal()
	defer func() { _ = l.close() }()
	from, to := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var r request
		if err := from.Decode(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		bounded, cancel := context.WithTimeout(ctx, roundTimeout)
		a := l.call(bounded, r)
		cancel()
		if err := to.Encode(a); err != nil {
			return err
		}
	}
}
