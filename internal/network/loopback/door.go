// Package loopback serves pages to the one person who was told their address. A loopback port is
// open to every user of the machine, and to every page that their browsers visit: so the address
// has a token, which the browser changes for a cookie, and a page that another site has led here
// under a name of its own gets nothing.
package loopback

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/netutil"

	"github.com/dploda/dploda/internal/system/safeguard"
)

// HoldTime is how long a handler may take to answer.
const HoldTime = 20 * time.Second

const (
	readTimeout = 5 * time.Second
	idleTimeout = time.Minute
	maxHead     = 8 << 10
	maxConns    = 64
	cookie      = "dploda"
)

// Door is an open port with one way in.
type Door struct {
	listener net.Listener
	http     *http.Server
	done     chan error
	token    string // in the address that a person is given
	// place is the path below which the pages are. Browsers send a cookie to all ports of a host:
	// below a path that nobody else can know, no other user's server is sent it.
	place  string
	secret string // the cookie's
}

// Check says what is wrong with an address to listen on.
func Check(address string) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q is no address: give 127.0.0.1:PORT", address)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return fmt.Errorf("%q is to be reached from elsewhere, and the page is for this machine alone: give 127.0.0.1:PORT, and bring it to another machine with 'ssh -L PORT:127.0.0.1:PORT'", address)
	}
	return nil
}

// Open serves pages at an address that passes Check, until Close. They are asked for by paths
// that begin with "/", wherever they are.
func Open(address string, pages http.Handler) (*Door, error) {
	if err := Check(address); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	d := &Door{listener: l, done: make(chan error, 1), token: rand.Text(), place: "/" + strings.ToLower(rand.Text()) + "/", secret: rand.Text()}
	d.http = &http.Server{
		Handler: d.guard(pages), ReadTimeout: readTimeout, WriteTimeout: HoldTime + readTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHead,
		// The server's own messages hold what strangers sent.
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	go func() { d.done <- d.http.Serve(netutil.LimitListener(l, maxConns)) }()
	return d, nil
}

// Address is what a person opens. It lets in whoever reads it: it belongs to no log.
func (d *Door) Address() string { return "http://" + d.listener.Addr().String() + "/?token=" + d.token }

// Close ends the server: requests under way are answered while ctx lasts, then cut. It returns
// when the server's goroutine has ended.
func (d *Door) Close(ctx context.Context) error {
	err := d.http.Shutdown(ctx)
	if err != nil {
		err = d.http.Close()
	}
	if served := <-d.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

func (d *Door) guard(pages http.Handler) http.Handler {
	inside := http.StripPrefix(strings.TrimSuffix(d.place, "/"), pages)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		Secure(w.Header())
		switch {
		case !here(r.Host):
			refuse(w, http.StatusMisdirectedRequest, "This page is served under this machine's own names alone, such as 127.0.0.1.")
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			refuse(w, http.StatusMethodNotAllowed, "This page is read only.")
		case r.URL.Path == "/" && same(r.URL.Query().Get("token"), d.token):
			d.admit(w)
		case !d.admitted(r):
			refuse(w, http.StatusForbidden, "Open the address that dploda has printed, whole: it has a token.")
		default:
			// A panic's own message would have the arguments of functions.
			if err := safeguard.Contain(func() error { inside.ServeHTTP(w, r); return nil }); err != nil {
				refuse(w, http.StatusInternalServerError, "The page could not be made.")
			}
		}
	})
}

// admit gives the browser its cookie, and has it go on to the pages. It goes by a page of our own
// and not by a redirect: after a click on another site's page, which a terminal may be, a browser
// would follow that without the cookie.
func (d *Door) admit(w http.ResponseWriter) {
	http.SetCookie(w, &http.Cookie{Name: cookie, Value: d.secret, Path: d.place, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = fmt.Fprintf(w, `<!DOCTYPE html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="0; url=%[1]s"><title>dploda</title><p><a href="%[1]s">Go on to the page</a>`,
		template.HTMLEscapeString(d.place))
}

func (d *Door) admitted(r *http.Request) bool {
	c, err := r.Cookie(cookie)
	return err == nil && same(c.Value, d.secret) && strings.HasPrefix(r.URL.Path, d.place)
}

func same(given, want string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(want)) == 1
}

// here reports whether a request came under a name of this machine's own. Under any other one it
// came from a page of another site, whose name was made to lead here. The port may be another
// one than ours: people forward it.
func here(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip := net.ParseIP(strings.Trim(host, "[]"))
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// Secure sets the headers under which a browser keeps a page to itself: it tells nobody where it
// has been, keeps no copy and shows it in no other one. What a page may load it says itself.
func Secure(h http.Header) {
	h.Set("Content-Security-Policy", "frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

func refuse(w http.ResponseWriter, status int, sentence string) { http.Error(w, sentence, status) }
