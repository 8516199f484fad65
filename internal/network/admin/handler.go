package admin

import (
	"fmt"
	"net/http"
	"runtime/pprof"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/dploda/dploda/internal/system/safeguard"
)

// profiles are the profiles that are served: where goroutines stand and which
// stacks made threads. Their counts depend on settings. All others tell of the
// images, however indirectly, and are not there:
//
//   - heap and allocs hold the sizes and counts of buffers, those of an
//     assignment's ids among them: the realised batch size;
//   - profile, trace, block and mutex measure time: a single step takes longer
//     when its sample is larger;
//   - cmdline shows the arguments, a worker's token among them;
//   - goroutine?debug=2 prints the words that functions were called with.
var profiles = []string{"goroutine", "threadcreate"}

// handler serves the paths of the admin port, by GET and HEAD alone.
func handler(h *Health, m *Metrics) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { answer(w, h.stuck()) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, append(h.stuck(), h.missing()...))
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.gatherer(), promhttp.HandlerOpts{DisableCompression: true}))
	for _, name := range profiles {
		mux.HandleFunc("GET /debug/pprof/"+name, func(w http.ResponseWriter, r *http.Request) { profile(w, r, name) })
	}
	return contained(mux)
}

// answer says ok, or what is wrong, a sentence a line, with status 503.
func answer(w http.ResponseWriter, sentences []string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if len(sentences) == 0 {
		_, _ = fmt.Fprintln(w, "ok")
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = fmt.Fprintln(w, strings.Join(sentences, "\n"))
}

// profile writes one of the profiles: as text with debug=1, else for go tool pprof.
func profile(w http.ResponseWriter, r *http.Request, name string) {
	debug := 0
	switch r.URL.Query().Get("debug") {
	case "", "0":
		w.Header().Set("Content-Type", "application/octet-stream")
	case "1":
		debug = 1
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	default:
		http.Error(w, "debug is 0 or 1: fuller dumps print the words that functions were called with, which may be private", http.StatusForbidden)
		return
	}
	_ = pprof.Lookup(name).WriteTo(w, debug) // fails only where the connection does
}

// contained turns a panic into status 500: net/http would print a trace with
// the arguments of functions.
func contained(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := safeguard.Contain(func() error { next.ServeHTTP(w, r); return nil }); err != nil {
			http.Error(w, "the answer could not be made", http.StatusInternalServerError)
		}
	})
}
