package hub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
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
		err := c.do(ctx, request{method: http.MethodGet, address: address}, read)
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

// remoteFile is a file of a commit. A mirror may tell only one of its hash and its size.
type remoteFile struct {
	name, address string
	etag          string // the hash; "" if it is unknown
	size          int64  // unknownSize if it is unknown
}

const unknownSize = math.MaxInt64

func (c *Client) stat(ctx context.Context, repo, commit, name string) (remoteFile, error) {
	f := remoteFile{name: name, address: c.Endpoint + "/" + repo + "/resolve/" + commit + "/" + name, size: unknownSize}
	read := func(r *http.Response, _ io.Reader) error {
		// For a file in LFS the hub redirects, and tells of the file behind that.
		etag := r.Header.Get("X-Linked-Etag")
		length := r.Header.Get("X-Linked-Size")
		if r.StatusCode == http.StatusOK {
			etag = cmp.Or(etag, r.Header.Get("ETag"))
			length = cmp.Or(length, r.Header.Get("Content-Length"))
		}
		etag = strings.Trim(strings.TrimPrefix(etag, "W/"), `"`)
		if etagPattern.MatchString(etag) {
			f.etag = etag
		}
		if size, err := strconv.ParseInt(length, 10, 64); err == nil && size >= 0 {
			f.size = size
		}
		if f.etag == "" && f.size == unknownSize {
			return fmt.Errorf("%s names neither a hash nor a size for %s, so a download could not be checked: set %s to another mirror", c.host(), name, endpointVariable)
		}
		return nil
	}
	ask := request{method: http.MethodHead, address: f.address, describe: true}
	err := c.retry(ctx, func() (bool, error) {
		err := c.do(ctx, ask, read)
		if ask.method == http.MethodHead && answered(err, http.StatusMethodNotAllowed, http.StatusNotImplemented) {
			ask.method = http.MethodGet
			err = c.do(ctx, ask, read)
		}
		return false, err
	})
	return f, err
}

var errOtherRange = errors.New("the mirror sends another part of the file than was asked for")

// firstByte returns the place in the file at which an answer begins. A server may ignore a range.
func firstByte(r *http.Response) (int64, error) {
	text := r.Header.Get("Content-Range")
	if r.StatusCode != http.StatusPartialContent {
		return 0, nil
	}
	if text == "" {
		text = strings.Replace(r.Request.Header.Get("Range"), "=", " ", 1)
	}
	var first int64
	_, err := fmt.Sscanf(text, "bytes %d-", &first)
	return first, err
}

// get downloads a file but for the bytes that are done, and resumes where a connection was cut.
func (c *Client) get(ctx context.Context, f remoteFile, to io.Writer, done int64, progress func(int64)) error {
	read := func(r *http.Response, body io.Reader) error {
		first, err := firstByte(r)
		if err != nil || first > done {
			return errOtherRange
		}
		_, err = io.CopyN(io.Discard, body, done-first)
		for err == nil && done < f.size {
			var n int64
			n, err = io.CopyN(to, body, min(f.size-done, 1<<20))
			done += n
			progress(done)
		}
		switch {
		case err != io.EOF:
			return err
		case f.size == unknownSize: // The hash tells whether that was all.
			return nil
		}
		return c.lost(ctx, io.ErrUnexpectedEOF)
	}
	takesRanges := true
	return c.retry(ctx, func() (bool, error) {
		before := done
		if takesRanges && done > 0 {
			err := c.do(ctx, request{method: http.MethodGet, address: f.address, offset: done}, read)
			if !errors.Is(err, errOtherRange) && !answered(err, http.StatusRequestedRangeNotSatisfiable, http.StatusBadRequest, http.StatusNotImplemented) {
				return done > before, err
			}
			takesRanges = false
		}
		err := c.do(ctx, request{method: http.MethodGet, address: f.address}, read)
		return done > before, err
	})
}

// request asks for the bytes at an address, from offset on.
type request struct {
	method, address string
	offset          int64
	// describe says that only the headers count, so that a redirect which describes the file is not followed.
	describe bool
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

// do makes a request, and has a successful answer read. It gives up after
// c.Timeout of silence.
func (c *Client) do(ctx context.Context, r request, read func(*http.Response, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(c.Timeout, func() { cancel(fmt.Errorf("silent for %v; see %s", c.Timeout, timeoutVariable)) })
	defer silence.Stop()
	sent, err := http.NewRequestWithContext(ctx, r.method, r.address, nil)
	if err != nil || sent.URL.Host == "" {
		return fmt.Errorf("%s is no address such as https://huggingface.co", endpointVariable)
	}
	sent.Header.Set("User-Agent", "dploda/"+buildinfo.Version)
	sent.Header.Set("Accept-Encoding", "identity") // so that Content-Length is the file's
	if r.offset > 0 {
		sent.Header.Set("Range", fmt.Sprintf("bytes=%d-", r.offset))
	}
	if c.sendsToken() {
		sent.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := (&http.Client{Transport: c.transport, CheckRedirect: r.redirect}).Do(sent)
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
func (r request) redirect(next *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return errors.New("too many redirects")
	}
	// The storage's own ETag may look like a hash, and be none.
	if h := next.Response.Header; r.describe && h.Get("X-Linked-Etag")+h.Get("X-Linked-Size") != "" {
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
