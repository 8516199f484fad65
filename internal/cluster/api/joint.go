package api

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// A site of a joint run adds only a share of the noise, and counts on the other sites for the rest.
// An operator who could choose the sites might invent them, and one who held the run secret would
// know every sample and mask. So an administrator, who has a coordinator's certificate, allows each
// roster, and the secret is made on the coordinators and stays there.

// SiteKeys uses the secrets of the joint runs that a cluster is a site of.
type SiteKeys interface {
	// SiteKey makes a run's secret unless there is one. It refuses a run that was submitted.
	SiteKey(ctx context.Context, run jobs.ID) (SiteKey, error)
	// Withdrawal signs in advance the message with which the site would leave the run.
	Withdrawal(ctx context.Context, s *config.Sites) (json.RawMessage, error)
}

// SiteKey is what 'dploda sites host' and 'join' need of a run secret. It tells nothing of samples or masks.
type SiteKey struct {
	Public string    `json:"public"` // as in sites.roster
	Pad    jobs.Hash `json:"pad"`    // sites.group_key = group key XOR Pad
}

// Roster names the sites of a joint run.
type Roster struct {
	Sites   []RosterSite `json:"sites"`
	Self    string       `json:"self"`
	Trusted int          `json:"trusted"`
}

// RosterSite is an entry of a Roster.
type RosterSite struct {
	Name string `json:"name"`
	Key  string `json:"key"`
}

// AllowRequest allows the cluster to be a site of a joint run.
type AllowRequest struct {
	Relay  string `json:"relay"`
	Roster Roster `json:"roster"`
}

// WithdrawalRequest asks for the site's signed withdrawal from a joint run.
type WithdrawalRequest struct {
	Roster   Roster `json:"roster"`
	GroupKey string `json:"group_key"` // as in the config
}

func rosterOf(s *config.Sites) Roster {
	r := Roster{Self: s.Self, Trusted: s.Trusted}
	for _, site := range s.Roster {
		r.Sites = append(r.Sites, RosterSite{site.Name, site.Key})
	}
	return r
}

func (r Roster) hash() jobs.Hash {
	b, _ := json.Marshal(r) // strings and an integer: never fails
	return sha256.Sum256(b)
}

// CheckAllowed refuses a joint run unless an administrator has allowed its relay and its roster, and
// the cluster holds its secret. A run may later leave sites of that roster out: the ledger then raises
// the others' shares of the noise.
func CheckAllowed(v jobs.View, s *config.Sites) error {
	const remedy = "an administrator allows it on a coordinator's machine, with 'dploda sites allow CONFIG CODE'"
	if _, ok := v.AgreedOn(jobs.SecretPath(s.ID())); !ok {
		return errNoSiteKey
	}
	switch allowed, ok := v.Permission(s.ID()); {
	case !ok:
		return errors.New("this cluster is not allowed to take part in this joint run: " + remedy)
	case allowed.Roster != rosterOf(s).hash():
		return errors.New("the sites, their keys or sites.trusted are not those that were allowed for this joint run: " +
			remedy)
	case allowed.Relay != s.Relay:
		return fmt.Errorf("this joint run is allowed with the relay %s, not %s: %s", allowed.Relay, s.Relay, remedy)
	}
	return nil
}

var errNoSiteKey = errors.New("this cluster has no key for this joint run, and takes none that was made elsewhere: " +
	"propose the run again, and give this site's 'dploda sites host' or 'join' --cluster and --identity")

// checkJoint returns the section sites of a job's resolved config, or nil. It refuses a joint run that is not allowed.
func (h *handler) checkJoint(ctx context.Context, e jobs.Submit) (*config.Sites, error) {
	if e.Kind != jobs.Run {
		return nil, nil
	}
	spec, err := config.ParseRun(configName, []byte(e.Config), nil)
	if err != nil || spec.Sites == nil {
		return nil, err
	}
	if err := h.Cluster.Current(ctx); err != nil {
		return nil, err
	}
	if err := CheckAllowed(h.Cluster.View(), spec.Sites); err != nil {
		return nil, Refused{err}
	}
	return spec.Sites, nil
}

// submission returns the entry that queues a job. A joint run has a fixed id, and may be submitted again.
func (h *handler) submission(ctx context.Context, e jobs.Submit) (jobs.Entry, error) {
	s, err := h.checkJoint(ctx, e)
	if err != nil || s == nil {
		return e, err
	}
	if e.Job != s.ID() {
		return nil, badRequest("the job of a joint run must have the id in sites.run, %s", s.Run)
	}
	if _, again := h.Cluster.View().Job(e.Job); again {
		return jobs.Resubmit{Job: e.Job, Config: e.Config, ConfigHash: e.ConfigHash}, nil
	}
	return e, nil
}

func runIn(r *http.Request) (run jobs.ID, _ error) {
	if err := run.UnmarshalText([]byte(r.PathValue("run"))); err != nil {
		return run, badRequest("%q is not the id of a run: %w", r.PathValue("run"), err)
	}
	return run, nil
}

func (h *handler) siteKey(r *http.Request, _ certs.Peer) (any, error) {
	run, err := runIn(r)
	if err != nil {
		return nil, err
	}
	return h.SiteKeys.SiteKey(r.Context(), run)
}

func (h *handler) withdrawal(r *http.Request, _ certs.Peer, q WithdrawalRequest) (any, error) {
	run, err := runIn(r)
	if err != nil {
		return nil, err
	}
	s := &config.Sites{Run: run.String(), Self: q.Roster.Self, Trusted: q.Roster.Trusted, GroupKey: q.GroupKey}
	for _, site := range q.Roster.Sites {
		s.Roster = append(s.Roster, config.Site{Name: site.Name, Key: site.Key})
	}
	if s.Index() < 0 || len(s.Roster) > config.MaxSites || new(jobs.Hash).UnmarshalText([]byte(q.GroupKey)) != nil {
		return nil, badRequest("the roster and the group key must be those of a joint run's config")
	}
	return h.SiteKeys.Withdrawal(r.Context(), s)
}

func (h *handler) allow(r *http.Request, who certs.Peer, q AllowRequest) (any, error) {
	run, err := runIn(r)
	if err != nil {
		return nil, err
	}
	if err := h.Cluster.Current(r.Context()); err != nil {
		return nil, err
	}
	if _, ok := h.Cluster.View().AgreedOn(jobs.SecretPath(run)); !ok {
		return nil, Refused{errNoSiteKey}
	}
	e := jobs.Allow{Run: run, Relay: q.Relay, Roster: q.Roster.hash(), By: who.Name, Time: h.Now().Unix()}
	return struct{}{}, h.propose(r, e)
}

func jointPath(run jobs.ID, rest string) string { return "/v1/joint-runs/" + run.String() + rest }

// SiteKey has the cluster make its secret for a joint run, and returns what may be known of it.
func (c *Client) SiteKey(ctx context.Context, run jobs.ID) (key SiteKey, err error) {
	err = c.call(ctx, http.MethodPost, jointPath(run, "/key"), nil, &key)
	return key, err
}

// Withdrawal returns the site's signed withdrawal from a joint run, for the day on which it is needed.
func (c *Client) Withdrawal(ctx context.Context, s *config.Sites) (signed json.RawMessage, err error) {
	q := WithdrawalRequest{Roster: rosterOf(s), GroupKey: s.GroupKey}
	err = c.call(ctx, http.MethodPost, jointPath(s.ID(), "/withdrawal"), q, &signed)
	return signed, err
}

// Allow lets the cluster be a site of a joint run. The client must have a coordinator's identity.
func (c *Client) Allow(ctx context.Context, s *config.Sites) error {
	q := AllowRequest{Relay: s.Relay, Roster: rosterOf(s)}
	return c.call(ctx, http.MethodPost, jointPath(s.ID(), "/allow"), q, &struct{}{})
}
