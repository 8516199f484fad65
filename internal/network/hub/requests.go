package hub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/process/buildinfo"
)

// unreachable says that the hub gave no answer of its own.
type unreachable struct{ error }

const (
	maxListing   = 16 << 20 // bytes
	maxRedirects = 10
)

// listing returns a revision's commit and the names of its files.
func (c *Client) listing(ctx context.Context, repo, revision string) (commit string, names []string, err error) {
	var info struct {
		SHA      string
		Siblings []struct{ RFilename string }
	}
	address := c.Endpoint + "/api/models/" + repo + "/revision/" + url.PathEscape(revision)
	err = c.do(ctx, http.MethodGet, address, func(_ *http.Response, body io.Reader) error {
		content, err := io.ReadAll(io.LimitReader(body, maxListing))
		if err == nil && (json.Unmarshal(content, &info) != nil || !commitPattern.MatchString(info.SHA)) {
			err = unreachable{fmt.Errorf("what answers at %s is not the hub", c.host())} // a proxy's login page
		}
		return err
	})
	for _, s := range info.Siblings {
		names = append(names, s.RFilename)
	}
	return info.SHA, names, err
}

// remoteFile is a file of a commit.
type remoteFile struct {
	name, address, etag string
	size                int64
}

func (c *Client) stat(ctx context.Context, repo, commit, name string) (remoteFile, error) {
	f := remoteFile{name: name, address: c.Endpoint + "/" + repo + "/resolve/" + commit + "/" + name}
	err := c.do(ctx, http.MethodHead, f.address, func(r *http.Response, _ io.Reader) (err error) {
		// For a file in LFS the hub redirects, and tells of the file behind that.
		f.etag = strings.Trim(strings.TrimPrefix(cmp.Or(r.Header.Get("X-Linked-Etag"), r.Header.Get("ETag")), "W/"), `"`)
		f.size, err = strconv.ParseInt(cmp.Or(r.Header.Get("X-Linked-Size"), r.Header.Get("Content-Length")), 10, 64)
		if err != nil || f.size < 0 || !etagPattern.MatchString(f.etag) {
			return fmt.Errorf("%s names no hash and size for %s", c.host(), name)
		}
		return nil
	})
	return f, err
}

// get writes at most the file's size.
func (c *Client) get(ctx context.Context, f remoteFile, to io.Writer, progress func(int64)) error {
	return c.do(ctx, http.MethodGet, f.address, func(_ *http.Response, body io.Reader) error {
		var done int64
		_, err := io.Copy(to, io.LimitReader(readFunc(func(b []byte) (int, error) {
			n, err := body.Read(b)
			done += int64(n)
			progress(done)
			return n, err
		}), f.size))
		return err
	})
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

// do makes a request and has a successful answer read. It gives up after c.Timeout of silence.
func (c *Client) do(ctx context.Context, method, address string, read func(*http.Response, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(c.Timeout, func() { cancel(fmt.Errorf("silent for %v; see %s", c.Timeout, timeoutVariable)) })
	defer silence.Stop()
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil || request.URL.Host == "" {
		return fmt.Errorf("%s is no address such as https://huggingface.co", endpointVariable)
	}
	request.Header.Set("User-Agent", "dploda/"+buildinfo.Version)
	request.Header.Set("Accept-Encoding", "identity") // so that Content-Length is the file's
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := (&http.Client{CheckRedirect: redirect}).Do(request)
	if err != nil {
		return c.lost(ctx, err)
	}
	defer response.Body.Close()
	switch code := response.StatusCode; {
	case code == http.StatusUnauthorized, code == http.StatusForbidden, code == http.StatusNotFound:
		return fmt.Errorf("%s answers %s: check the name and the revision; a private or gated model needs %s", c.host(), http.StatusText(code), tokenVariable)
	case code >= http.StatusBadRequest:
		return unreachable{fmt.Errorf("%s answers %d %s", c.host(), code, http.StatusText(code))}
	}
	return read(response, readFunc(func(b []byte) (int, error) {
		n, err := response.Body.Read(b)
		silence.Reset(c.Timeout)
		if err != nil && err != io.EOF {
			err = c.lost(ctx, err)
		}
		return n, err
	}))
}

// redirect keeps the token from the hosts that serve large files.
func redirect(next *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return errors.New("too many redirects")
	}
	if next.Method == http.MethodHead && next.Response.Header.Get("X-Linked-Size") != "" {
		return http.ErrUseLastResponse
	}
	if hub := via[0].URL; next.URL.Scheme != hub.Scheme || next.URL.Host != hub.Host {
		next.Header.Del("Authorization")
	}
	return nil
}

// lost leaves the address out of a network's error: that of a large file is signed.
func (c *Client) lost(ctx context.Context, err error) error {
	if inner := new(url.Error); errors.As(err, &inner) {
		err = inner.Err
	}
	return unreachable{fmt.Errorf("%s cannot be reached (%w)", c.host(), cmp.Or(context.Cause(ctx), err))}
}

// host is the endpoint without a password that it may hold.
func (c *Client) host() string {
	if u, err := url.Parse(c.Endpoint); err == nil {
		return u.Host
	}
	return endpointVariable
}
