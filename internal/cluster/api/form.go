package api

import (
	"context"
	"net/http"

	"github.com/dploda/dploda/internal/network/certs"
)

func (h *handler) form(r *http.Request, _ certs.Peer) (any, error) {
	return struct{}{}, h.Form(r.Context())
}

// Form makes a new cluster of coordinators that have no ledger. It is refused if one of them has.
func (c *Client) Form(ctx context.Context) error {
	// Not hedged: the refusal of a second request could overtake the answer to the first.
	_, err := c.ask(ctx, 0, c.exchange(requestTime, http.MethodPost, "/v1/form", nil))
	return err
}
