package admin

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve starts an admin port that ends with the test.
func serve(t *testing.T, h *Health, m *Metrics) *Server {
	t.Helper()
	s, err := Listen("127.0.0.1:0", h, m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return s
}

func ask(t *testing.T, s *Server, method, path string) (int, string) {
	t.Helper()
	request, err := http.NewRequest(method, "http://"+s.Addr()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// A loop that misses its deadline makes a node unhealthy and not ready, until it pings
// again.
func TestHealth(t *testing.T) {
	h := NewHealth()
	now := time.Unix(1e9, 0)
	h.now = func() time.Time { return now }
	var leaderless error
	loop := h.Loop("raft", 5*time.Second)
	h.Check("leader", func() error { return leaderless })
	s := serve(t, h, NewCoordinatorMetrics("v"))
	expect := func(path string, status int, body string) {
		t.Helper()
		if gotStatus, got := ask(t, s, "GET", path); gotStatus != status || got != body {
			t.Errorf("%s: %d %q, want %d %q", path, gotStatus, got, status, body)
		}
	}
	expect("/livez", 200, "ok\n")
	expect("/readyz", 200, "ok\n")

	leaderless = errors.New("no coordinator leads; a majority of them must reach one another")
	expect("/livez", 200, "ok\n")
	expect("/readyz", 503, "leader: no coordinator leads; a majority of them must reach one another\n")

	now = now.Add(5*time.Second + 1)
	expect("/livez", 503, "raft: has not turned within 5s\n")
	expect("/readyz", 503, "raft: has not turned within 5s\nleader: no coordinator leads; a majority of them must reach one another\n")
	err := Query(context.Background(), s.Addr(), "/readyz")
	if err == nil || err.Error() != "raft: has not turned within 5s; leader: no coordinator leads; a majority of them must reach one another" {
		t.Errorf("Query: %v", err)
	}

	loop.Ping()
	expect("/livez", 200, "ok\n")
	if err := Query(context.Background(), s.Addr(), "/livez"); err != nil {
		t.Error(err)
	}
	now = now.Add(time.Hour)
	loop.End()
	loop.End()
	expect("/livez", 200, "ok\n")
}

// The heap, which holds private data, is not among the profiles, and a handler's panic
// is contained.
func TestOnlyWhatIsHarmlessIsServed(t *testing.T) {
	h := NewHealth()
	h.Check("panics", func() error { panic("private words") })
	s := serve(t, h, NewCoordinatorMetrics("v"))
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{"GET", "/livez", 200},
		{"HEAD", "/livez", 200},
		{"POST", "/livez", 405},
		{"DELETE", "/metrics", 405},
		{"PUT", "/debug/pprof/goroutine", 405},
		{"GET", "/", 404},
		{"GET", "/metrics/x", 404},
		{"GET", "/debug/pprof/goroutine", 200},
		{"GET", "/debug/pprof/goroutine?debug=1", 200},
		{"GET", "/debug/pprof/goroutine?debug=2", 403}, // arguments
		{"GET", "/debug/pprof/goroutine?debug=02", 403},
		{"GET", "/debug/pprof/threadcreate", 200},
		{"GET", "/debug/pprof/", 404},
		{"GET", "/debug/pprof/heap", 404}, // sizes of buffers
		{"GET", "/debug/pprof/allocs", 404},
		{"GET", "/debug/pprof/profile?seconds=1", 404}, // times
		{"GET", "/debug/pprof/trace?seconds=1", 404},
		{"GET", "/debug/pprof/block", 404},
		{"GET", "/debug/pprof/mutex", 404},
		{"GET", "/debug/pprof/cmdline", 404}, // a token
		{"GET", "/debug/pprof/symbol", 404},
		{"GET", "/debug/vars", 404},
		{"GET", "/readyz", 500},
	} {
		status, body := ask(t, s, c.method, c.path)
		if status != c.status {
			t.Errorf("%s %s: %d, want %d", c.method, c.path, status, c.status)
		}
		if strings.Contains(body, "private words") {
			t.Errorf("%s %s tells a panic's value: %s", c.method, c.path, body)
		}
	}
}

// TestMetricsNames holds names and types to the conventions, and every number to
// a metric of its own: each field set alone changes the answer.
func TestMetricsNames(t *testing.T) {
	for role, m := range map[string]*Metrics{"coordinator": NewCoordinatorMetrics("v1"), "worker": NewWorkerMetrics("v1")} {
		now := time.Unix(1e9, 0)
		m.now = func() time.Time { return now }
		s := serve(t, NewHealth(), m)
		scrape := func() string {
			now = now.Add(scrapeEvery)
			status, body := ask(t, s, "GET", "/metrics")
			if status != 200 {
				t.Fatalf("%d %s", status, body)
			}
			return body
		}
		base := scrape()
		types := regexp.MustCompile(`(?m)^# TYPE (\S+) (\S+)$`).FindAllStringSubmatch(base, -1)
		if len(types) < 4 {
			t.Fatalf("%s", base)
		}
		for _, found := range types {
			name, kind := found[1], found[2]
			if !strings.HasPrefix(name, "dploda_") || strings.HasSuffix(name, "_total") != (kind == "counter") || kind != "counter" && kind != "gauge" {
				t.Errorf("%s: %s of type %s", role, name, kind)
			}
		}
		fields := reflect.TypeFor[Coordinator]()
		if role == "worker" {
			fields = reflect.TypeFor[Worker]()
		}
		for i := range fields.NumField() {
			set := func(v reflect.Value) { fill(t, v) }
			if role == "worker" {
				m.Worker(func(w *Worker) { *w = Worker{}; set(reflect.ValueOf(w).Elem().Field(i)) })
			} else {
				m.Coordinator(func(c *Coordinator) { *c = Coordinator{}; set(reflect.ValueOf(c).Elem().Field(i)) })
			}
			if scrape() == base {
				t.Errorf("%s: no metric shows %s", role, fields.Field(i).Name)
			}
		}
	}
}

func fill(t *testing.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int:
		v.SetInt(2)
	case reflect.Uint64:
		v.SetUint(7)
	case reflect.Float64:
		v.SetFloat(0.5)
	case reflect.Array:
		fill(t, v.Index(v.Len()-1))
	case reflect.Struct:
		v.Set(reflect.ValueOf(time.Unix(2e9, 0)))
	default:
		t.Fatalf("a field of kind %v", v.Kind())
	}
}

// TestScrapesTimeNoStep: who asks more often than every 10 s learns no more.
func TestScrapesTimeNoStep(t *testing.T) {
	m := NewCoordinatorMetrics("v")
	now := time.Unix(1e9, 0)
	m.now = func() time.Time { return now }
	s := serve(t, NewHealth(), m)
	_, before := ask(t, s, "GET", "/metrics")
	for range 9 {
		now = now.Add(time.Second)
		m.Coordinator(func(c *Coordinator) { c.Steps++; c.Charges++; c.CommitIndex++ })
		if _, got := ask(t, s, "GET", "/metrics"); got != before {
			t.Fatalf("within 10 s:\n%s", got)
		}
	}
	now = now.Add(time.Second)
	if _, got := ask(t, s, "GET", "/metrics"); !strings.Contains(got, "\ndploda_steps_total 9\n") {
		t.Errorf("after 10 s:\n%s", got)
	}
}

// TestNoCollectorOfTheProcess fails with the library's default registry, whose
// CPU seconds and allocations grow with the realised batch.
func TestNoCollectorOfTheProcess(t *testing.T) {
	families, err := NewCoordinatorMetrics("v").gatherer().Gather()
	if err != nil {
		t.Fatal(err)
	}
	labels := map[string]bool{}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "dploda_") {
			t.Errorf("%s is shown", f.GetName())
		}
		for _, metric := range f.GetMetric() {
			for _, l := range metric.GetLabel() {
				labels[l.GetName()] = true
			}
		}
	}
	if got := slices.Sorted(maps.Keys(labels)); !slices.Equal(got, []string{"cause", "goversion", "role", "state", "version"}) {
		t.Errorf("labels %q", got)
	}
}

func TestListenRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	for address, want := range map[string]string{
		"":                     "is no address",
		":7403":                "is no address",
		"7403":                 "is no address",
		taken.Addr().String():  "give another one by --admin",
		"no.such.host.invalid": "is no address",
	} {
		if s, err := Listen(address, NewHealth(), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v", address, s, err)
		}
	}
	off, err := Listen(Off, NewHealth(), nil)
	if err != nil || off.Addr() != "" || off.Close(context.Background()) != nil {
		t.Errorf("off: %v, %v", off, err)
	}

}

func TestQueryRefuses(t *testing.T) {
	s := serve(t, NewHealth(), NewWorkerMetrics("v"))
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = gone.Close()
	for _, c := range []struct{ address, path, want string }{
		{gone.Addr().String(), "/livez", "nothing answers at the admin port"},
		{"a b", "/livez", "is no address"},
		{s.Addr(), "/elsewhere", "is no coordinator or worker"},
	} {
		if err := Query(context.Background(), c.address, c.path); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.address, err)
		}
	}
}

// TestConnectionsAreLimited: idle strangers beyond the limit are cut at once, and
// a slot is free again after them.
func TestConnectionsAreLimited(t *testing.T) {
	s := serve(t, NewHealth(), NewCoordinatorMetrics("v"))
	var open []net.Conn
	defer func() {
		for _, c := range open {
			_ = c.Close()
		}
	}()
	for range maxConns {
		c, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, c)
	}
	extra, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = extra.Close() }()
	if err := extra.SetReadDeadline(time.Now().Add(4 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if n, err := extra.Read(make([]byte, 1)); n != 0 || errors.Is(err, context.DeadlineExceeded) || isTimeout(err) {
		t.Errorf("one connection too many: %d, %v", n, err)
	}
	_ = open[0].Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for Query(ctx, s.Addr(), "/livez") != nil { // until the server has seen the end
		if ctx.Err() != nil {
			t.Fatal("a connection's end frees no slot")
		}
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}
