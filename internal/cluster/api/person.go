package api

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// WithdrawnPerson keeps a person out of all further steps.
type WithdrawnPerson struct {
	ID   jobs.ID `json:"id"`   // random
	Tags []byte  `json:"tags"` // of the person's names and images, one after another
}

// WithdrawPerson records a withdrawal from a data domain.
func (c *Client) WithdrawPerson(ctx context.Context, name string, id [16]byte, person []tags.Tag) error {
	q := WithdrawnPerson{ID: id}
	for _, tag := range person {
		q.Tags = append(q.Tags, tag[:]...)
	}
	return c.call(ctx, http.MethodPost, "/v1/domains/"+url.PathEscape(name)+"/withdrawals", q, &struct{}{})
}

func (h *handler) withdrawPerson(r *http.Request, _ certs.Peer, q WithdrawnPerson) (any, error) {
	var person []tags.Tag
	for tag := range slices.Chunk(q.Tags, tags.Size) {
		if len(tag) < tags.Size || bytes.Equal(tag, make([]byte, tags.Size)) {
			return nil, Refused{Err: errors.New("each tag must have 16 bytes, and not be zero")}
		}
		person = append(person, tags.Tag(tag))
	}
	return struct{}{}, h.Cluster.WithdrawPerson(r.Context(), q.ID, r.PathValue("name"), tags.Merge(person))
}
