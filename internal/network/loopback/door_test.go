package loopback

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func open(t *testing.T, pages http.HandlerFunc) *Door {
	t.Helper()
	d, err := Open("127.0.0.1:0", pages)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := d.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return d
}

// ask sends one request, as a client that keeps no cookies.
func ask(t *testing.T, method, address string, change func(*http.Request)) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequest(method, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(r)
	}
	a, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return a, string(body)
}

// TestOneWayIn: only the address with its token gives a cookie, and only the cookie, below its own
// path, opens the pages, under this machine's own names.
func TestOneWayIn(t *testing.T) {
	const inside = "what is inside"
	d := open(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, inside+" "+r.URL.Path) })
	root, _, _ := strings.Cut(d.Address(), "/?")
	a, body := ask(t, http.MethodGet, d.Address(), nil)
	cookies := a.Cookies()
	if a.StatusCode != http.StatusOK || len(cookies) != 1 || strings.Contains(body, d.token) || strings.Contains(body, d.secret) || !strings.Contains(body, "url="+d.place) {
		t.Fatalf("%s, cookies %v: %s", a.Status, cookies, body)
	}
	c := cookies[0]
	if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != d.place || c.Value == d.token {
		t.Errorf("the cookie is %v", c)
	}
	if h := a.Header; h.Get("Referrer-Policy") != "no-referrer" || h.Get("Cache-Control") != "no-store" || h.Get("Content-Security-Policy") != "frame-ancestors 'none'" {
		t.Errorf("headers %v", h)
	}
	with := func(value, host string) func(*http.Request) {
		return func(r *http.Request) {
			r.Host = host
			if value != "" {
				r.AddCookie(&http.Cookie{Name: cookie, Value: value})
			}
		}
	}
	own := strings.TrimPrefix(root, "http://")
	for _, tc := range []struct {
		what, method, address string
		change                func(*http.Request)
		status                int
	}{
		{"the cookie", "GET", root + d.place + "jobs/1", with(d.secret, own), 200},
		{"a forwarded port", "GET", root + d.place, with(d.secret, "localhost:1234"), 200},
		{"IPv6", "GET", root + d.place, with(d.secret, "[::1]:80"), 200},
		{"nothing", "GET", root + d.place, with("", own), 403},
		{"the root without a token", "GET", root + "/", with("", own), 403},
		{"a wrong token", "GET", root + "/?token=" + d.secret, nil, 403},
		{"an empty token", "GET", root + "/?token=", nil, 403},
		{"the token for a cookie", "GET", root + d.place, with(d.token, own), 403},
		{"the cookie elsewhere", "GET", root + "/", with(d.secret, own), 403},
		{"another site's name", "GET", root + d.place, with(d.secret, "rebound.example:80"), 421},
		{"another site's name with the token", "GET", d.Address(), with("", "127.0.0.1.rebound.example"), 421},
		{"no name", "GET", root + d.place, with(d.secret, "."), 421},
		{"a change", "POST", root + d.place, with(d.secret, own), 405},
	} {
		a, body := ask(t, tc.method, tc.address, tc.change)
		if a.StatusCode != tc.status || strings.Contains(body, inside) != (tc.status == 200) {
			t.Errorf("%s: %s %q", tc.what, a.Status, body)
		}
		if tc.status != 200 && len(a.Cookies()) > 0 {
			t.Errorf("%s is given a cookie", tc.what)
		}
	}
	if _, body := ask(t, "GET", root+d.place+"jobs/1", with(d.secret, own)); body != inside+" /jobs/1" {
		t.Errorf("the pages are asked for %q", body)
	}
}

// TestAnotherDoor: what opens one run's page opens no other one.
func TestAnotherDoor(t *testing.T) {
	page := func(w http.ResponseWriter, _ *http.Request) {}
	one, two := open(t, page), open(t, page)
	if one.token == two.token || one.secret == two.secret || one.place == two.place {
		t.Error("two doors have one key")
	}
}

func TestAPanicTellsNothing(t *testing.T) {
	d := open(t, func(http.ResponseWriter, *http.Request) { panic("private") })
	root, _, _ := strings.Cut(d.Address(), "/?")
	a, body := ask(t, "GET", root+d.place, func(r *http.Request) { r.AddCookie(&http.Cookie{Name: cookie, Value: d.secret}) })
	if a.StatusCode != http.StatusInternalServerError || strings.Contains(body, "private") {
		t.Errorf("%s: %s", a.Status, body)
	}
}

func TestAddresses(t *testing.T) {
	for address, good := range map[string]bool{
		"127.0.0.1:0": true, "127.0.0.2:7405": true, "[::1]:7405": true, "localhost:7405": true,
		"0.0.0.0:7405": false, ":7405": false, "10.0.0.1:7405": false, "host.example:1": false, "7405": false, "": false, "[::]:1": false,
	} {
		if err := Check(address); (err == nil) != good {
			t.Errorf("%q: %v", address, err)
		}
		if !good {
			if d, err := Open(address, http.NotFoundHandler()); err == nil {
				t.Errorf("%q was opened at %s", address, d.Address())
			}
		}
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	if _, err := Open(taken.Addr().String(), http.NotFoundHandler()); err == nil {
		t.Error("a port was opened that another process has")
	}
}
