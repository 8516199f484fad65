package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/process/clock"
)

// Every coordinator writes a log of what it does for a job and sees of its workers. Whoever is
// asked for the job's log reads those of all, and puts their lines into one order by their times.

const (
	logPiece = 1 << 20 // bytes of a coordinator's log that are read at once
	logTime  = 5 * time.Second
	// How long a coordinator that gave no answer is left alone.
	logBackoff = 30 * time.Second
	// How often a log is looked at that is followed, and how long after a job's end others may
	// still write of it.
	lookForMore = 500 * time.Millisecond
	lastWords   = time.Second
)

// logPath is this coordinator's own log of a job.
func (n *node) logPath(id jobs.ID) string { return filepath.Join(n.runFolder(id), "run.log") }

// jobLog writes what belongs to a job into this coordinator's log and, once the job has a folder
// here, into its own.
func (n *node) jobLog(id jobs.ID) *slog.Logger {
	if id == (jobs.ID{}) {
		return n.log
	}
	return slog.New(slog.NewMultiHandler(n.log.Handler(), slog.NewTextHandler(growing(n.logPath(id)), nil)))
}

// growing is the path of a file that others write to as well, if it is there.
type growing string

func (path growing) Write(b []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return len(b), nil
	}
	if err != nil {
		return 0, err
	}
	written, err := f.Write(b)
	return written, errors.Join(err, f.Close())
}

// ownLog returns whole lines of this coordinator's log of a job, from a byte on; none at its end.
func (n *node) ownLog(id jobs.ID, from int64) ([]byte, error) {
	f, err := os.Open(n.logPath(id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	piece, err := io.ReadAll(io.NewSectionReader(f, from, logPiece))
	return piece[:bytes.LastIndexByte(piece, '\n')+1], err
}

// Log reads a job's log by all coordinators.
func (n *node) Log(ctx context.Context, id jobs.ID, follow bool) (io.ReadCloser, error) {
	return &jobLogs{n: n, ctx: ctx, id: id, follow: follow, of: map[string]*ownLog{}}, nil
}

// jobLogs are the logs of a job by all coordinators, as one.
type jobLogs struct {
	n      *node
	ctx    context.Context
	id     jobs.ID
	follow bool

	of    map[string]*ownLog // by the replicas' ids
	later []logLine          // than what is still to be read elsewhere
	lines bytes.Buffer       // that nobody has read yet
	over  bool               // what is still to come are last words
	ended bool
}

// ownLog is how far one coordinator's log was read.
type ownLog struct {
	read   int64
	last   time.Time // of its last line
	rests  time.Time // until when it is not asked, for want of an answer
	failed string    // why
}

func (l *jobLogs) Read(b []byte) (int, error) {
	for l.lines.Len() == 0 {
		if l.ended {
			return 0, io.EOF
		}
		if err := l.next(); err != nil {
			return 0, err
		}
	}
	return l.lines.Read(b)
}

func (l *jobLogs) Close() error { return nil }

// next brings what has come since it was called last.
func (l *jobLogs) next() error {
	over := l.n.store.Jobs().Over(l.id)
	came, until, more := l.gather()
	came = append(l.later, came...)
	slices.SortStableFunc(came, func(a, b logLine) int { return a.at.Compare(b.at) })
	n := len(came)
	if more {
		n, _ = slices.BinarySearchFunc(came, until, func(line logLine, until time.Time) int { return line.at.Compare(until) })
	}
	for _, line := range came[:n] {
		l.lines.WriteString(line.text + " coordinator=" + line.from + "\n")
	}
	l.later = slices.Clone(came[n:])
	switch {
	case more:
		return nil
	case !l.follow || l.over:
		l.ended = true
		return nil
	case over:
		l.over = true
		return clock.Sleep(l.ctx, lastWords)
	case len(came) == 0:
		return clock.Sleep(l.ctx, lookForMore)
	}
	return nil
}

// logLine is a line of one coordinator's log.
type logLine struct {
	at         time.Time
	from, text string
}

// gather reads on in all logs. more says that one has more than was read, of until at the earliest.
func (l *jobLogs) gather() (came []logLine, until time.Time, more bool) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, r := range l.n.store.Jobs().Replicas {
		own := l.of[r.Replica]
		if own == nil {
			own = &ownLog{}
			l.of[r.Replica] = own
		}
		if time.Now().Before(own.rests) {
			continue
		}
		all.Go(func() {
			lines, whole := l.readOn(own, r)
			mu.Lock()
			defer mu.Unlock()
			came = append(came, lines...)
			if !whole && (!more || own.last.Before(until)) {
				until, more = own.last, true
			}
		})
	}
	all.Wait()
	slices.SortStableFunc(came, func(a, b logLine) int { return cmp.Compare(a.from, b.from) }) // whoever answered first
	return came, until, more
}

// readOn reads on in one coordinator's log, and says in its place why that cannot be.
func (l *jobLogs) readOn(own *ownLog, r jobs.Announce) (lines []logLine, whole bool) {
	name := replica.Name(raft.ServerID(r.Replica))
	piece, err := l.ask(own, r)
	if err != nil {
		own.rests = time.Now().Add(logBackoff)
		if err.Error() == own.failed || l.ctx.Err() != nil {
			return nil, true
		}
		own.failed = err.Error()
		var said bytes.Buffer
		slog.New(slog.NewTextHandler(&said, nil)).Warn("what this coordinator has to say of the job is missing here", "cause", err)
		return []logLine{{time.Now(), name, strings.TrimSuffix(said.String(), "\n")}}, true
	}
	own.read, own.failed = own.read+int64(len(piece)), ""
	for line := range strings.Lines(string(piece)) {
		line = strings.TrimSuffix(line, "\n")
		first, _, _ := strings.Cut(strings.TrimPrefix(line, "time="), " ")
		if at, err := time.Parse(time.RFC3339Nano, first); err == nil {
			own.last = at
		}
		lines = append(lines, logLine{own.last, name, line})
	}
	return lines, len(piece) <= logPiece/2 // the rest may be one line
}

func (l *jobLogs) ask(own *ownLog, r jobs.Announce) ([]byte, error) {
	if r.Replica == l.n.self.Replica {
		return l.n.ownLog(l.id, own.read)
	}
	c, err := api.NewClient(api.ClientOptions{Addresses: []string{r.Port}, HTTP: l.n.port.Client("")})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, logTime)
	defer cancel()
	return c.OwnLog(ctx, l.id, own.read)
}
