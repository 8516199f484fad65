package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

// Limits of a request.
const (
	maxBody = 1 << 20 // bytes
	maxJoin = 4 << 10 // bytes of a request that anybody may send
	// requestTime bounds everything but logs and files.
	requestTime = 30 * time.Second
	// writeTime bounds each write of a log or a file to a client that is slow.
	writeTime = 30 * time.Second
)

// These name the replica that answered, and its version.
const (
	replicaHeader = "Dploda-Replica"
	versionHeader = "Dploda-Version"
)

// Options of NewHandler. Those that say nothing of nil must be set.
type Options struct {
	Cluster Cluster
	// From is who sent a request; false for a node without a certificate.
	From func(*http.Request) (certs.Peer, bool)
	// Refuse says why a node whose certificate is valid may not ask; nil refuses none.
	Refuse func(certs.Peer) error
	// Admit answers a machine that joins by an invitation.
	Admit func(certs.Application) (certs.Admission, error)
	// Form begins a new cluster's ledger.
	Form func(context.Context) error
	// Pool is the token that admits any number of workers; it may be nil.
	Pool *Token
	// SiteKeys serves the keys of joint runs.
	SiteKeys SiteKeys
	// FinishSampling ends a job's sampling early.
	FinishSampling func(context.Context, jobs.ID) error
	// EndedEarly reports that FinishSampling was done to a job; it may be nil.
	EndedEarly func(jobs.ID) bool
	// CheckImages starts a check unless it is under way, and returns its state; nil: no such route.
	CheckImages func(context.Context, ImageCheckRequest) (ImageCheck, error)
	// Showing is told the progress in a status before a client gets it; it may be nil.
	Showing func(context.Context, Progress)
	// Page returns a page for people by its path, fs.ErrNotExist for one that there is not; nil:
	// there are none.
	Page func(path string) ([]byte, error)
	// OwnLog is what follows, after so many bytes, in this replica's own log of a job: whole
	// lines, some MiB at most, none at its end. Nil: there is none.
	OwnLog func(job jobs.ID, from int64) ([]byte, error)
	Now    func() time.Time
	// Log hears of nodes that are refused for their clock; nil drops it.
	Log *slog.Logger
}

type handler struct {
	Options
	submitting sync.Mutex // from the search for a duplicate to the new job
}

// NewHandler serves /v1/ and /join.
func NewHandler(o Options) http.Handler {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Refuse == nil {
		o.Refuse = func(certs.Peer) error { return nil }
	}
	if o.OwnLog == nil {
		o.OwnLog = func(jobs.ID, int64) ([]byte, error) { return nil, nil }
	}
	h := &handler{Options: o}
	mux := http.NewServeMux()
	operators := []certs.Role{certs.Operator}
	coordinators := []certs.Role{certs.Coordinator}
	inside := []certs.Role{certs.Operator, certs.Coordinator}
	everybody := []certs.Role{certs.Operator, certs.Coordinator, certs.Worker}
	for pattern, route := range map[string]struct {
		roles  []certs.Role
		answer answer
	}{
		"POST /v1/jobs":                          {operators, withBody(h.submit)},
		"GET /v1/jobs":                           {inside, h.jobs},
		"GET /v1/jobs/{job}":                     {inside, h.job},
		"POST /v1/jobs/{job}/stop":               {operators, h.stop},
		"POST /v1/jobs/{job}/start":              {operators, h.start},
		"POST /v1/jobs/{job}/finish":             {operators, h.finishSampling},
		"GET /v1/jobs/{job}/files":               {operators, h.files},
		"GET /v1/status":                         {inside, h.status},
		"POST /v1/form":                          {inside, h.form},
		"POST /v1/tokens":                        {inside, withBody(h.token)},
		"POST /v1/workers/{name}/evict":          {inside, h.evict},
		"POST /v1/workers/{name}/admit":          {operators, h.readmit},
		"GET /v1/replicas":                       {inside, h.replicas},
		"POST /v1/replicas":                      {inside, withBody(h.addReplica)},
		"DELETE /v1/replicas/{id}":               {operators, h.removeReplica},
		"POST /v1/replicas/{id}/destroyed/{run}": {coordinators, h.destroyed},
		"POST /v1/leader/transfer":               {operators, withBody(h.transfer)},
		"GET /v1/bus":                            {everybody, h.bus},
		"POST /v1/domains":                       {operators, withBody(h.register)},
		"POST /v1/domains/{name}":                {operators, withBody(h.revise)},
		"POST /v1/domains/{name}/withdrawals":    {operators, withBody(h.withdrawPerson)},
		"POST /v1/ledger/{run}/close":            {operators, h.closeRun},
		"POST /v1/joint-runs/{run}/allow":        {coordinators, withBody(h.allow)},
		"POST /v1/joint-runs/{run}/key":          {operators, h.siteKey},
		"POST /v1/joint-runs/{run}/withdrawal":   {operators, withBody(h.withdrawal)},
		"POST /v1/bases":                         {operators, h.offer},
		"POST /v1/pieces/{hash}":                 {operators, h.piece},
	} {
		mux.Handle(pattern, h.guard(route.roles, asJSON(route.answer)))
	}
	mux.Handle("GET /v1/ledger", h.guard(operators, h.ledger))

	if o.CheckImages != nil {
		mux.Handle("POST /v1/image-checks", h.guard(inside, asJSON(withBody(h.checkImages))))
	}
	if o.Page != nil {
		mux.Handle("GET /v1/page/{path...}", h.guard(operators, h.page))
	}
	mux.Handle("GET /v1/jobs/{job}/logs", h.guard(inside, h.logs))
	mux.Handle("GET /v1/jobs/{job}/files/{path...}", h.guard(operators, h.file))
	mux.Handle("GET /v1/bases/{base}", h.guard(everybody, h.base))
	mux.Handle("GET /v1/bases/{base}/{piece}", h.guard(everybody, h.basePiece))
	mux.Handle("POST /join", h.anonymous("a worker that joins", withBody(h.join)))
	mux.Handle("POST /join/machine", h.anonymous("a machine that joins", withBody(h.admit)))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		h.fail(w, statusError{http.StatusNotFound, fmt.Errorf("this version knows no %s %s", r.Method, r.URL.Path)})
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setDeadlines(w, time.Now().Add(requestTime))
		status := o.Cluster.Status()
		w.Header().Set(replicaHeader, status.Replica)
		if _, certified := o.From(r); certified {
			nameCoordinators(w, status)
		}
		w.Header().Set(versionHeader, buildinfo.Version)
		if r.ContentLength > maxBody {
			h.fail(w, &http.MaxBytesError{Limit: maxBody})
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		mux.ServeHTTP(w, r)
	})
}

// setDeadlines bounds what remains of a request's reads and writes; the zero time
// is no bound. A server without deadlines, as in tests, has none to set.
func setDeadlines(w http.ResponseWriter, end time.Time) {
	control := http.NewResponseController(w)
	_, _ = control.SetReadDeadline(end), control.SetWriteDeadline(end)
}

type guarded func(w http.ResponseWriter, r *http.Request, who certs.Peer) error

// guard lets only nodes with one of the roles through, and answers with the error of next.
func (h *handler) guard(roles []certs.Role, next guarded) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, err := h.authorize(r, roles)
		if err == nil {
			err = next(w, r, who)
		}
		if err != nil {
			h.fail(w, err)
		}
	})
}

func (h *handler) authorize(r *http.Request, roles []certs.Role) (certs.Peer, error) {
	who, ok := h.From(r)
	switch {
	case !ok:
		return who, statusError{http.StatusForbidden, errors.New("this needs a certificate of the cluster")}
	case !slices.Contains(roles, who.Role):
		return who, statusError{http.StatusForbidden, fmt.Errorf("%s %s may not ask for this; it takes the certificate of %s", who.Role, who.Name, withArticle(roles[0]))}
	}
	err := h.checkNode(r, who)
	if refused := h.Refuse(who); refused != nil {
		err = statusError{http.StatusForbidden, refused}
	}
	return who, err
}

// anonymous answers a small request of anybody, with or without a certificate.
func (h *handler) anonymous(who string, answer answer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxJoin)
		err := h.checkClock(r, who)
		if err == nil {
			err = asJSON(answer)(w, r, certs.Peer{})
		}
		if err != nil {
			h.fail(w, err)
		}
	})
}

// mostSkew is how far the clock of a node may be from this coordinator's. Raft and
// the training need no clocks; certificates and tokens do, and logs that people
// compare.
const mostSkew = 5 * time.Minute

// checkNode refuses a node whose clock is wrong. What an operator's machine takes
// for the time changes nothing in the cluster.
func (h *handler) checkNode(r *http.Request, who certs.Peer) error {
	if who.Role == certs.Operator {
		return nil
	}
	return h.checkClock(r, fmt.Sprintf("%s %s", who.Role, who.Name))
}

// checkClock compares the Date that a client has set. One that sets none is not
// dploda's.
func (h *handler) checkClock(r *http.Request, who string) error {
	there, err := http.ParseTime(r.Header.Get("Date"))
	if err != nil {
		return nil
	}
	off, way := there.Sub(h.Now()).Round(time.Second), "ahead of"
	if off < 0 {
		off, way = -off, "behind"
	}
	if off <= mostSkew {
		return nil
	}
	err = fmt.Errorf("the clock of %s is %v %s that of coordinator %s, and may be off by %v: let a time service such as NTP set both", who, off, way, h.Cluster.Status().Replica, mostSkew)
	h.Log.Warn("a node is refused", "cause", err)
	return statusError{http.StatusConflict, err}
}

// answer is what a request is answered with, as JSON.
type answer func(*http.Request, certs.Peer) (any, error)

// withBody answers a request whose body is a T.
func withBody[T any](f func(*http.Request, certs.Peer, T) (any, error)) answer {
	return func(r *http.Request, who certs.Peer) (any, error) {
		q, err := decode[T](r)
		if err != nil {
			return nil, err
		}
		return f(r, who, q)
	}
}

// asJSON bounds a request in time and writes what answer returns.
func asJSON(answer answer) guarded {
	return func(w http.ResponseWriter, r *http.Request, who certs.Peer) error {
		ctx, cancel := context.WithTimeout(r.Context(), requestTime)
		defer cancel()
		v, err := answer(r.WithContext(ctx), who)
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(v) // a client that went away needs no answer
		return nil
	}
}

// statusError is an error with the status of its answer.
type statusError struct {
	status int
	error
}

func (e statusError) Unwrap() error { return e.error }

func badRequest(format string, args ...any) error {
	return statusError{http.StatusBadRequest, fmt.Errorf(format, args...)}
}

func (h *handler) fail(w http.ResponseWriter, err error) {
	p := problem{Error: err.Error()}
	status := http.StatusServiceUnavailable
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		status, p.Error = http.StatusRequestEntityTooLarge, fmt.Sprintf("a request may have %d bytes, not more", large.Limit)
		w.Header().Set("Connection", "close") // what follows is not read
	} else if with, ok := errors.AsType[statusError](err); ok {
		status = with.status
	} else if other, ok := errors.AsType[NotLeader](err); ok {
		if p.Leader = other.Leader; p.Leader != "" {
			status = http.StatusMisdirectedRequest
		}
	} else if errors.As(err, new(Refused)) {
		status = http.StatusConflict
	}

	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(p) // a client that went away needs no answer
}

// decode reads the one JSON value of a request's body.
func decode[T any](r *http.Request) (v T, err error) {
	dec := json.NewDecoder(r.Body)
	dec.DisallowUnknownFields()
	if err = dec.Decode(&v); err == nil {
		if _, more := dec.Token(); more == io.EOF {
			return v, nil
		}
		err = errors.New("there is more after its end")
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return v, err
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	return v, badRequest("the request's body is not what this version expects: %s", strings.TrimPrefix(err.Error(), "json: "))
}

func withArticle(role certs.Role) string {
	if role == certs.Operator {
		return "an operator"
	}
	return "a " + string(role)
}
