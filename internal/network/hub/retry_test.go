package hub

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/hub/hubtest"
)

func TestEveryRequestIsRetried(t *testing.T) {
	for _, status := range []int{408, 429, 500, 503} {
		h, c := pipelineHub(t)
		c.Retries = 1
		h.Fail = func(http.Header) int { return status * int(h.Requests.Load()%2) }
		_, err := fetch(t, c, "")
		must(t, err)
	}
}

func TestRetriesBackOffAndEnd(t *testing.T) {
	h, c := pipelineHub(t)
	h.Fail = func(http.Header) int { return 502 }
	var waits []time.Duration
	c.Retries, c.Backoff, c.Retrying = 5, 1, func(_ error, wait time.Duration) { waits = append(waits, wait) }
	_, err := fetch(t, c, "")
	refused(t, err, "502 Bad Gateway")
	h.Close()
	_, err = fetch(t, c, "") // without a network it does not wait
	refused(t, err, "cannot be reached")
	if !slices.Equal(waits, []time.Duration{1, 2, 4, 8, 8}) {
		t.Errorf("it waited %v", waits)
	}
}

func TestRateLimitsAreWaitedFor(t *testing.T) {
	for header, want := range map[[2]string]time.Duration{
		{"Retry-After", "30"}: 31 * time.Second, {"RateLimit", `"api";r=0;t=55`}: 56 * time.Second,
		{"RateLimit", `"api";r=10;t=55`}: time.Second, {"Retry-After", "86400"}: 0,
	} {
		h, c := pipelineHub(t)
		h.Fail = func(answer http.Header) int { answer.Set(header[0], header[1]); return 429 }
		ctx, cancel := context.WithCancel(t.Context())
		var got time.Duration
		c.Retries, c.Backoff, c.Retrying = 1, time.Second, func(_ error, wait time.Duration) { got = wait; cancel() }
		if _, err := c.Fetch(ctx, Ref{Repo: hubtest.Repo, Revision: "main"}, Base); err == nil || got != want {
			t.Errorf("%v: waits %v, %v", header, got, err)
		}
		cancel()
	}
}

func TestACutDownloadResumes(t *testing.T) {
	h, c := pipelineHub(t)
	c.Retries = 1
	var requests atomic.Int64
	h.Large = func(w http.ResponseWriter, r *http.Request, content []byte) {
		requests.Add(1)
		whole := httptest.NewRecorder()
		http.ServeContent(whole, r, "", time.Time{}, bytes.NewReader(content))
		w.Header().Set("Content-Length", fmt.Sprint(whole.Body.Len()))
		w.WriteHeader(whole.Code)
		w.Write(whole.Body.Next(len(content) / 10))
	}
	if _, err := fetch(t, c, ""); err != nil || requests.Load() != 10 {
		t.Errorf("ten parts took %d requests: %v", requests.Load(), err)
	}
}

func TestTheNextFetchResumes(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		h, c := pipelineHub(t)
		h.Large = func(w http.ResponseWriter, _ *http.Request, content []byte) {
			if damaged {
				content = bytes.ToUpper(content)
			}
			w.Write(content[:1000])
		}
		_, err := fetch(t, c, "")
		refused(t, err, "unexpected EOF")
		ranges := make(chan string, 3)
		h.Large = func(w http.ResponseWriter, r *http.Request, content []byte) {
			ranges <- r.Header.Get("Range")
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
		}
		_, err = fetch(t, c, "")
		if must(t, err); <-ranges != "bytes=1000-" || damaged != (len(ranges) == 1) {
			t.Errorf("damaged %v: it did not ask for the rest alone, or not for all after that", damaged)
		}
	}
}

func TestAServerMayIgnoreRanges(t *testing.T) {
	h, c := pipelineHub(t)
	c.Retries = 1
	h.Large = func(w http.ResponseWriter, r *http.Request, content []byte) {
		if r.Header.Get("Range") == "" {
			content = content[:100]
		}
		w.Write(content)
	}
	_, err := fetch(t, c, "")
	must(t, err)
}

func TestRefusalsNameTheirCause(t *testing.T) {
	for _, row := range []struct {
		status             int
		cause, token, want string
	}{
		{401, "GatedRepo", "", "is gated: request access"},
		{403, "GatedRepo", "secret", "this token has no access"},
		{401, "", "secret", "does not accept the token"},
		{401, "", "", "a private model needs HF_TOKEN"},
		{404, "RepoNotFound", "secret", "check the name"},
		{404, "RevisionNotFound", "", "no such branch"},
	} {
		h, c := pipelineHub(t)
		c.Token, c.Retries = row.token, 5
		h.Fail = func(answer http.Header) int { answer.Set("X-Error-Code", row.cause); return row.status }
		_, err := fetch(t, c, "")
		requests := int64(1)
		if errors.Is(err, errToken) {
			requests++ // without it
		}
		if refused(t, err, row.want); h.Requests.Load() != requests {
			t.Errorf("%+v was retried", row)
		}
	}
}
