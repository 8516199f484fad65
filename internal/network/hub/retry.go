package hub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/dploda/dploda/internal/system/clock"
)

// unreachable says that the hub gave no answer of its own.
type unreachable struct {
	error
	transient bool          // another attempt may succeed
	wait      time.Duration // that the hub has asked for
	status    int           // of the answer; 0 if there was none
}

func (u unreachable) Unwrap() error { return u.error }

// answered reports whether an error is an answer with one of some statuses.
func answered(err error, statuses ...int) bool {
	failure, _ := errors.AsType[unreachable](err)
	return slices.Contains(statuses, failure.status)
}

var errToken = errors.New("does not accept the token")

// maxWait is twice the window of the hub's rate limits. A hub that asks for more is not waited for.
const maxWait = 10 * time.Minute

// retry repeats an attempt after transient failures, with exponential backoff. An attempt that
// has made progress resets the count.
func (c *Client) retry(ctx context.Context, attempt func() (progressed bool, err error)) error {
	for retries := 0; ; retries++ {
		progressed, err := attempt()
		if progressed {
			retries = 0
		}
		failure, _ := errors.AsType[unreachable](err)
		if !failure.transient || retries >= c.Retries || failure.wait > maxWait || ctx.Err() != nil {
			return err
		}
		wait := cmp.Or(failure.wait, c.Backoff<<min(retries, 3))
		if c.Retrying != nil {
			c.Retrying(err, wait)
		}
		if err := clock.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// exhausted matches a RateLimit header with no requests remaining, and the seconds until its reset.
var exhausted = regexp.MustCompile(`;\s*r\s*=\s*0\s*;\s*t\s*=\s*(\d+)`)

// requestedWait is how long a response asks the client to wait; 0 if it does not say.
func requestedWait(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if m := exhausted.FindStringSubmatch(h.Get("RateLimit")); m != nil {
		text = m[1]
	}
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(seconds+1) * time.Second // the hub rounds down
	}
	if date, err := http.ParseTime(text); err == nil {
		return max(0, time.Until(date))
	}
	return 0
}

// statusError explains a response with a status of 400 or above.
func (c *Client) statusError(r *http.Response) error {
	status, cause := r.StatusCode, r.Header.Get("X-Error-Code")
	answer := fmt.Sprintf("%s answers %d %s", c.host(), status, http.StatusText(status))
	needs := "needs " + tokenVariable + " or 'hf auth login'"
	if c.Anonymous {
		needs = "needs a token, and none is sent while " + anonymousVariable + " is set"
	}
	switch {
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, status >= http.StatusInternalServerError:
		return unreachable{errors.New(answer), true, requestedWait(r.Header), status}
	case status == http.StatusUnauthorized && c.sendsToken():
		return fmt.Errorf("%s %w: set %s to a valid one, or run 'hf auth login'", c.host(), errToken, tokenVariable)
	case cause == "GatedRepo" && c.sendsToken():
		return fmt.Errorf("the model is gated, and this token has no access: request it on the model's page at %s, and let the token read gated repositories", c.host())
	case cause == "GatedRepo":
		return fmt.Errorf("the model is gated: request access on its page at %s; it then %s", c.host(), needs)
	case cause == "RevisionNotFound":
		return errors.New("the model has no such branch, tag or commit")
	case status != http.StatusUnauthorized && status != http.StatusForbidden && status != http.StatusNotFound:
		return unreachable{error: errors.New(answer), status: status}
	case c.sendsToken():
		return fmt.Errorf("%s: check the name and the revision, and that the token may read this model", answer)
	}
	return fmt.Errorf("%s: check the name and the revision; a private model %s", answer, needs)
}
