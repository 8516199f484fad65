package ring

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/dploda/dploda/internal/network/wire"
)

// rawLink is the least that a ring over sockets can be: a length before each
// chunk, no TLS, no generations, no deadlines. It is a yardstick.
type rawLink struct {
	in, out  net.Conn
	length   [4]byte
	pieces   [2][]byte
	received chan []byte
	free     chan []byte
	held     []byte
	reader   sync.WaitGroup
}

// rawQueue is more chunks than any measured vector has.
const rawQueue = 1 << 12

func newRawLink(in, out net.Conn) *rawLink {
	l := &rawLink{in: in, out: out, received: make(chan []byte, rawQueue), free: make(chan []byte, rawQueue)}
	l.reader.Go(func() {
		defer close(l.received)
		r := bufio.NewReaderSize(in, 64<<10)
		for {
			var h [4]byte
			if _, err := io.ReadFull(r, h[:]); err != nil {
				return
			}
			var b []byte
			select {
			case b = <-l.free:
			default:
				b = make([]byte, wire.HeaderSize+wire.ChunkSize)
			}
			n := binary.LittleEndian.Uint32(h[:])
			if int(n) > cap(b) {
				return
			}
			if _, err := io.ReadFull(r, b[:n]); err != nil {
				return
			}
			l.received <- b[:n]
		}
	})
	return l
}

func (l *rawLink) Send(b []byte) error {
	binary.LittleEndian.PutUint32(l.length[:], uint32(len(b)))
	l.pieces = [2][]byte{l.length[:], b}
	both := net.Buffers(l.pieces[:])
	_, err := both.WriteTo(l.out)
	return err
}

func (l *rawLink) Receive(ctx context.Context) ([]byte, error) {
	if l.held != nil {
		l.free <- l.held[:cap(l.held)]
		l.held = nil
	}
	select {
	case b, ok := <-l.received:
		if !ok {
			return nil, fmt.Errorf("the raw connection ended: %w", io.ErrUnexpectedEOF)
		}
		l.held = b
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *rawLink) close() {
	_ = l.in.Close()
	_ = l.out.Close()
	for range l.received { // a reader that waits for room
	}
	l.reader.Wait()
}
