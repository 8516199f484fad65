package hub

import (
	"bytes"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// mirrorOf serves a hub's answers after change has edited them. The first download of the weights is cut.
func mirrorOf(t *testing.T, change func(r *http.Request, answer *httptest.ResponseRecorder)) *Client {
	h, c := pipelineHub(t)
	cut := false
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		stored := r.URL.Path == "/storage"
		if stored {
			answer.Header().Set("ETag", strings.Repeat("b", 64))
			answer.Header().Set("Content-Length", fmt.Sprint(len(weights)))
			answer.Write(weights)
		} else {
			h.Config.Handler.ServeHTTP(answer, r)
		}
		if answer.Code == http.StatusFound {
			answer.Header().Set("Location", "/storage")
		}
		change(r, answer)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		w.(http.Flusher).Flush()
		if stored && r.Method == http.MethodGet && !cut {
			cut = true
			answer.Body.Truncate(1000)
		}
		w.Write(answer.Body.Bytes())
	}))
	t.Cleanup(mirror.Close)
	c.Endpoint = mirror.URL
	c.Retries = 1
	return c
}

func TestMirrorsThatDifferFromTheHub(t *testing.T) {
	type answer = httptest.ResponseRecorder
	without := func(names ...string) func(*http.Request, *answer) {
		return func(r *http.Request, a *answer) {
			for _, name := range names {
				if r.Method == http.MethodHead {
					a.Header().Del(name)
				}
			}
		}
	}
	onRange := func(status, first int) func(*http.Request, *answer) {
		return func(r *http.Request, a *answer) {
			if r.URL.Path == "/storage" && r.Header.Get("Range") != "" {
				a.Code = status
				a.Body.Next(first)
				a.Header().Set("Content-Length", fmt.Sprint(a.Body.Len()))
				a.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, len(weights)-1, len(weights)))
			}
		}
	}
	for name, change := range map[string]func(*http.Request, *answer){
		"no length":          without("Content-Length"),
		"no size at all":     without("Content-Length", "X-Linked-Size"),
		"no hash":            without("ETag", "X-Linked-Etag"),
		"ranges are refused": onRange(http.StatusRequestedRangeNotSatisfiable, 0),
		"ranges are unknown": onRange(http.StatusNotImplemented, 0),
		"an earlier range":   onRange(http.StatusPartialContent, 512),
		"a later range":      onRange(http.StatusPartialContent, 4096),
		"no HEAD": func(r *http.Request, a *answer) {
			if r.Method == http.MethodHead {
				a.Code = http.StatusMethodNotAllowed
			}
		},
		"a plain SHA-1":          func(_ *http.Request, a *answer) { a.Header().Set("ETag", fmt.Sprintf("%x", sha1.Sum(a.Body.Bytes()))) },
		"an ETag that is a path": func(_ *http.Request, a *answer) { a.Header().Set("ETag", "../x") },
	} {
		model, err := fetch(t, mirrorOf(t, change), "")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		content, err := os.ReadFile(filepath.Join(model.Folder, "unet", weightsFile))
		if !bytes.Equal(content, weights) || model.Pinned.SHA256 != fmt.Sprintf("%x", sha256.Sum256(weights)) {
			t.Errorf("%s: other weights have come (%v)", name, err)
		}
	}
	_, err := fetch(t, mirrorOf(t, without("ETag", "Content-Length")), "")
	refused(t, err, "neither a hash nor a size")
}
