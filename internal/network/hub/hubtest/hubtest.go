// Package hubtest is a Hugging Face Hub with one repository, for tests.
package hubtest

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// The repository, and its only commit, which main names.
const (
	Repo   = "some-one/model.v1"
	Commit = "0123456789abcdef0123456789abcdef01234567"
)

// Hub serves safetensors files as the real one serves those in LFS: from another host.
type Hub struct {
	*httptest.Server
	Files    map[string][]byte
	Spaces   map[string][]byte // files outside the repository, by their paths
	Token    string            // that it demands, if any
	Requests atomic.Int64
	// Fail, if set, returns the status with which a request fails, or 0.
	Fail func(answer http.Header) int
	// Large sends a file in LFS; nil sends it as it is.
	Large func(w http.ResponseWriter, r *http.Request, content []byte)
}

// Start starts a hub that ends with the test.
func Start(t testing.TB, files map[string][]byte) *Hub {
	h := &Hub{Files: files}
	cdn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the token was sent to another host")
		}
		if content := h.Files[r.URL.Path[1:]]; h.Large != nil {
			h.Large(w, r, content)
		} else {
			w.Write(content)
		}
	}))
	t.Cleanup(cdn.Close)
	mux := http.NewServeMux()
	for _, revision := range []string{"main", Commit} {
		mux.HandleFunc("/api/models/"+Repo+"/revision/"+revision, h.list)
	}
	mux.HandleFunc("/"+Repo+"/resolve/"+Commit+"/{file...}", func(w http.ResponseWriter, r *http.Request) {
		name := r.PathValue("file")
		content := h.Files[name]
		if strings.HasSuffix(name, ".safetensors") {
			w.Header().Set("X-Linked-Etag", fmt.Sprintf(`"%x"`, sha256.Sum256(content)))
			w.Header().Set("X-Linked-Size", fmt.Sprint(len(content)))
			http.Redirect(w, r, cdn.URL+"/"+name+"?signature=secret", http.StatusFound)
			return
		}
		w.Header().Set("ETag", fmt.Sprintf(`W/"%x"`, sha1.Sum(fmt.Appendf(nil, "blob %d\x00%s", len(content), content))))
		w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		w.Write(content)
	})
	mux.HandleFunc("/spaces/", func(w http.ResponseWriter, r *http.Request) { w.Write(h.Spaces[r.URL.Path[1:]]) })
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.Requests.Add(1)
		if h.Fail != nil {
			if status := h.Fail(w.Header()); status != 0 {
				w.WriteHeader(status)
				return
			}
		}
		if h.Token != "" && r.Header.Get("Authorization") != "Bearer "+h.Token {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(h.Close)
	return h
}

func (h *Hub) list(w http.ResponseWriter, _ *http.Request) {
	var siblings []map[string]string
	for name := range h.Files {
		siblings = append(siblings, map[string]string{"rfilename": name})
	}
	json.NewEncoder(w).Encode(map[string]any{"sha": Commit, "siblings": siblings})
}
