package api

import (
	"crypto/subtle"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/replica/jobs"
)

// PoolPrefix begins the name of every worker that joins with the pool's token. That token admits any number
// of workers, and a worker takes the place of an earlier one with its name. The prefix protects all other workers.
const PoolPrefix = "pool-"

// poolTokenLife is how long a token of poolEntry is valid, in seconds. It is used at once.
const poolTokenLife = 60

func (h *handler) isPoolToken(secret []byte) bool {
	return h.Pool != nil && subtle.ConstantTimeCompare(secret, h.Pool.Secret[:]) == 1
}

// poolEntry makes a one-time token for a worker that has shown the pool's, and returns its hash. The log thus
// never has the pool's token, which is withdrawn by starting the coordinators with another.
func (h *handler) poolEntry(r *http.Request, q JoinRequest) (jobs.Hash, error) {
	if !strings.HasPrefix(q.Worker, PoolPrefix) {
		return jobs.Hash{}, Refused{fmt.Errorf("the pool's token admits only workers whose names begin with %q: "+
			"give 'dploda worker' the flag --pool", PoolPrefix)}
	}
	now := h.Now().Unix()
	token := TokenHash(slices.Concat(q.Secret, q.Key, []byte(q.Worker))) // the same if the request is repeated
	e := jobs.AddToken{Token: token, Worker: q.Worker, By: "pool", Time: now, Expires: now + poolTokenLife}
	return token, h.propose(r, e)
}
