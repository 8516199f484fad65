// Package blobs replicates opaque files between coordinators: content-addressed
// ones (package checkpoint), private ones, such as a run's key, and public ones, the
// pieces of bases. The leader writes; a file is written once a quorum of the voters
// has it on disk.
//
// Every request that changes something carries the leader's term, and a replica
// refuses a lower one than it has ever seen. So once a new leader's Find was
// answered by a quorum, a blob of the old one that is still on its way reaches
// no quorum: what Find did not see was never written and never will be.
package blobs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/replica"
)

// What an error means, beside its sentence.
var (
	// ErrDeposed: a replica knows a newer leader. Whoever gets it leads no more.
	ErrDeposed = errors.New("there is a newer leader")
	// ErrNoQuorum: the file is on fewer replicas than needed, and may be found
	// later or not.
	ErrNoQuorum = errors.New("too few replicas have the file")
	// ErrNotFound: no replica that answered has the file whole.
	ErrNotFound = errors.New("no replica that answers has this file whole")
)

// MaxBlob is how many bytes a file may have.
const MaxBlob = 1 << 30

const (
	maxPrivate = 256 << 20
	maxAnswer  = 1 << 10

	// How long one transfer may take: what a slow disk and a busy machine need,
	// and the time of the bytes on a slow network.
	transferTime = 20 * time.Second
	slowestRate  = 1 << 20 // bytes a second
	// While a file comes from one replica for so long, another is asked too.
	hedgeTime = 2 * time.Second
	// How long Find waits for those who have not answered when a quorum has
	// nothing: a file found saves a charge.
	lingerTime = 500 * time.Millisecond
)

func timeFor(bytes int64) time.Duration {
	return transferTime + time.Duration(bytes/slowestRate)*time.Second
}

// Arrival is a blob that a replica has just made durable for its leader.
type Arrival struct {
	Path     string
	Ref      checkpoint.Ref
	Sections []checkpoint.Section
}

// Trouble is what a leader learns of one replica that did not take a blob.
type Trouble struct {
	Replica string
	Path    string
	Ref     checkpoint.Ref
	// Disagrees: it has the blob, but gave another answer than the leader wants.
	Disagrees bool
	Err       error
}

// Options say who a replica is among which others.
type Options struct {
	Dir     string // the state folder: all paths are below it
	Self    raft.ServerID
	Servers func() []replica.Server        // all replicas, also this one
	Term    func() uint64                  // the highest that this replica's raft knows
	Client  func(name string) *http.Client // to the coordinator called name
	// Arrived, if given, is called on a replica that does not lead for each blob
	// once it is durable, one at a time and in the leader's order, once more if it
	// is put once more. Its answer, of 1 KiB at most, goes back to the leader. An
	// error is told to the leader too.
	Arrived func(context.Context, Arrival) (answer []byte, err error)
	// Trouble, if given, is called on the leader for each replica that did not
	// take a blob or disagrees, also after Put returned.
	Trouble func(Trouble)
}

// Node is one replica's side of the files. It is safe for concurrent use.
type Node struct {
	o       Options
	fence   fence
	ctx     context.Context // of everything that runs in the background
	cancel  context.CancelFunc
	running sync.WaitGroup

	arriving sync.Mutex // held while Arrived runs

	ordering sync.Mutex // held while a change of private files is dealt out
	sequence uint64     // of the last one; guarded by ordering

	public sync.Mutex // guards what a collection of public files may remove

	mu      sync.Mutex
	closed  bool
	stores  map[string]*checkpoint.Store
	senders map[string]*sender
}

// Open reads the term that this replica promised to last.
func Open(o Options) (*Node, error) {
	if o.Arrived == nil {
		o.Arrived = func(context.Context, Arrival) ([]byte, error) { return nil, nil }
	}
	if o.Trouble == nil {
		o.Trouble = func(Trouble) {}
	}
	if err := checkpoint.MakeDirectory(o.Dir); err != nil {
		return nil, err
	}
	n := &Node{o: o, stores: map[string]*checkpoint.Store{}, senders: map[string]*sender{}}
	if err := checkpoint.RemoveTemporary(o.Dir); err != nil { // one may hold a secret
		return nil, err
	}
	if err := n.fence.open(filepath.Join(o.Dir, fenceFile), o.Term); err != nil {
		return nil, err
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n, nil
}

// Close ends what still runs for replicas that lag behind and waits for it.
func (n *Node) Close() {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.cancel()
	n.running.Wait()
}

// spawn runs f until Close has it waited for; after Close it does not run f.
func (n *Node) spawn(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed {
		n.running.Go(f)
	}
}

// both ends with ctx and with the node.
func (n *Node) both(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(n.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// Store is the one store at path in this process: opening a second one would
// remove what the first is writing.
func (n *Node) Store(path string) (*checkpoint.Store, error) {
	if err := validPath(path); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if s := n.stores[path]; s != nil {
		return s, nil
	}
	dir := filepath.Join(n.o.Dir, filepath.FromSlash(path))
	if err := checkpoint.MakeDirectory(dir); err != nil {
		return nil, err
	}
	s, err := checkpoint.OpenStore(dir)
	if err != nil {
		return nil, err
	}
	n.stores[path] = s
	return s, nil
}

const (
	maxPath      = 512
	maxPathParts = 8
)

// pathPattern allows names of letters, digits, '-', '_' and '.', with slashes between; none begins with
// a point or a dash.
var pathPattern = regexp.MustCompile(`^\w[\w.-]*(/\w[\w.-]*)*$`)

func validPath(path string) error {
	if !pathPattern.MatchString(path) || strings.Count(path, "/") >= maxPathParts || len(path) > maxPath {
		return fmt.Errorf("%.64q is not a path of replicated files", path)
	}
	return nil
}
