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
	ID   jobs.ID `json:"id,omitzero"` // has no effect, since equal withdrawals are one
	Tags []byte  `json:"tags"`        // of the person's names and images, one after another
	// After is tags.Withdrawal.After; 0 stands for all runs so far.
	After int `json:"after,omitempty"`
}

// WithdrawPerson records a withdrawal. Once it returns, no job reads that person.
func (c *Client) WithdrawPerson(ctx context.Context, w tags.Withdrawal) error {
	q := WithdrawnPerson{After: w.After}
	for _, tag := range w.Tags {
		q.Tags = append(q.Tags, tag[:]...)
	}
	return c.call(ctx, http.MethodPost, "/v1/domains/"+url.PathEscape(w.Domain)+"/withdrawals", q, &struct{}{})
}

func (h *handler) withdrawPerson(r *http.Request, _ certs.Peer, q WithdrawnPerson) (any, error) {
	var person []tags.Tag
	for tag := range slices.Chunk(q.Tags, tags.Size) {
		if len(tag) < tags.Size || bytes.Equal(tag, make([]byte, tags.Size)) {
			return nil, Refused{Err: errors.New("each tag must have 16 bytes, and not be zero")}
		}
		person = append(person, tags.Tag(tag))
	}
	if person == nil || q.After < 0 {
		return nil, Refused{Err: errors.New("a withdrawal must have a tag, and follow no negative number of runs")}
	}
	w := tags.Withdrawal{Domain: r.PathValue("name"), Tags: tags.Merge(person), After: q.After}
	return struct{}{}, h.Cluster.WithdrawPerson(r.Context(), w)
}
