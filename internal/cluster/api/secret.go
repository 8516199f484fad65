package api

import (
	"context"
	"encoding/hex"
	"errors"
	"net/http"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/config"
)

// A secretKeeper is a Cluster that can be a site of a joint run.
type secretKeeper interface {
	// AdoptSecret makes a job's run secret durable on a quorum. It may be asked for again.
	AdoptSecret(ctx context.Context, job jobs.ID, secret [32]byte) error
}

func (h *handler) adoptSecret(ctx context.Context, q SubmitRequest) error {
	if q.Secret == "" {
		return nil
	}
	secret, err := hex.DecodeString(q.Secret)
	defer clear(secret)
	keeper, ok := h.Cluster.(secretKeeper)
	// Whoever chose the secret of any other run would know its samples.
	if spec, _ := config.ParseRun(configName, []byte(q.Config), nil); !ok || err != nil || len(secret) != 32 || spec == nil || spec.Sites == nil || spec.Sites.ID() != q.Job {
		return statusError{http.StatusBadRequest, errors.New("a secret has 32 bytes, and comes only with a joint run, whose id the job must have")}
	}
	return keeper.AdoptSecret(ctx, q.Job, [32]byte(secret))
}
