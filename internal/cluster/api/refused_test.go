package api

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// request sends one request to the first replica and returns status and body.
func (s *site) request(h *http.Client, method, path string, body io.Reader, length int64) (int, string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "https://"+s.replicas[0].port.Addr()+path, body)
	if err != nil {
		s.t.Fatal(err)
	}
	r.ContentLength = length
	resp, err := h.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Error(err)
	}
	return resp.StatusCode, string(b)
}

// endless brings bytes and counts them. The transport may still read it when the
// answer is there.
type endless struct{ n atomic.Int64 }

func (e *endless) Read(b []byte) (int, error) {
	e.n.Add(int64(len(b)))
	return copy(b, bytes.Repeat([]byte{' '}, len(b))), nil
}

// pretraining is a config that nothing is wrong with.
const pretraining = `
name: tiny
data: {kind: drawn-public, public: true, train_images: 200, classes: 4}
unet:
  sample_size: 14
  block_out_channels: [16, 32]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
codec: {unshuffle: 2}
train: {images: 1152, batch: 48, warmup: 2}
`

func TestBadRequests(t *testing.T) {
	s := newSite(t, 1)
	h := peer.NewClient(s.issue("op", certs.Operator), "")
	defer h.CloseIdleConnections()
	good := readConfig(t)
	for _, tc := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"POST", "/v1/jobs", "", 400, "it is empty"},
		{"POST", "/v1/jobs", "\x00garbage", 400, "not what this version expects: invalid character"},
		{"POST", "/v1/jobs", `{"jbo":1}`, 400, `unknown field \"jbo\"`},
		{"POST", "/v1/jobs", `{} {}`, 400, "more after its end"},
		{"POST", "/v1/jobs", `{"job":"xyz"}`, 400, "32 hexadecimal digits are expected, not 3"},
		{"POST", "/v1/jobs", `{"kind":"mine"}`, 400, `it is \"run\"`},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"kind":"pretrain","config":%q}`, strings.Replace(pretraining, "drawn-public, public: true, train_images: 200, classes: 4", "folder, folder: /images, class_names: [a, b]", 1)), 400, "data.public must be true: a base is trained without privacy"},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"kind":"pretrain","config":%q}`, good), 400, "config:"},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"kind":"pretrain","config":%q}`, pretraining+"grids: 61\n"), 400, "a cluster keeps 60 pictures"},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"job":"%032x","test_seed":1,"kind":"pretrain","config":%q}`, 7, pretraining), 400, "it takes no test seed"},
		{"POST", "/v1/jobs", `{"kind":"run","config":"name: x\nstepps: 3\n"}`, 400, "config:2"},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"kind":"run","config":%q}`, good), 400, "a job needs an id"},
		{"POST", "/v1/jobs", fmt.Sprintf(`{"kind":"run","config":%q}`, good+"#"+strings.Repeat(" ", jobs.MaxConfig)), 400, "262144 are allowed"},
		{"GET", "/v1/jobs/ab", "", 404, "there is no job ab; "},
		{"GET", "/v1/jobs/abcd", "", 404, "there is no job abcd; 'dploda jobs' lists"},
		{"POST", "/v1/jobs/abcd/stop", "", 404, "there is no job abcd"},
		{"GET", "/v1/jobs/abcd/logs", "", 404, "there is no job abcd"},
		{"GET", "/v1/jobs/abcd/logs?here", "", 400, "with here the whole id of a job is needed"},
		{"GET", "/v1/jobs/" + strings.Repeat("0a", 16) + "/logs?here&from=-1", "", 400, "from is a number of bytes"},
		{"GET", "/v2/jobs", "", 404, "this version knows no GET /v2/jobs"},
		{"PUT", "/v1/jobs", "", 404, "this version knows no PUT /v1/jobs"},
		{"POST", "/v1/tokens", `{"token":"` + strings.Repeat("0", 64) + `","valid":-1}`, 400, "valid for up to"},
		{"POST", "/v1/tokens", `{"token":"` + strings.Repeat("0", 64) + `","valid":9223372036854775807}`, 400, "valid for up to"},
		{"POST", "/v1/workers/a.b/evict", "", 400, "cannot name a worker"},
		{"POST", "/v1/workers/w1/admit", "", 409, "worker w1 is not evicted"},
		{"POST", "/v1/replicas", `{}`, 400, "must give its id"},
		{"POST", "/join", `{}`, 400, "a worker's key has 32 bytes, not 0"},
		{"POST", "/join", `{"secret":"` + strings.Repeat("A", maxJoin) + `"}`, 413, "a request may have 4096 bytes"},
	} {
		status, body := s.request(h, tc.method, tc.path, strings.NewReader(tc.body), int64(len(tc.body)))
		if status != tc.status || !strings.Contains(body, tc.want) {
			t.Errorf("%s %s %s: %d %s; want %d and %q", tc.method, tc.path, tc.body, status, body, tc.status, tc.want)
		}
	}
	// 1 GB, announced or not, is refused before much of it is read.
	for _, announced := range []int64{1 << 30, -1} {
		body := &endless{}
		status, text := s.request(h, "POST", "/v1/jobs", io.LimitReader(body, 1<<30), announced)
		if status != 413 && !strings.Contains(text, "write") && !strings.Contains(text, "closed") && !strings.Contains(text, "reset") {
			t.Errorf("a body of 1 GB: %d %s", status, text)
		}
		if n := body.n.Load(); n > 64<<20 {
			t.Errorf("%d bytes of a body of 1 GB were taken", n)
		}
	}
	if n := s.replicas[0].View().Entries; n != 0 {
		t.Errorf("%d entries came of bad requests", n)
	}
}

// TestRoles: who may ask for what.
func TestRoles(t *testing.T) {
	s := newSite(t, 1)
	type answers map[string]int // by role
	ids := map[string]*http.Client{
		"operator": peer.NewClient(s.issue("op", certs.Operator), ""), "coordinator": peer.NewClient(s.issue("c9", certs.Coordinator), ""),
		"worker": peer.NewClient(s.issue("w1", certs.Worker), ""), "nobody": peer.NewJoinClient(s.issue("x", certs.Worker).AuthorityKey()),
	}
	for path, want := range map[string]answers{
		"GET /v1/jobs":                  {"operator": 200, "coordinator": 200, "worker": 403, "nobody": 403},
		"POST /v1/jobs":                 {"operator": 400, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/jobs/abcd":             {"operator": 404, "coordinator": 404, "worker": 403, "nobody": 403},
		"POST /v1/jobs/abcd/finish":     {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/jobs/abcd/stop":       {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/jobs/abcd/start":      {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/jobs/abcd/logs":        {"operator": 404, "coordinator": 404, "worker": 403, "nobody": 403},
		"GET /v1/jobs/abcd/files":       {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/jobs/abcd/files/share": {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/status":                {"operator": 200, "coordinator": 200, "worker": 403, "nobody": 403},
		"GET /v1/page/":                 {"operator": 200, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/page/jobs/none":        {"operator": 404, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/image-checks":         {"operator": 400, "coordinator": 400, "worker": 403, "nobody": 403},
		"POST /v1/tokens":               {"operator": 400, "coordinator": 400, "worker": 403, "nobody": 403},
		"GET /v1/replicas":              {"operator": 200, "coordinator": 200, "worker": 403, "nobody": 403},
		"POST /v1/replicas":             {"operator": 200, "coordinator": 403, "worker": 403, "nobody": 403},
		"DELETE /v1/replicas/c2-1":      {"operator": 200, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/replicas/c9-1/destroyed/" + strings.Repeat("0a", 16): {"operator": 403, "coordinator": 409, "worker": 403, "nobody": 403},
		"POST /v1/replicas/c9-1/destroyed/0":                           {"operator": 403, "coordinator": 400, "worker": 403, "nobody": 403},
		"POST /v1/replicas/c2-1/destroyed/" + strings.Repeat("0a", 16): {"operator": 403, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/leader/transfer":                                     {"operator": 400, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/workers/w1/evict":                                    {"operator": 200, "coordinator": 200, "worker": 403, "nobody": 403},
		"POST /v1/workers/w1/admit":                                    {"operator": 200, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/bus":                                                  {"operator": 200, "coordinator": 200, "worker": 200, "nobody": 403},
		"POST /join":                                                   {"operator": 400, "coordinator": 400, "worker": 400, "nobody": 400},
		"POST /v1/bases":                                               {"operator": 400, "coordinator": 403, "worker": 403, "nobody": 403},
		"POST /v1/pieces/abcd":                                         {"operator": 400, "coordinator": 403, "worker": 403, "nobody": 403},
		"GET /v1/bases/abcd":                                           {"operator": 400, "coordinator": 400, "worker": 400, "nobody": 403},
		"GET /v1/bases/abcd/0":                                         {"operator": 400, "coordinator": 400, "worker": 400, "nobody": 403},
	} {
		for role, status := range want {
			method, path, _ := strings.Cut(path, " ")
			body := ""
			if method == "POST" && path == "/v1/replicas" {
				body = `{"id":"c8-1","name":"c8","address":"127.0.0.1:1"}`
			}
			if strings.HasSuffix(path, "/admit") {
				s.evict("w1")
			}
			if got, text := s.request(ids[role], method, path, strings.NewReader(body), int64(len(body))); got != status {
				t.Errorf("%s %s by %s: %d %s; want %d", method, path, role, got, text, status)
			}
		}
	}
	for _, h := range ids {
		h.CloseIdleConnections()
	}
	c := s.client(s.issue("c9", certs.Coordinator), "c1")
	if err := c.AddReplica(t.Context(), NewReplica{ID: "c9-1", Name: "c9", Address: "127.0.0.1:1"}); err != nil {
		t.Error("a coordinator may not join as itself: ", err)
	}
}

func (s *site) evict(name string) {
	if err := s.replicas[0].Propose(s.t.Context(), jobs.Evict{Worker: name, Reason: "a test"}); err != nil {
		s.t.Fatal(err)
	}
}

func TestTokens(t *testing.T) {
	s := newSite(t, 2)
	ctx := t.Context()
	op := s.issue("op", certs.Operator)
	c := s.client(op, "c2")
	token := NewToken(op.AuthorityKey())
	for range 2 { // the client may ask again
		if err := c.CreateToken(ctx, token, "", time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	if got := fmt.Sprintf("%v %+v %s", token, token, token); strings.Contains(got, token.Reveal()[20:]) || got != "token token token" {
		t.Error("a token prints itself: ", got)
	}
	given, err := ParseToken(token.Reveal())
	if err != nil || given.Secret != token.Secret {
		t.Fatal(err)
	}
	join := func(tok Token, name string) (*certs.Identity, error) {
		h := &http.Client{Transport: &http.Transport{TLSClientConfig: certs.JoinTLS([]string{"http/1.1"}, tok.Authority)}}
		defer h.CloseIdleConnections()
		candidate := certs.NewCandidate()
		q := JoinRequest{Secret: tok.Secret[:], Worker: name, Key: candidate.Key()}
		var id *certs.Identity
		for range 2 { // again, as after a lost answer
			g, err := s.clientOver(h, "c2").Join(ctx, q)
			if err != nil {
				return nil, err
			}
			if id, err = candidate.Accept(g, tok.Authority); err != nil {
				return nil, err
			}
		}
		return id, nil
	}
	w1, err := join(given, "w1")
	if err != nil || w1.Name != "w1" || w1.Role != certs.Worker {
		t.Fatal(w1, err)
	}
	if urls, err := s.client(w1, "c2").Bus(ctx); err != nil || len(urls) != 1 {
		t.Error(urls, err)
	}
	if _, err := join(given, "w2"); err == nil || !strings.Contains(err.Error(), "the token was used before, by worker w1") {
		t.Error(err)
	}
	before := s.entries
	if _, err := join(NewToken(op.AuthorityKey()), "w2"); err == nil || !strings.Contains(err.Error(), "does not know the token") {
		t.Error(err)
	}
	if s.entries != before {
		t.Error("whoever invents a token writes into the log of all replicas")
	}
	late := NewToken(op.AuthorityKey())
	if err := c.CreateToken(ctx, late, "w3", time.Minute); err != nil {
		t.Fatal(err)
	}
	if _, err := join(late, "w4"); err == nil || !strings.Contains(err.Error(), "the token is for worker w3, not for w4") {
		t.Error(err)
	}
	s.now = s.now.Add(2 * time.Minute)
	if _, err := join(late, "w3"); err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Error(err)
	}
	other, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := other.Issue("x", certs.Operator)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := join(Token{given.Secret, stranger.AuthorityKey()}, "w5"); err == nil || !strings.Contains(err.Error(), "not of the authority that the token names") {
		t.Error(err)
	}
	for _, bad := range []string{"", "dploda-join-1.", token.Reveal() + "A", token.Reveal()[1:], strings.Repeat("x", 1000)} {
		if _, err := ParseToken(bad); err == nil || strings.Contains(err.Error(), "xxx") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// TestARevokedKeyDoesNotJoinAgain: a token may be used again by the key that used it, but
// not to get another certificate in the place of a revoked one.
func TestARevokedKeyDoesNotJoinAgain(t *testing.T) {
	s := newSite(t, 1)
	dir := t.TempDir()
	site, w := filepath.Join(dir, "site"), filepath.Join(dir, "w")
	if err := certs.Init(site, []certs.Node{{Name: "c1", Role: certs.Coordinator}}); err != nil {
		t.Fatal(err)
	}
	var err error
	if s.enroller, err = certs.LoadEnroller(filepath.Join(site, "c1")); err != nil {
		t.Fatal(err)
	}
	c1, err := certs.Load(filepath.Join(site, "c1"))
	if err != nil {
		t.Fatal(err)
	}
	token := NewToken(s.issue("op", certs.Operator).AuthorityKey())
	if err := s.operator("c1").CreateToken(t.Context(), token, "", time.Hour); err != nil {
		t.Fatal(err)
	}
	candidate := certs.NewCandidate()
	join := func() (certs.Grant, error) {
		return s.operator("c1").Join(t.Context(), JoinRequest{Secret: token.Secret[:], Worker: "w", Key: candidate.Key()})
	}
	grant, err := join()
	if err != nil {
		t.Fatal(err)
	}
	id, err := candidate.Accept(grant, c1.AuthorityKey())
	if err != nil {
		t.Fatal(err)
	}
	if err := id.Save(w, grant.Revoked); err != nil {
		t.Fatal(err)
	}
	if _, err := certs.Revoke(site, filepath.Join(w, "node.crt")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(site, "crl.pem"), filepath.Join(site, "c1", "crl.pem")); err != nil {
		t.Fatal(err)
	}
	if _, err := join(); !errors.As(err, new(Refused)) || !strings.Contains(err.Error(), "the key of worker w was revoked") {
		t.Errorf("the revoked worker joins again: %v", err)
	}
}

// archive is a stage's, with one file.
func archive(t *testing.T, name, content string) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content))}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte(content)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestFilesAndLogs(t *testing.T) {
	s := newSite(t, 2)
	ctx := t.Context()
	c := s.operator("c2")
	q := SubmitRequest{Job: jobs.ID{0xab, 0xcd}, Kind: jobs.Run, Config: readConfig(t)}
	if _, err := c.Submit(ctx, q); err != nil {
		t.Fatal(err)
	}
	lead := s.replicas[0]
	for _, e := range []jobs.Entry{jobs.Begin{Job: q.Job, Run: jobs.ID{7}}, jobs.StageDone{Job: q.Job, Stage: "sample", Files: []jobs.File{
		s.file("report.tar", archive(t, "share/grids/x.png", strings.Repeat("pixels", 100_000))), s.file("sample b%.tar", archive(t, "share/a b%.txt", "some text")), s.file("text.log", "a log"),
	}}} {
		if err := lead.Propose(ctx, e); err != nil {
			t.Fatal(err)
		}
	}
	folder := t.TempDir()
	n, err := c.Download(ctx, "abcd", folder)
	if err != nil || n != 2 {
		t.Fatal(n, err)
	}
	for path, want := range map[string]string{"share/a b%.txt": "some text", "share/grids/x.png": strings.Repeat("pixels", 100_000)} {
		if got, err := os.ReadFile(filepath.Join(folder, path)); err != nil || string(got) != want {
			t.Errorf("%s: %d bytes, %v", path, len(got), err)
		}
	}
	if entries, err := os.ReadDir(folder); err != nil || len(entries) != 1 {
		t.Error("more than share/ is left: ", entries, err)
	}
	// Files that are there are not mixed with a job's, a damaged archive is not
	// taken, and an interrupted fetch leaves no share/.
	if _, err := c.Download(ctx, "abcd", folder); !errors.Is(err, os.ErrExist) {
		t.Error(err)
	}
	s.content["report.tar"][600] ^= 1
	impatient := s.operator("c2")
	impatient.timeout = 0
	folder = t.TempDir()
	if _, err := impatient.Download(ctx, "abcd", folder); err == nil || !strings.Contains(err.Error(), "came damaged") {
		t.Error(err)
	}
	if entries, err := os.ReadDir(folder); err != nil || len(entries) != 0 {
		t.Error("a fetch that failed left ", entries, err)
	}
	h := peer.NewClient(s.issue("op", certs.Operator), "")
	defer h.CloseIdleConnections()
	for _, path := range []string{"private/identity.json", "share/../private/identity.json", "share/none", "..%2F..%2Fetc%2Fpasswd"} {
		if status, body := s.request(h, "GET", "/v1/jobs/abcd/files/"+path, nil, 0); status != 404 && status != 301 && status != 307 {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
	s.log = "a line"
	var out bytes.Buffer
	if err := c.Logs(ctx, "abcd", false, &out); err != nil || !strings.HasPrefix(out.String(), "a line of c") {
		t.Error(out.String(), err)
	}
	// A followed log goes on where the job does, and tells nothing twice.
	out.Reset()
	s.log = strings.Repeat("a long line\n", 1000)
	lines := &onWrite{w: &out, do: func() {
		if err := lead.Propose(ctx, jobs.Finish{Job: q.Job, Outcome: jobs.Complete, Text: "over"}); err != nil {
			t.Error(err)
		}
	}}
	if err := c.Logs(ctx, "abcd", true, lines); err != nil || strings.Count(out.String(), "a long line") != 1000 {
		t.Error(strings.Count(out.String(), "a long line"), err)
	}
}

// onWrite does something at the first write.
type onWrite struct {
	w  io.Writer
	do func()
}

func (o *onWrite) Write(b []byte) (int, error) {
	if o.do != nil {
		o.do()
		o.do = nil
	}
	return o.w.Write(b)
}

func (s *site) file(path, content string) jobs.File {
	s.content[path] = []byte(content)
	return jobs.File{Path: path, Hash: sha256.Sum256([]byte(content)), Size: int64(len(content))}
}

func TestNoCoordinator(t *testing.T) {
	s := newSite(t, 1)
	op := s.issue("op", certs.Operator)
	h := peer.NewClient(op, "")
	defer h.CloseIdleConnections()
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	try := func(h *http.Client, address string) error {
		t.Helper()
		c, err := NewClient(ClientOptions{Addresses: []string{address}, HTTP: h, Patience: time.Hour})
		if err == nil {
			_, err = c.Jobs(t.Context())
		}
		return err
	}
	other, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := other.Issue("op", certs.Operator)
	if err != nil {
		t.Fatal(err)
	}
	foreign := peer.NewClient(stranger, "")
	defer foreign.CloseIdleConnections()
	careless := &http.Client{Transport: &http.Transport{TLSClientConfig: stranger.ClientTLS([]string{"http/1.1"}, "")}}
	careless.Transport.(*http.Transport).TLSClientConfig.VerifyConnection = nil
	defer careless.CloseIdleConnections()
	worker := peer.NewClient(s.issue("w1", certs.Worker), "")
	defer worker.CloseIdleConnections()
	for _, tc := range []struct {
		h       *http.Client
		address string
		want    string
	}{
		{h, closed.Addr().String(), "no coordinator can be reached at " + closed.Addr().String()},
		{h, "nowhere", `"nowhere" is not the HOST:PORT of a coordinator`},
		{h, "a/b:1", `is not the HOST:PORT of a coordinator`},
		{foreign, s.replicas[0].port.Addr(), "is not of this cluster's authority"},
		{careless, s.replicas[0].port.Addr(), "no coordinator can be reached at"},
		{worker, s.replicas[0].port.Addr(), "worker w1 may not ask for this; it takes the certificate of an operator"},
	} {
		if err := try(tc.h, tc.address); err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v; want %q", tc.address, err, tc.want)
		}
	}
}

// TestAClockAnHourOff: a node's is refused, with one sentence, by whichever way it
// joins; an operator's changes nothing. A clock that is behind counts like one that is ahead.
func TestAClockAnHourOff(t *testing.T) {
	s := newSite(t, 1)
	ctx := t.Context()
	op, w1, c9 := s.issue("op", certs.Operator), s.issue("w1", certs.Worker), s.issue("c9", certs.Coordinator)
	h := peer.NewJoinClient(op.AuthorityKey())
	t.Cleanup(h.CloseIdleConnections)
	token := NewToken(op.AuthorityKey())
	for off, want := range map[time.Duration]string{
		-time.Hour: "is 1h0m0s ahead of that of coordinator c1, and may be off by 5m0s", time.Hour: "is 1h0m0s behind that of coordinator c1",
		-4 * time.Minute: "", 4 * time.Minute: "",
	} {
		s.mu.Lock()
		s.now = time.Now().Add(off)
		s.mu.Unlock()
		check := func(who string, err error) {
			t.Helper()
			if want == "" && err != nil || want != "" && (err == nil || !strings.HasPrefix(err.Error(), "the clock of "+who+" is 1h0m") && !strings.Contains(err.Error(), "59m59s") || !errors.As(err, new(Refused))) {
				t.Errorf("%v: %s: %v; want %q", off, who, err, want)
			}
		}
		_, err := s.client(w1, "c1").Bus(ctx)
		check("worker w1", err)
		check("coordinator c9", s.client(c9, "c1").AddReplica(ctx, NewReplica{ID: "c9-1", Name: "c9", Address: "127.0.0.1:1"}))
		_, err = s.clientOver(h, "c1").Join(ctx, JoinRequest{Secret: token.Secret[:], Worker: "w2", Key: make([]byte, 32)})
		if want != "" {
			check("a worker that joins", err)
		}
		if _, err := s.client(op, "c1").Status(ctx); err != nil {
			t.Error("an operator is refused: ", err)
		}
	}
}
