package api

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// Submit submits a job.
func (c *Client) Submit(ctx context.Context, q SubmitRequest) (j Job, err error) {
	err = c.call(ctx, http.MethodPost, "/v1/jobs", q, &j)
	return j, err
}

// Jobs lists all jobs in the order of their submission.
func (c *Client) Jobs(ctx context.Context) (list []Job, err error) {
	err = c.call(ctx, http.MethodGet, "/v1/jobs", nil, &list)
	return list, err
}

// Job returns a job by its name, its id or the beginning of it.
func (c *Client) Job(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodGet, jobPath(id, ""), nil, &j)
	return j, err
}

// Stop takes a job from the queue, or asks it to stop after its step.
func (c *Client) Stop(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodPost, jobPath(id, "/stop"), nil, &j)
	return j, err
}

// Start lets a stopped or failed job go on.
func (c *Client) Start(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodPost, jobPath(id, "/start"), nil, &j)
	return j, err
}

// Files lists the durable files of a job.
func (c *Client) Files(ctx context.Context, id string) (files []jobs.File, err error) {
	err = c.call(ctx, http.MethodGet, jobPath(id, "/files"), nil, &files)
	return files, err
}

func jobPath(id, rest string) string { return "/v1/jobs/" + url.PathEscape(id) + rest }

// Status asks the leader, and where there is none any coordinator for what it
// knows. It does not wait. One that knows of no leader may be alone with that.
func (c *Client) Status(ctx context.Context) (s Status, err error) {
	for _, path := range []string{"/v1/status", "/v1/status?here"} {
		one := c.exchange(answerTime, http.MethodGet, path, nil)
		ask := func(ctx context.Context, address string) ([]byte, error) {
			answer, err := one(ctx, address)
			if err != nil || strings.HasSuffix(path, "?here") {
				return answer, err
			}
			var known Status
			if err := readAnswer(answer, &known); err != nil {
				return nil, err
			}
			if known.Leader == "" {
				return nil, NotLeader{}
			}
			return answer, nil
		}
		var answer []byte
		if answer, err = c.round(ctx, stagger, ask); err == nil {
			s = Status{}
			if err = readAnswer(answer, &s); err == nil {
				var addresses []string
				for _, r := range s.Replicas {
					addresses = append(addresses, r.Address)
				}
				c.learn(addresses)
			}
			return s, err
		}
		if errors.As(err, new(Refused)) {
			return s, err
		}
	}
	return s, err
}

// Here is what the coordinator knows itself that is asked, for a client of one address.
func (c *Client) Here(ctx context.Context) (s Status, err error) {
	err = c.call(ctx, http.MethodGet, "/v1/status?here", nil, &s)
	return s, err
}

// CreateToken makes a token for a worker, valid for so long; "" is any worker.
func (c *Client) CreateToken(ctx context.Context, t Token, worker string, valid time.Duration) error {
	q := TokenRequest{Token: TokenHash(t.Secret[:]), Worker: worker, Valid: int64(valid / time.Second)}
	return c.call(ctx, http.MethodPost, "/v1/tokens", q, &struct{}{})
}

// CreateSamplingToken is CreateToken for a worker that gets released files and nothing else.
func (c *Client) CreateSamplingToken(ctx context.Context, t Token, worker string, valid time.Duration) error {
	q := TokenRequest{Token: TokenHash(t.Secret[:]), Worker: worker, Valid: int64(valid / time.Second), SamplingOnly: true}
	return c.call(ctx, http.MethodPost, "/v1/tokens", q, &struct{}{})
}

// Join uses a token for a worker's key.
func (c *Client) Join(ctx context.Context, q JoinRequest) (g certs.Grant, err error) {
	err = c.call(ctx, http.MethodPost, "/join", q, &g)
	return g, err
}

// Bus is where the message bus is.
func (c *Client) Bus(ctx context.Context) ([]string, error) {
	var b BusReply
	err := c.call(ctx, http.MethodGet, "/v1/bus", nil, &b)
	if err == nil {
		c.learn(b.Coordinators)
	}
	return b.URLs, err
}

// Ledger is the cluster's ledger, as ledger.Import reads it.
func (c *Client) Ledger(ctx context.Context) ([]byte, error) {
	return c.ask(ctx, stagger, func(ctx context.Context, address string) ([]byte, error) {
		resp, err := c.stream(ctx, address, "/v1/ledger")
		if err != nil {
			return nil, err
		}
		return readBody(resp, math.MaxInt64)
	})
}

// Register registers a data domain.
func (c *Client) Register(ctx context.Context, d NewDomain) error {
	return c.call(ctx, http.MethodPost, "/v1/domains", d, &struct{}{})
}

// Revise raises a data domain's budget.
func (c *Client) Revise(ctx context.Context, name string, r Revision) error {
	return c.call(ctx, http.MethodPost, "/v1/domains/"+url.PathEscape(name), r, &struct{}{})
}

// CloseRun ends a run of the ledger for ever.
func (c *Client) CloseRun(ctx context.Context, run string) error {
	return c.call(ctx, http.MethodPost, "/v1/ledger/"+url.PathEscape(run)+"/close", nil, &struct{}{})
}

// Evict keeps a worker out.
func (c *Client) Evict(ctx context.Context, worker string) error {
	return c.call(ctx, http.MethodPost, "/v1/workers/"+url.PathEscape(worker)+"/evict", nil, &struct{}{})
}

// Readmit lets an evicted worker in again.
func (c *Client) Readmit(ctx context.Context, worker string) error {
	return c.call(ctx, http.MethodPost, "/v1/workers/"+url.PathEscape(worker)+"/admit", nil, &struct{}{})
}

// AddReplica asks for a coordinator to become a replica.
func (c *Client) AddReplica(ctx context.Context, r NewReplica) error {
	return c.call(ctx, http.MethodPost, "/v1/replicas", r, &struct{}{})
}

// RemoveReplica takes a replica out.
func (c *Client) RemoveReplica(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, "/v1/replicas/"+url.PathEscape(id), nil, &struct{}{})
}

// Destroyed says that a replica has the secret of a run no more.
func (c *Client) Destroyed(ctx context.Context, d jobs.Destroyed) error {
	return c.call(ctx, http.MethodPost, "/v1/replicas/"+url.PathEscape(d.Replica)+"/destroyed/"+d.Run.String(), nil, &struct{}{})
}

// TransferLeadership lets the replica with this id lead; "" is the most advanced
// one.
func (c *Client) TransferLeadership(ctx context.Context, to string) error {
	return c.call(ctx, http.MethodPost, "/v1/leader/transfer", TransferRequest{to}, &struct{}{})
}
