package api

import (
	"context"
	"net/http"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// ImageCheckRequest asks which machines hold the images of a job that is about to be submitted.
// It is repeated, with the same ID, until the answer is Done.
type ImageCheckRequest struct {
	ID     jobs.ID   `json:"id"` // random
	Kind   jobs.Kind `json:"kind"`
	Config string    `json:"config"`
	Data   string    `json:"data,omitempty"`
	Begun  bool      `json:"begun,omitempty"` // the job continues a run, so the checks before the first charge do not apply
	// Key is the leader's: it asks one coordinator for the digest of its own images.
	Key jobs.Hash `json:"key,omitzero"`
}

// ImageCheck is the answer.
type ImageCheck struct {
	Done  bool         `json:"done"`
	Nodes []NodeImages `json:"nodes,omitempty"` // coordinators, then workers
	// Digest answers a request with a Key. It is private, and never goes to an operator.
	Digest jobs.Hash `json:"digest,omitzero"`
}

// NodeImages is what a coordinator or a worker has found.
type NodeImages struct {
	Name   string `json:"name"`
	Role   string `json:"role"`
	State  string `json:"state"`
	Folder string `json:"folder,omitempty"` // where a coordinator looked
	Text   string `json:"text,omitempty"`   // why, unless they are present
}

// States of NodeImages.
const (
	ImagesPresent   = "present"
	ImagesMissing   = "missing"
	ImagesUnusable  = "unusable"  // a coordinator has them, and a run would refuse them
	ImagesDifferent = "different" // from those of most coordinators
	ImagesCharged   = "charged"   // by another ledger on that machine
	ImagesUnknown   = "unknown"   // the node could not be asked
)

// imageCheckTime bounds the wait for machines that read their images.
const imageCheckTime = 6 * time.Hour

func (h *handler) checkImages(r *http.Request, who certs.Peer, q ImageCheckRequest) (any, error) {
	if (q.Key != jobs.Hash{}) != (who.Role == certs.Coordinator) {
		return nil, badRequest("coordinators, and only they, check images under a key")
	}
	e := jobs.Submit{Kind: q.Kind}
	if _, err := resolve(&e, q.Config); err != nil {
		return nil, statusError{http.StatusBadRequest, err}
	}
	if who.Role == certs.Operator { // before the machines read for hours what could not be submitted
		if _, err := h.checkJoint(r.Context(), e); err != nil {
			return nil, err
		}
	}
	q.Config = e.Config
	return h.CheckImages(r.Context(), q)
}

// CheckImages waits until the machines have read a job's images.
func (c *Client) CheckImages(ctx context.Context, q ImageCheckRequest) (ImageCheck, error) {
	ctx, cancel := context.WithTimeout(ctx, imageCheckTime)
	defer cancel()
	for {
		var check ImageCheck
		err := c.call(ctx, http.MethodPost, "/v1/image-checks", q, &check)
		if err != nil || check.Done {
			return check, err
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return check, err
		}
	}
}
