package peer

import (
	"bufio"
	"errors"
	"io"
	"net"
	"sync"
)

// gatherBytes of a large body go to the kernel at a time. TLS alone makes a system call for every 16 KiB.
const gatherBytes = 256 << 10

// gatherer lies below TLS, and joins its records while a body is sent.
type gatherer struct {
	net.Conn
	mu     sync.Mutex // TLS also writes while it reads
	buffer *bufio.Writer
	on     bool
}

func (g *gatherer) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.on {
		return g.buffer.Write(p)
	}
	return g.Conn.Write(p)
}

// copy is io.Copy to the TLS connection above g.
func (g *gatherer) copy(to io.Writer, from io.Reader) (int64, error) {
	g.mu.Lock()
	if g.on = true; g.buffer == nil {
		g.buffer = bufio.NewWriterSize(g.Conn, gatherBytes)
	}
	g.mu.Unlock()
	n, err := io.Copy(to, from)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.on = false
	return n, errors.Join(err, g.buffer.Flush())
}
