package kube

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dploda/dploda/internal/network/freeport"
)

// namespace stands in for Kubernetes' API.
type namespace struct {
	mu      sync.Mutex
	secrets map[string]secret
}

func (n *namespace) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	name := strings.TrimPrefix(r.URL.Path, "/")
	if r.Method != http.MethodGet {
		var s secret
		_ = json.NewDecoder(r.Body).Decode(&s)
		name, _ = s.Metadata["name"].(string)
		if _, exists := n.secrets[name]; exists == (r.Method == http.MethodPost) {
			w.WriteHeader(http.StatusConflict)
			return
		}
		n.secrets[name] = s
	}
	s, exists := n.secrets[name]
	if !exists {
		w.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(w).Encode(s)
}

func (n *namespace) names() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(n.secrets)), " ")
}

// waiting ends a setup when it begins to wait for the coordinators, which no test here has.
type waiting struct{ end context.CancelFunc }

func (w waiting) Write(line []byte) (int, error) {
	if strings.HasPrefix(string(line), "waiting") {
		w.end()
	}
	return len(line), nil
}

// setUp runs the Job, and reports whether it would form the cluster.
func (n *namespace) setUp(t *testing.T) bool {
	t.Helper()
	server := httptest.NewServer(n)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(t.Context())
	defer end()
	setup := Setup{
		Secrets:      &Secrets{url: server.URL, tokenFile: token, http: server.Client()},
		Coordinators: []string{freeport.Address(t)}, // whose pod is called 127
		Scratch:      t.TempDir(),
		Out:          waiting{end},
	}
	if err := setup.Run(ctx); err != nil && ctx.Err() == nil {
		t.Fatal(err)
	}
	return ctx.Err() != nil
}

func TestOnlyANewAuthorityFormsACluster(t *testing.T) {
	n := &namespace{secrets: map[string]secret{}}
	const all = "127 dploda-authority dploda-operator dploda-pool"
	if !n.setUp(t) || n.names() != all {
		t.Fatalf("a first installation forms no cluster, or has the Secrets %s", n.names())
	}
	key := string(n.secrets["127"].Data["node.key"])
	if !n.setUp(t) || string(n.secrets["127"].Data["node.key"]) != key {
		t.Error("a Job that was interrupted does not go on where it was")
	}

	delete(n.secrets[authoritySecret].Data, firstStart)
	delete(n.secrets, "127")
	delete(n.secrets, operatorSecret)
	if n.setUp(t) || n.names() != all {
		t.Errorf("new identities form a second cluster, or the Secrets are %s", n.names())
	}

	delete(n.secrets, authoritySecret)
	delete(n.secrets, poolSecret)
	if n.setUp(t) || n.names() != "127 dploda-operator dploda-pool" {
		t.Errorf("an authority that is kept elsewhere forms a cluster, or the Secrets are %s", n.names())
	}
}
