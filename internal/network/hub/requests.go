package hub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/network/outbound"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

const (
	maxListing   = 16 << 20 // bytes
	maxRedirects = 10
)

// newTransport follows the environment's proxy and certificate authorities.
func newTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = func(r *http.Request) (*url.URL, error) { return outbound.Proxy(r.URL) }
	t.TLSClientConfig = outbound.TLS()
	return t
}

// listing returns a revision's commit and the names of its files.
func (c *Client) listing(ctx context.Context, repo, revision string) (commit string, names []string, err error) {
	var info struct {
		SHA      string
		Siblings []struct{ RFilename string }
	}
	address := c.Endpoint + "/api/models/" + repo + "/revision/" + url.PathEscape(revision)
	read := func(_ *http.Response, body io.Reader) error {
		content, err := io.ReadAll(io.LimitReader(body, maxListing))
		if err == nil && (json.Unmarshal(content, &info) != nil || !commitPattern.MatchString(info.SHA)) {
			err = unreachable{error: fmt.Errorf("what answers at %s is not the hub", c.host())} // a proxy's login page
		}
		return err
	}
	err = c.retry(ctx, func() (bool, error) {
		err := c.do(ctx, http.MethodGet, address, 0, read)
		if op, ok := errors.AsType[*net.OpError](err); ok && (op.Op == "dial" || op.Op == "proxyconnect") {
			err = unreachable{error: err} // a machine without a network is told so at once
		}
		return false, err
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
	read := func(r *http.Response, _ io.Reader) (err error) {
		// For a file in LFS the hub redirects, and tells of the file behind that.
		f.etag = strings.Trim(strings.TrimPrefix(cmp.Or(r.Header.Get("X-Linked-Etag"), r.Header.Get("ETag")), "W/"), `"`)
		f.size, err = strconv.ParseInt(cmp.Or(r.Header.Get("X-Linked-Size"), r.Header.Get("Content-Length")), 10, 64)
		if err != nil || f.size < 0 || !etagPattern.MatchString(f.etag) {
			return fmt.Errorf("%s names no hash and size for %s", c.host(), name)
		}
		return nil
	}
	err := c.retry(ctx, func() (bool, error) { return false, c.do(ctx, http.MethodHead, f.address, 0, read) })
	return f, err
}

// get downloads a file but for the bytes that are done, and resumes where a connection was cut.
func (c *Client) get(ctx context.Context, f remoteFile, to io.Writer, done int64, progress func(int64)) error {
	read := func(r *http.Response, body io.Reader) (err error) {
		if r.StatusCode != http.StatusPartialContent { // the server has ignored the range
			_, err = io.CopyN(io.Discard, body, done)
		}
		for err == nil && done < f.size {
			var n int64
			n, err = io.CopyN(to, body, min(f.size-done, 1<<20))
			done += n
			progress(done)
		}
		if err == io.EOF {
			return c.lost(ctx, io.ErrUnexpectedEOF)
		}
		return err
	}
	return c.retry(ctx, func() (bool, error) {
		before := done
		err := c.do(ctx, http.MethodGet, f.address, done, read)
		return done > before, err
	})
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

// do requests the bytes from offset on, and has a successful answer read. It gives up after
// c.Timeout of silence.
func (c *Client) do(ctx context.Context, method, address string, offset int64, read func(*http.Response, io.Reader) error) error {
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
	if offset > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	if c.sendsToken() {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := (&http.Client{Transport: c.transport, CheckRedirect: redirect}).Do(request)
	if err != nil {
		return c.lost(ctx, err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return c.statusError(response)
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

func (c *Client) sendsToken() bool { return c.Token != "" && !c.Anonymous }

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
	if rejected := outbound.CertificateError(c.host(), err); rejected != nil {
		return unreachable{error: rejected}
	}
	if inner := new(url.Error); errors.As(err, &inner) {
		err = inner.Err
	}
	return unreachable{error: fmt.Errorf("%s cannot be reached (%w)", c.host(), cmp.Or(context.Cause(ctx), err)), transient: true}
}

// host is the endpoint without a password that it may hold.
func (c *Client) host() string {
	if u, err := url.Parse(c.Endpoint); err == nil {
		return u.Host
	}
	return endpointVariable
}
