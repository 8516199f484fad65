package ringallreduce

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// outgoing is the connection to a next rank, with the frames that wait to be written to it. Direct.mu guards its
// fields.
type outgoing struct {
	to         Neighbour
	queue      []frame
	conn       net.Conn      // once it is dialled
	unreceived int           // frames that were sent and not answered with receipt
	more       chan struct{} // wakes the writing goroutine; its capacity is 1
	silent     bool          // the neighbour did not answer within the allowed silence
	left       bool          // write what is queued, then end
	err        error         // why it ended
	cancel     context.CancelFunc
	linger     *time.Timer
}

var (
	errGone   = errors.New("the other side ended it")
	errSilent = errors.New("the other side says nothing to what is sent to it")
)

// listen sets the deadline for the neighbour's next answer, or removes the deadline if no receipt is outstanding.
func (o *outgoing) listen(silence time.Duration) {
	var until time.Time
	if o.unreceived > 0 {
		until = time.Now().Add(silence)
	}
	if o.conn != nil {
		_ = o.conn.SetReadDeadline(until)
	}
}

func (o *outgoing) signal() {
	select {
	case o.more <- struct{}{}:
	default:
	}
}

// leave lets the connection end once its frames are delivered, and closes it by force after lingerTimeout.
func (o *outgoing) leave() {
	o.left = true
	o.linger = time.AfterFunc(lingerTimeout, o.cancel)
	o.signal()
}

// startWriting starts the goroutine that owns the connection to a neighbour.
func (d *Direct) startWriting(to Neighbour) *outgoing {
	ctx, cancel := context.WithCancel(context.Background())
	o := &outgoing{to: to, more: make(chan struct{}, 1), cancel: cancel}
	d.writes.Go(func() {
		err := d.write(ctx, o)
		cancel()
		d.mu.Lock()
		defer d.mu.Unlock()
		if err == nil {
			err = errClosed
		}
		o.err = err
		if o.linger != nil {
			o.linger.Stop()
		}
		for _, f := range o.queue {
			d.recycle(f.bytes)
		}
		o.queue = nil
		d.wake() // a ring that waits in Receive learns of it
	})
	return o
}

// write dials and writes until the connection is left or fails.
func (d *Direct) write(ctx context.Context, o *outgoing) error {
	conn, err := d.dial(ctx, o.to)
	if err != nil {
		return fmt.Errorf("ring: worker %s cannot be reached at %s: %w", o.to.Name, o.to.Address, err)
	}
	// Close the TCP connection underneath, not the TLS connection: TLS's closing alert could block on a neighbour
	// that has stopped reading. The alert is not needed to detect truncation, since each frame states its length.
	plain := conn.NetConn()
	defer plain.Close()
	defer context.AfterFunc(ctx, func() {
		if tcp, ok := plain.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0) // discard what the kernel has not sent yet
		}
		_ = plain.Close()
	})()
	d.mu.Lock()
	o.conn = conn
	o.listen(d.silence)
	d.mu.Unlock()
	err = d.writeQueued(conn, o, d.watch(conn, o))
	d.mu.Lock()
	if o.silent {
		err = errSilent
	}
	d.mu.Unlock()
	if err != nil {
		return fmt.Errorf("ring: the connection to worker %s at %s broke: %w", o.to.Name, o.to.Address, err)
	}
	return nil
}

// watch reads the neighbour's receipts. The channel that it returns is closed when the neighbour ends the
// connection or stays silent for too long. Without it, a restarted neighbour would be noticed only after frames
// were lost, and an open connection that carries nothing only at the step's deadline.
func (d *Direct) watch(conn net.Conn, o *outgoing) <-chan struct{} {
	gone := make(chan struct{})
	d.writes.Go(func() {
		defer close(gone)
		answers := make([]byte, 64)
		for {
			n, err := conn.Read(answers)
			d.mu.Lock()
			if errors.Is(err, os.ErrDeadlineExceeded) {
				o.silent = true
				o.cancel() // a write may be under way
			}
			o.unreceived -= bytes.Count(answers[:n], []byte{receipt})
			o.listen(d.silence)
			over := err != nil || o.unreceived < 0
			if o.unreceived == 0 {
				d.wake() // a Flush that waits
				o.signal()
			}
			d.mu.Unlock()
			if over {
				return
			}
		}
	})
	return gone
}

func (d *Direct) writeQueued(conn net.Conn, o *outgoing, gone <-chan struct{}) error {
	var batch []frame
	for {
		d.mu.Lock()
		batch, o.queue = o.queue, batch[:0]
		// Wait for all receipts before closing. A receipt that reached a closed connection would reset it, and the
		// neighbour would lose the frames that it has not read yet.
		over := o.left && o.unreceived <= 0
		d.mu.Unlock()
		if len(batch) == 0 {
			if over {
				return nil
			}
			select {
			case <-o.more:
			case <-gone:
				return errGone
			}
			continue
		}
		for i, f := range batch {
			if _, err := conn.Write(f.bytes); err != nil {
				d.mu.Lock()
				for _, f := range batch[i:] {
					d.recycle(f.bytes)
				}
				d.mu.Unlock()
				return err
			}
			d.mu.Lock()
			d.recycle(f.bytes)
			d.mu.Unlock()
		}
	}
}

func (d *Direct) dial(ctx context.Context, to Neighbour) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	config := d.identity.ClientTLS([]string{ringProtocol}, to.Name, certs.Worker)
	config.DynamicRecordSizingDisabled = true
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", to.Address)
	if err != nil {
		return nil, err
	}
	// In TLS 1.3 the client's handshake ends before the server has checked the client's certificate. Only the
	// welcome shows that this worker was admitted.
	deadline, _ := ctx.Deadline()
	_ = conn.SetReadDeadline(deadline)
	if _, err := io.ReadFull(conn, make([]byte, len(welcome))); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn.(*tls.Conn), nil
}
