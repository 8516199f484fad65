package api

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// openBase is a base of n bytes of weights, all pieces alike.
func openBase(t *testing.T, n int) *bases.Source {
	t.Helper()
	dir, paths := t.TempDir(), map[string]string{}
	for name, b := range map[string][]byte{"config.json": []byte("{}"), "diffusion_pytorch_model.safetensors": make([]byte, n)} {
		paths[name] = filepath.Join(dir, name)
		if err := os.WriteFile(paths[name], b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b, err := bases.Open(dir, paths)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestUpload: what the cluster lacks is uploaded, to the next leader where one is
// deposed meanwhile, and nothing twice. A worker passes a coordinator over that
// gives damaged pieces.
func TestUpload(t *testing.T) {
	s := newSite(t, 3)
	ctx, c, base := t.Context(), s.operator("c1", "c2", "c3"), openBase(t, 2*bases.PieceSize+1)
	s.moveAt = 2
	var begun []int64
	upload := func() {
		t.Helper()
		if err := c.Upload(ctx, base, func(bytes int64) { begun = append(begun, bytes) }); err != nil {
			t.Fatal(err)
		}
	}
	upload()
	if want := base.Size(); len(begun) != 1 || begun[0] != want {
		t.Errorf("told %d, want %d", begun, want)
	}
	// Three pieces, two of them equal, one sent again to the new leader; the manifest.
	if s.puts != 5 {
		t.Errorf("%d blobs came", s.puts)
	}
	upload()
	if s.puts != 6 || len(begun) != 1 {
		t.Errorf("%d blobs came after a second upload", s.puts)
	}
	w := s.client(s.issue("w1", certs.Worker), "c1", "c2", "c3")
	s.mu.Lock()
	s.garbles = "c1"
	s.mu.Unlock()
	text, err := w.Manifest(ctx, base.Hash())
	if err != nil || !bytes.Equal(text, base.Encode()) {
		t.Error(err)
	}
	for k, hash := range base.Pieces() {
		b, err := w.Piece(ctx, base.Hash(), k, hash)
		if err != nil || bases.Hash(sha256.Sum256(b)) != hash {
			t.Error(k, err)
		}
	}
	h := peer.NewClient(s.issue("w2", certs.Worker), "")
	defer h.CloseIdleConnections()
	if status, text := s.request(h, "GET", "/v1/bases/"+base.Hash().String()+"/99", http.NoBody, 0); status != http.StatusNotFound || !strings.Contains(text, "no such piece") {
		t.Error(status, text)
	}
}

// TestJobsNameBasesByHash: a job whose base the nodes could not fetch never gets
// into the queue.
func TestJobsNameBasesByHash(t *testing.T) {
	s := newSite(t, 1)
	ctx, c, base := t.Context(), s.operator("c1"), openBase(t, 10)
	q := SubmitRequest{Job: jobs.ID{1}, Kind: jobs.Run}
	submit := func(name string) error {
		q.Config = strings.Replace(readConfig(t), "builtin:demo", name, 1)
		_, err := c.Submit(ctx, q)
		return err
	}
	for name, want := range map[string]string{
		"/srv/base":          "base /srv/base is a folder, which this cluster does not have: let 'dploda submit' upload it",
		"sha256:abcd":        "is not sha256: and 64 hexadecimal digits",
		base.Hash().Name():   "no coordinator in reach has the base " + base.Hash().Name(),
		"\"sha256:../../x\"": "is not sha256:",
	} {
		if err := submit(name); !errors.As(err, new(Refused)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	q.Job = begunRun
	if err := submit("/srv/base"); err != nil {
		t.Errorf("a run that one process began goes on with its folder: %v", err)
	}
	q.Job = jobs.ID{1}
	if err := c.Upload(ctx, base, nil); err != nil {
		t.Fatal(err)
	}
	if err := submit(base.Hash().Name()); err != nil {
		t.Error(err)
	}
	hash := base.Pieces()[0]
	s.mu.Lock()
	delete(s.content, string(hash[:]))
	s.mu.Unlock()
	q.Job = jobs.ID{2}
	if err := submit(base.Hash().Name()); err == nil || !strings.Contains(err.Error(), "whole: submit again") {
		t.Error("a piece is missing: ", err)
	}
}

// TestPretrainingsNameTheirStartByHash: as runs do their base, and a pre-training may
// begin from none. A run of the ledger gives none the right to name a folder.
func TestPretrainingsNameTheirStartByHash(t *testing.T) {
	s := newSite(t, 1)
	ctx, c, base := t.Context(), s.operator("c1"), openBase(t, 10)
	submit := func(id jobs.ID, start string) error {
		q := SubmitRequest{Job: id, Kind: jobs.Pretrain, Config: publicTraining + start}
		_, err := c.Submit(ctx, q)
		return err
	}
	named := "start: " + base.Hash().Name() + "\n"
	for start, want := range map[string]string{
		"start: /srv/base\n":   "base /srv/base is a folder, which this cluster does not have: let 'dploda submit' upload it",
		"start: sha256:abcd\n": "is not sha256: and 64 hexadecimal digits",
		named:                  "no coordinator in reach has the base " + base.Hash().Name(),
	} {
		for _, id := range []jobs.ID{{1}, begunRun} {
			if err := submit(id, start); !errors.As(err, new(Refused)) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", start, err)
			}
		}
	}
	if err := c.Upload(ctx, base, nil); err != nil {
		t.Fatal(err)
	}
	for k, start := range []string{named, "start: builtin:demo\n", ""} {
		if err := submit(jobs.ID{byte(k + 1)}, start); err != nil {
			t.Errorf("%s: %v", start, err)
		}
	}
}

const publicTraining = `
name: tiny
data: {kind: drawn-public, public: true, train_images: 100, classes: 4}
unet:
  sample_size: 14
  block_out_channels: [8, 8]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
  norm_num_groups: 4
codec: {unshuffle: 2}
`

// TestUploadRefuses: bytes that are not what they are said to be, and too many.
func TestUploadRefuses(t *testing.T) {
	s := newSite(t, 1)
	op := peer.NewClient(s.issue("op", certs.Operator), "")
	defer op.CloseIdleConnections()
	empty := bases.Hash(sha256.Sum256(nil)).String()
	for _, tc := range []struct {
		path, body, want string
		status           int
	}{
		{"/v1/pieces/" + empty, "x", "is not the one that it is said to be", http.StatusBadRequest},
		{"/v1/pieces/" + empty, "", "is not the one that it is said to be", http.StatusBadRequest},
		{"/v1/pieces/" + empty, strings.Repeat("x", maxBody+1), "a request may have", http.StatusRequestEntityTooLarge},
		{"/v1/bases", "{}", "this is not the manifest of a base", http.StatusBadRequest},
	} {
		if got, text := s.request(op, "POST", tc.path, strings.NewReader(tc.body), int64(len(tc.body))); got != tc.status || !strings.Contains(text, tc.want) {
			t.Errorf("%s: %d %s", tc.path, got, text)
		}
	}
	if s.puts != 0 {
		t.Error("something was taken")
	}
}
