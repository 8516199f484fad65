package device

import "sync"

// A Pool is an Executable that hands recycled streams out again, with the inputs that they had. On a GPU
// a new stream allocates an arena and captures a graph, and a dropped one waits for Go's collector.
type Pool struct {
	Executable
	mu   sync.Mutex
	idle []Stream
}

// NewStream prefers a recycled stream.
func (p *Pool) NewStream() (Stream, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return p.Executable.NewStream()
	}
	s := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return s, nil
}

// Close implements [Closer].
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = nil
	Close(p.Executable)
}

// Recycle returns a stream to its executable, if that is a [Pool]. The caller must not use it again.
func Recycle(e Executable, s Stream) {
	if p, ok := e.(*Pool); ok {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idle = append(p.idle, s)
	}
}
