package api

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is a cluster of fake replicas around one true state machine.
type site struct {
	authorityFolder string // made by application
	t               *testing.T
	authority       *certs.Authority
	enroller        *certs.Authority

	mu       sync.Mutex
	machine  jobs.Machine
	entries  int // in the log, refused ones too
	now      time.Time
	leader   string
	replicas []*fake
	content  map[string][]byte // of files, by hash
	puts     int               // blobs that came
	moveAt   int               // the blob with which the leadership moves to c2; 0: never
	garbles  string            // a replica that gives damaged pieces
	log      string
	ledger   []byte
	calls    []string
}

// fake is one replica.
type fake struct {
	*site
	name string
	port *peer.Port
	done chan error
}

// newSite starts replicas called c1, c2, … of which the first leads.
func newSite(t *testing.T, replicas int) *site {
	t.Helper()
	root, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	enroller, err := root.Enroller()
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, authority: root, enroller: enroller, now: time.Now(), leader: "c1", content: map[string][]byte{}}
	for i := range replicas {
		f := &fake{site: s, name: fmt.Sprint("c", i+1), done: make(chan error, 1)}
		if f.port, err = peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: s.issue(f.name, certs.Coordinator)}); err != nil {
			t.Fatal(err)
		}
		h := NewHandler(Options{
			Cluster: f, From: peer.From, Page: f.page, Admit: s.admit, Now: func() time.Time { return s.now },
			Form:     func(context.Context) error { return nil },
			SiteKeys: fakeKeys{}, FinishSampling: func(context.Context, jobs.ID) error { return nil },
			CheckImages: func(context.Context, ImageCheckRequest) (ImageCheck, error) {
				return ImageCheck{Done: true, Nodes: []NodeImages{{Name: "c1", Role: "coordinator", State: ImagesPresent}}}, nil
			},
		})
		go func() { f.done <- f.port.Serve(h) }()
		s.replicas = append(s.replicas, f)
		t.Cleanup(f.close)
	}
	return s
}

func (f *fake) close() {
	if f.done == nil {
		return
	}
	f.port.Close()
	if err := <-f.done; err != nil {
		f.t.Error(err)
	}
	f.done = nil
}

func (s *site) issue(name string, role certs.Role) *certs.Identity {
	s.t.Helper()
	id, err := s.authority.Issue(name, role)
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

func (s *site) addresses(names ...string) (list []string) {
	for _, f := range s.replicas {
		for _, n := range names {
			if f.name == n {
				list = append(list, f.port.Addr())
			}
		}
	}
	return list
}

// client speaks as name to the replicas.
func (s *site) client(id *certs.Identity, replicas ...string) *Client {
	s.t.Helper()
	h := peer.NewClient(id, "")
	s.t.Cleanup(h.CloseIdleConnections)
	return s.clientOver(h, replicas...)
}

func (s *site) clientOver(h *http.Client, replicas ...string) *Client {
	c, err := NewClient(ClientOptions{Addresses: s.addresses(replicas...), HTTP: h, Patience: 20 * time.Second})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func (s *site) setLeader(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leader = name
}

// leads is nil or the NotLeader of a replica that does not lead.
func (f *fake) leads() error {
	if f.leader == f.name {
		return nil
	}
	for _, other := range f.replicas {
		if other.name == f.leader {
			return NotLeader{other.port.Addr()}
		}
	}
	return NotLeader{}
}

func (f *fake) View() jobs.View {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machine.View()
}

func (f *fake) Current(context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.leads()
}

func (f *fake) Propose(_ context.Context, e jobs.Entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.leads(); err != nil {
		return err
	}
	raw, err := jobs.Encode(e)
	if err != nil {
		return err
	}
	f.entries++
	if a := f.machine.Apply(raw); a.Err != nil {
		return Refused{a.Err}
	}
	return nil
}

func (f *fake) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := Status{Cluster: f.authority.Cluster, Replica: f.name, Leader: f.leader, Term: 3, Bus: []string{"tls://127.0.0.1:4222"}}
	for _, other := range f.replicas {
		role := Follows
		if other.name == f.leader {
			role = Leads
		}
		s.Replicas = append(s.Replicas, Replica{ID: other.name + "-01234567", Name: other.name, Address: other.port.Addr(), Role: role})
	}
	return s
}

func (f *fake) Log(ctx context.Context, job jobs.ID, follow bool) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(f.log + " of " + f.name + "\n")), nil
}

func (f *fake) File(_ context.Context, _ jobs.ID, file jobs.File) (io.ReadCloser, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.leads(); err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(f.content[file.Path])), nil
}

func (f *fake) PutBlob(_ context.Context, b []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.leads(); err != nil {
		return err
	}
	f.puts++
	if f.puts == f.moveAt { // the leadership moves, and the piece is lost
		f.leader = "c2"
		return f.leads()
	}
	hash := sha256.Sum256(b)
	f.content[string(hash[:])] = b
	return nil
}

func (f *fake) HoldBlobs(_ context.Context, hashes [][32]byte) (missing []int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, hash := range hashes {
		if f.content[string(hash[:])] == nil {
			missing = append(missing, k)
		}
	}
	return missing, f.leads()
}

func (f *fake) Blob(_ context.Context, hash [32]byte) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.content[string(hash[:])]
	if f.garbles == f.name && !bytes.HasPrefix(b, []byte("dploda base")) {
		b = append([]byte("garbled "), b...)
	}
	if b == nil {
		return nil, errors.New("no replica that answers has this file whole")
	}
	return b, nil
}

func (f *fake) Ledger() []byte { return f.ledger }

// begunRun is in the fake's ledger.
var begunRun = jobs.ID{0xbe}

// Began knows one run, by whatever config.
func (f *fake) Began(run jobs.ID, _ jobs.Hash) bool { return run == begunRun }

func (f *fake) Register(_ context.Context, d NewDomain) error { return f.call("register %v", d) }

func (f *fake) Revise(_ context.Context, name string, r Revision) error {
	return f.call("revise %s %v", name, r)
}

func (f *fake) WithdrawPerson(_ context.Context, w tags.Withdrawal) error {
	return f.call("withdraw %d from %s", len(w.Tags), w.Domain)
}

func (f *fake) CloseRun(_ context.Context, run string) error { return f.call("close %s", run) }

func (f *fake) call(format string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.leads(); err != nil {
		return err
	}
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
	return nil
}

func (f *fake) AddReplica(_ context.Context, r NewReplica) error { return f.call("add %v", r) }
func (f *fake) RemoveReplica(_ context.Context, id string) error { return f.call("remove %s", id) }
func (f *fake) TransferLeadership(_ context.Context, id string) error {
	return f.call("transfer %q", id)
}
func (f *fake) Certify(worker string, key ed25519.PublicKey) (certs.Grant, error) {
	return f.enroller.Admit(key, worker)
}

func readConfig(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", "..", "cmd", "dploda", "testdata", "tiny.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Replace(string(b), "testdata/base", "builtin:demo", 1)
}

// operator is a client of an operator, and the id of a job that it submitted.
func (s *site) operator(replicas ...string) *Client {
	return s.client(s.issue("op", certs.Operator), replicas...)
}

func TestAJobFromASecondHand(t *testing.T) {
	s := newSite(t, 3)
	s.now = time.Unix(1e9, 0)
	c := s.operator("c2") // which sends it on to c1
	ctx := t.Context()
	q := SubmitRequest{Job: jobs.ID{1}, Kind: jobs.Run, Config: readConfig(t)}
	j, err := c.Submit(ctx, q)
	if err != nil || j.State != jobs.Queued || j.Position != 1 || j.By != "op" || j.Name != "tiny" || j.Time != 1e9 {
		t.Fatal(j, err)
	}
	s.now = s.now.Add(time.Hour)
	if again, err := c.Submit(ctx, q); err != nil || again.Time != 1e9 {
		t.Fatal("a repeated submission: ", again, err)
	}
	if list, err := c.Jobs(ctx); err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	id := j.Job.String()
	if j, err = c.Stop(ctx, id[:8]); err != nil || j.State != jobs.StoppedAt {
		t.Fatal(j, err)
	}
	// The leader is gone: who was told of one address finds the next leader by
	// what the cluster told.
	if _, err := c.Status(ctx); err != nil {
		t.Fatal(err)
	}
	s.replicas[0].close()
	s.setLeader("")
	waiting := make(chan string, 1)
	c.waiting = func(reason string) { waiting <- reason }
	result := make(chan error, 1)
	go func() {
		_, err := c.Start(ctx, id)
		result <- err
	}()
	if reason := <-waiting; !strings.Contains(reason, "no leader at the moment") {
		t.Error(reason)
	}
	s.setLeader("c3")
	if err := <-result; err != nil {
		t.Fatal(err)
	}
	if st, err := c.Status(ctx); err != nil || st.Replica != "c3" {
		t.Fatal(st, err)
	}
	s.setLeader("")
	if st, err := c.Status(ctx); err != nil || st.Leader != "" || st.Replica == "" {
		t.Fatal("a status without a leader: ", st, err)
	}
}
