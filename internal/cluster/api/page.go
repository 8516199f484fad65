package api

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"github.com/dploda/dploda/internal/network/certs"
)

// page is the leader's, as the status is.
func (h *handler) page(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	err := elsewhere(h.Cluster.Status(), r)
	var content []byte
	if err == nil {
		content, err = h.Page(r.PathValue("path"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = statusError{http.StatusNotFound, err}
	}
	if err != nil {
		return err
	}
	return give(w, "text/html; charset=utf-8", content)
}

// Page fetches a page by its path: from the leader, and where there is none from any coordinator.
// It does not wait.
func (c *Client) Page(ctx context.Context, path string) (content []byte, err error) {
	for _, from := range []string{"", "?here"} {
		content, err = c.round(ctx, stagger, c.exchange(answerTime, http.MethodGet, "/v1/page/"+path+from, nil))
		if err == nil || errors.As(err, new(Refused)) || ctx.Err() != nil {
			break
		}
	}
	return content, err
}
