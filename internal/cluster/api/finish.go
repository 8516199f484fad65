package api

import (
	"context"
	"net/http"

	"github.com/dploda/dploda/internal/network/certs"
)

// FinishSampling ends a job's sampling with the images that it has. The job then completes as usual.
func (c *Client) FinishSampling(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodPost, jobPath(id, "/finish"), nil, &j)
	return j, err
}

func (h *handler) finishSampling(r *http.Request, _ certs.Peer) (any, error) {
	v, j, err := h.find(r)
	if err != nil {
		return nil, err
	}
	return newJob(v, j), h.FinishSampling(r.Context(), j.Job)
}
