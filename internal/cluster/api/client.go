package api

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	// answerTime is how long one coordinator may take to answer. It is for those
	// that are busy: others are asked after stagger as well, long enough for most
	// answers.
	answerTime = 10 * time.Second
	stagger    = 500 * time.Millisecond
	// pause between two rounds of asking.
	pause = 200 * time.Millisecond
	// maxReply bounds an answer, in bytes; ledger, files and logs are streams.
	maxReply = 64 << 20
)

// Client asks a cluster, whichever coordinator leads. It is safe for concurrent
// use.
type Client struct {
	addresses []string
	http      *http.Client
	timeout   time.Duration
	waiting   func(reason string)
	folder    string // ClientOptions.RememberIn

	mu         sync.Mutex
	last       string   // the coordinator that answered last
	learned    []string // others that the cluster told of
	remembered []string // as in the folder
}

// ClientOptions of NewClient.
type ClientOptions struct {
	Addresses []string     // HOST:PORT of coordinators, tried in turn
	HTTP      *http.Client // with the identity of who asks
	// RememberIn is an existing folder in which the addresses of all coordinators are kept for
	// later clients, so that they outlive those in Addresses; "" for none.
	RememberIn string
	// Patience is how long a cluster that has answered before may be without a
	// leader, or out of reach. One that never answered is asked once.
	Patience time.Duration
	// Waiting is told once a request when it begins to wait; nil tells nobody.
	Waiting func(reason string)
}

// NewClient returns a client. It says what is wrong with an address.
func NewClient(o ClientOptions) (*Client, error) {
	if len(o.Addresses) == 0 {
		return nil, errors.New("no coordinator's address is given")
	}
	for _, a := range o.Addresses {
		if err := checkAddress(a); err != nil {
			return nil, err
		}
	}
	if o.Waiting == nil {
		o.Waiting = func(string) {}
	}
	c := &Client{addresses: o.Addresses, http: o.HTTP, timeout: o.Patience, waiting: o.Waiting, folder: o.RememberIn}
	c.recall()
	return c, nil
}

func checkAddress(a string) error {
	if host, port, err := net.SplitHostPort(a); err != nil || host == "" || port == "" || strings.ContainsAny(a, "/?#@ ") {
		return fmt.Errorf("%q is not the HOST:PORT of a coordinator", a)
	}
	return nil
}

// candidates are the addresses to ask, the most promising first.
func (c *Client) candidates() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := slices.Concat(c.addresses, c.learned, c.remembered)
	if c.last != "" {
		list = slices.Insert(list, 0, c.last)
	}
	var unique []string
	for _, a := range list {
		if !slices.Contains(unique, a) {
			unique = append(unique, a)
		}
	}
	return unique
}

// learn remembers the coordinators that a cluster consists of, for the day on
// which those that were named are gone. One that has not joined yet knows none.
func (c *Client) learn(addresses []string) {
	if len(addresses) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.learned = c.learned[:0]
	for _, a := range addresses {
		if checkAddress(a) == nil {
			c.learned = append(c.learned, a)
		}
	}
	c.remember()
}

func (c *Client) note(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = address
}

func (c *Client) knows() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last != ""
}

// unreachable is a coordinator that gave no answer.
type unreachable struct{ error }

func (e unreachable) Unwrap() error { return e.error }

// attempt asks one coordinator.
type attempt func(ctx context.Context, address string) (answer []byte, err error)

// ask asks the leader, wherever it is, and waits for one within the client's
// timeout. Everything that is asked may be asked twice; see round for stagger.
func (c *Client) ask(ctx context.Context, stagger time.Duration, one attempt) ([]byte, error) {
	end := time.Now().Add(c.timeout)
	for told := false; ; told = true {
		answer, err := c.round(ctx, stagger, one)
		switch {
		case err == nil || errors.As(err, new(Refused)):
			return answer, err
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case !c.knows() || time.Now().After(end):
			return nil, err
		case !told:
			c.waiting(err.Error())
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// open sends one request to one coordinator and returns the answer to it if it
// is a good one.
func (c *Client) open(ctx context.Context, address, method, path string, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+address+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat)) // see checkClock
	resp, err := c.http.Do(r)
	if err != nil {
		return nil, unreachable{cause(err)}
	}
	if resp.StatusCode == http.StatusOK {
		if c.folder != "" { // other clients may mean one coordinator alone
			c.learn(resp.Header.Values(coordinatorsHeader))
		}
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, readProblem(address, resp)
}

func readProblem(address string, resp *http.Response) error {
	var p problem
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err == nil {
		if json.Unmarshal(b, &p) != nil || p.Error == "" { // the port's own refusal is a line of text
			p = problem{Error: strings.TrimSpace(string(b))}
		}
	}
	there := resp.Header.Get(versionHeader)
	unknown := resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusNotFound
	switch {
	case resp.StatusCode == http.StatusMisdirectedRequest && checkAddress(p.Leader) == nil:
		return NotLeader{p.Leader}
	case p.Error == NotLeader{}.Error():
		return NotLeader{}
	case p.Error == "":
		return unreachable{fmt.Errorf("%s answered %s and no reason", address, resp.Status)}
	case unknown && there != "" && there != buildinfo.Version:
		return Refused{fmt.Errorf("%s (coordinator %s runs dploda %s, and this is dploda %s: upgrade the older one)",
			p.Error, resp.Header.Get(replicaHeader), there, buildinfo.Version)}
	case 400 <= resp.StatusCode && resp.StatusCode < 500:
		return Refused{errors.New(p.Error)}
	}
	return errors.New(p.Error)
}

// cause is what a person can use of an error of the HTTP client.
func cause(err error) error {
	if outer := new(url.Error); errors.As(err, &outer) {
		err = outer.Err
	}
	network, isNetwork := errors.AsType[net.Error](err)
	alert, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded) || isNetwork && network.Timeout():
		return errors.New("it does not answer in time")
	case alert != nil && alert.Op == "remote error": // the server has ended the TLS handshake
		return errors.New("it refuses this identity: see whether the certificate is of this cluster, has expired or was revoked")
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("it closed the connection without an answer")
	case errors.As(err, new(tls.RecordHeaderError)), strings.Contains(err.Error(), "malformed HTTP"): // net/http has no type for that
		return errors.New("what listens there is not a coordinator")
	}
	return err
}

// call is ask for JSON: in is the body, nil for none, and out takes the answer.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	answer, err := c.ask(ctx, stagger, c.exchange(answerTime, method, path, body))
	if err != nil {
		return err
	}
	return readAnswer(answer, out)
}

// readAnswer takes a newer version's answer, too, which may say more: fields that
// are not known are left out.
func readAnswer(answer []byte, out any) error {
	if err := json.Unmarshal(answer, out); err != nil {
		return Refused{fmt.Errorf("a coordinator's answer cannot be read: is it of another version? (%w)", err)}
	}
	return nil
}

func (c *Client) exchange(within time.Duration, method, path string, body []byte) attempt {
	return func(ctx context.Context, address string) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		resp, err := c.open(ctx, address, method, path, body)
		if err != nil {
			return nil, err
		}
		answer, err := readBody(resp, maxReply+1)
		if len(answer) > maxReply {
			return nil, Refused{fmt.Errorf("the answer of %s to %s %s has more than %d MiB, which this version does not read", address, method, path, maxReply>>20)}
		}
		return answer, err
	}
}

// readBody reads an answer up to limit bytes, and closes it. One that breaks off is unreachable.
func readBody(resp *http.Response, limit int64) ([]byte, error) {
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		return nil, unreachable{cause(err)}
	}
	return b, nil
}
