package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/dploda/dploda/internal/network/certs"
)

// admit needs no leader: invitations lie in the authority's folder, not in the replicated state.
func (h *handler) admit(r *http.Request, _ certs.Peer, q certs.Application) (any, error) {
	return h.Admit(q)
}

// JoinMachine asks the coordinator that holds the authority's key for a certificate.
func (c *Client) JoinMachine(ctx context.Context, q certs.Application) (a certs.Admission, err error) {
	err = c.call(ctx, http.MethodPost, "/join/machine", q, &a)
	return a, err
}

// Coordinators are the addresses that the cluster named in its last answer to Bus or Status.
func (c *Client) Coordinators() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.learned)
}
