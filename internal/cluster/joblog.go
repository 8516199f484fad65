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

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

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

// jobLogs writes and reads the logs of jobs. Every coordinator writes its own, and the one that is
// asked merges those of all by their times.
type jobLogs struct {
	*member
	dir stateFolder
}

func (l *jobLogs) path(id jobs.ID) string { return filepath.Join(l.dir.run(id), rundir.LogFile) }

// logger returns a logger that writes to this coordinator's log and, once it has a folder here, to the job's.
func (l *jobLogs) logger(id jobs.ID) *slog.Logger {
	if id == (jobs.ID{}) {
		return l.log
	}
	return slog.New(slog.NewMultiHandler(l.log.Handler(), slog.NewTextHandler(appendIfExists(l.path(id)), nil)))
}

// appendIfExists is a writer that appends to a file which others write too, and drops all while it is missing.
type appendIfExists string

func (path appendIfExists) Write(b []byte) (int, error) {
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

// readOwn returns whole lines of this coordinator's log of a job from an offset on, and none at its end.
func (l *jobLogs) readOwn(id jobs.ID, from int64) ([]byte, error) {
	f, err := os.Open(l.path(id))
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

// Log implements api.Cluster.
func (l *jobLogs) Log(ctx context.Context, id jobs.ID, follow bool) (io.ReadCloser, error) {
	return &mergedLog{jobLogs: l, ctx: ctx, id: id, follow: follow, of: map[string]*logCursor{}}, nil
}

// mergedLog reads all coordinators' logs of a job as one.
type mergedLog struct {
	*jobLogs
	ctx    context.Context
	id     jobs.ID
	follow bool

	of    map[string]*logCursor // by the replicas' ids
	later []logLine             // held back until the other logs have been read as far
	lines bytes.Buffer          // that nobody has read yet
	over  bool                  // the job has ended; one more round follows
	ended bool
}

// logCursor is how far one coordinator's log has been read.
type logCursor struct {
	read   int64
	last   time.Time // of its last line
	rests  time.Time // until when it is not asked, for want of an answer
	failed string    // why
}

func (l *mergedLog) Read(b []byte) (int, error) {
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

func (l *mergedLog) Close() error { return nil }

// next fetches the new lines, and releases those whose order is certain.
func (l *mergedLog) next() error {
	over := l.store.Jobs().Over(l.id)
	came, until, more := l.gather()
	came = append(l.later, came...)
	slices.SortStableFunc(came, func(a, b logLine) int { return a.at.Compare(b.at) })
	n := len(came)
	if more {
		n, _ = slices.BinarySearchFunc(came, until, func(line logLine, t time.Time) int { return line.at.Compare(t) })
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

// gather reads on in all logs. If more is true, some log has unread lines, none of them before until.
func (l *mergedLog) gather() (came []logLine, until time.Time, more bool) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, r := range l.store.Jobs().Replicas {
		own := l.of[r.Replica]
		if own == nil {
			own = &logCursor{}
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
				until = own.last
				more = true
			}
		})
	}
	all.Wait()
	slices.SortStableFunc(came, func(a, b logLine) int { return cmp.Compare(a.from, b.from) }) // whoever answered first
	return came, until, more
}

// readOn reads on in one coordinator's log. If that fails, it returns a line that says why.
func (l *mergedLog) readOn(own *logCursor, r jobs.Announce) (lines []logLine, whole bool) {
	name := replica.Name(raft.ServerID(r.Replica))
	piece, err := l.ask(own, r)
	if err != nil {
		own.rests = time.Now().Add(logBackoff)
		if err.Error() == own.failed || l.ctx.Err() != nil {
			return nil, true
		}
		own.failed = err.Error()
		var said bytes.Buffer
		slog.New(slog.NewTextHandler(&said, nil)).
			Warn("what this coordinator has to say of the job is missing here", "cause", err)
		return []logLine{{time.Now(), name, strings.TrimSuffix(said.String(), "\n")}}, true
	}
	own.read += int64(len(piece))
	own.failed = ""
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

func (l *mergedLog) ask(own *logCursor, r jobs.Announce) ([]byte, error) {
	if r.Replica == l.self.Replica {
		return l.readOwn(l.id, own.read)
	}
	c, err := l.client(r.Port)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, logTime)
	defer cancel()
	return c.OwnLog(ctx, l.id, own.read)
}
