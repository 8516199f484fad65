package api

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func (h *handler) submit(r *http.Request, who certs.Peer, q SubmitRequest) (any, error) {
	e := jobs.Submit{Job: q.Job, Name: q.Name, Kind: q.Kind, Data: q.Data, TestSeed: q.TestSeed, By: who.Name, Time: h.Now().Unix()}
	models, err := resolve(&e, q.Config)
	if err != nil {
		return nil, statusError{http.StatusBadRequest, err}
	}
	for _, name := range models {
		if err := h.checkBase(r.Context(), e, name); err != nil {
			return nil, err
		}
	}
	if e.Kind.PostProcesses() {
		if err := h.checkSource(r.Context(), e); err != nil {
			return nil, err
		}
	}
	h.submitting.Lock()
	defer h.submitting.Unlock()
	if j, found, err := h.reusable(r.Context(), q); found || err != nil {
		return j, err
	}
	entry, err := h.submission(r.Context(), e)
	if err != nil {
		return nil, err
	}
	if err := h.propose(r, entry); err != nil {
		return nil, err
	}
	v := h.Cluster.View()
	j, ok := v.Job(q.Job)
	if !ok {
		return nil, fmt.Errorf("job %s is not to be seen yet", q.Job.Short())
	}
	return newJob(v, j), nil
}

// configName stands for the config in errors.
const configName = "config"

// maxGrids bounds the pictures of a pre-training, each of which is a stage.
const maxGrids = 60

// Check refuses beforehand what every coordinator would refuse.
func (q SubmitRequest) Check() error {
	e := jobs.Submit{Job: q.Job, Name: q.Name, Kind: q.Kind, Data: q.Data, TestSeed: q.TestSeed, By: "operator", Time: 1}
	if _, err := resolve(&e, q.Config); err != nil {
		return err
	}
	_, err := jobs.Encode(e)
	return err
}

// resolve checks the config, fills in what it says and returns the names of the public models that
// the job needs; "" stands for none.
func resolve(e *jobs.Submit, text string) (models []string, err error) {
	var hash, name string
	if len(text) > jobs.MaxConfig { // a resolved config is no shorter, but for comments
		return nil, fmt.Errorf("the config has %d bytes, %d are allowed", len(text), jobs.MaxConfig)
	}
	switch e.Kind {
	case jobs.Run:
		spec, err := config.ParseRun(configName, []byte(text), nil)
		if err != nil {
			return nil, err
		}
		if spec.NeedsTuning() { // the log holds values, so that no machine derives its own
			return nil, config.ErrNeedsTuning
		}
		if e.TestSeed != nil && !spec.Data.Public {
			return nil, fmt.Errorf("a test seed makes the noise predictable, so it needs data.public: true, which says that the images are no secret")
		}
		e.Public, e.Config, hash, name, models = spec.Data.Public, string(spec.Resolved()), spec.Hash(), spec.Name, []string{spec.Base, spec.Encoder()}
	case jobs.Pretrain:
		// Parsing refuses images that are not declared public, and the state machine
		// does.
		spec, err := config.ParsePretrain(configName, []byte(text), nil)
		if err != nil {
			return nil, err
		}
		if spec.Grids > maxGrids {
			return nil, fmt.Errorf("a cluster keeps %d pictures of a pre-training on the way, and grids asks for %d", maxGrids, spec.Grids)
		}
		e.Public, e.Config, hash, name, models = spec.Data.Public, string(spec.Resolved()), spec.Hash(), spec.Name, []string{spec.Start}
	case jobs.Sample, jobs.Retrain:
		spec, err := config.ParseSampleJob(text)
		if err == nil && e.Kind == jobs.Sample {
			spec.Seed, err = config.SampleSeed(spec.Seed, spec.Own)
		}
		if err != nil {
			return nil, err
		}
		spec.Own = false
		if e.Config, hash, err = spec.Resolved(); err != nil {
			return nil, err
		}
		name, models = string(e.Kind), []string{spec.Share, spec.Base, spec.Encoder}
	default:
		return nil, fmt.Errorf("a job of the kind %q: it is %q, %q, %q or %q", e.Kind, jobs.Run, jobs.Pretrain, jobs.Sample, jobs.Retrain)
	}
	if e.Name == "" {
		e.Name = name
	}
	return models, e.ConfigHash.UnmarshalText([]byte(hash))
}

// propose tells entries that nobody could accept from those that this state refuses.
func (h *handler) propose(r *http.Request, e jobs.Entry) error {
	if _, err := jobs.Encode(e); err != nil {
		return statusError{http.StatusBadRequest, err}
	}
	return h.Cluster.Propose(r.Context(), e)
}

func (h *handler) jobs(*http.Request, certs.Peer) (any, error) {
	return newJobs(h.Cluster.View()), nil
}

// find is the job that the request names by the beginning of its id.
func (h *handler) find(r *http.Request) (jobs.View, jobs.Job, error) {
	v := h.Cluster.View()
	j, err := v.Find(r.PathValue("job"))
	if err != nil {
		// A replica that was just started knows little yet; the leader knows.
		if late := h.Cluster.Current(r.Context()); late != nil {
			return v, j, late
		}
		v = h.Cluster.View()
		if j, err = v.Find(r.PathValue("job")); err != nil {
			err = statusError{http.StatusNotFound, err}
		}
	}
	return v, j, err
}

func (h *handler) job(r *http.Request, _ certs.Peer) (any, error) {
	v, j, err := h.find(r)
	if err != nil {
		return nil, err
	}
	one := newJob(v, j)
	one.Config = j.Config
	return one, nil
}

func (h *handler) stop(r *http.Request, _ certs.Peer) (any, error) {
	return h.change(r, func(id jobs.ID) jobs.Entry { return jobs.StopJob{Job: id} })
}

func (h *handler) start(r *http.Request, _ certs.Peer) (any, error) {
	return h.change(r, func(id jobs.ID) jobs.Entry { return jobs.StartJob{Job: id} })
}

func (h *handler) change(r *http.Request, entry func(jobs.ID) jobs.Entry) (any, error) {
	_, j, err := h.find(r)
	if err != nil {
		return nil, err
	}
	if err := h.propose(r, entry(j.Job)); err != nil {
		return nil, err
	}
	return h.job(r, certs.Peer{})
}

func (h *handler) files(r *http.Request, _ certs.Peer) (any, error) {
	_, j, err := h.find(r)
	if err != nil {
		return nil, err
	}
	return j.Files, nil
}

// status sends the client to the leader, which knows most, unless it asks for
// what this replica knows.
func (h *handler) status(r *http.Request, _ certs.Peer) (any, error) {
	s := h.Cluster.Status()
	if s.Job != nil && h.Showing != nil && !r.URL.Query().Has("here") {
		h.Showing(r.Context(), *s.Job)
	}
	return s, elsewhere(s, r)
}

// elsewhere is who knows more than this replica, if there is one and the client wants to know it.
func elsewhere(s Status, r *http.Request) error {
	if s.Leader == s.Replica || r.URL.Query().Has("here") {
		return nil
	}
	for _, other := range s.Replicas {
		if other.Name == s.Leader {
			return NotLeader{other.Address}
		}
	}
	return nil // nobody leads: what this replica knows is all there is
}

func (h *handler) bus(r *http.Request, who certs.Peer) (any, error) {
	if _, known := h.Cluster.View().Workers[who.Name]; who.Role == certs.Worker && !known {
		if err := h.propose(r, jobs.Meet{Worker: who.Name}); err != nil {
			return nil, err
		}
	}
	s := h.Cluster.Status()
	reply := BusReply{URLs: s.Bus}
	for _, r := range s.Replicas {
		reply.Coordinators = append(reply.Coordinators, r.Address)
	}
	return reply, nil
}

func (h *handler) register(r *http.Request, _ certs.Peer, d NewDomain) (any, error) {
	return struct{}{}, h.Cluster.Register(r.Context(), d)
}

func (h *handler) revise(r *http.Request, _ certs.Peer, q Revision) (any, error) {
	return struct{}{}, h.Cluster.Revise(r.Context(), r.PathValue("name"), q)
}

func (h *handler) closeRun(r *http.Request, _ certs.Peer) (any, error) {
	return struct{}{}, h.Cluster.CloseRun(r.Context(), r.PathValue("run"))
}

func (h *handler) token(r *http.Request, who certs.Peer, q TokenRequest) (any, error) {
	now := h.Now().Unix()
	e := jobs.AddToken{Token: q.Token, Worker: q.Worker, By: who.Name, Time: now, Expires: now + q.Valid, SamplingOnly: q.SamplingOnly}
	if q.Valid <= 0 || q.Valid > jobs.MaxTokenLife {
		return nil, badRequest("a token is valid for up to %d seconds, not %d", jobs.MaxTokenLife, q.Valid)
	}
	return struct {
		Expires int64 `json:"expires"`
	}{e.Expires}, h.propose(r, e)
}

func (h *handler) join(r *http.Request, _ certs.Peer, q JoinRequest) (any, error) {
	if len(q.Key) != ed25519.PublicKeySize {
		return nil, badRequest("a worker's key has %d bytes, not %d", ed25519.PublicKeySize, len(q.Key))
	}
	e := jobs.UseToken{Token: TokenHash(q.Secret), Worker: q.Worker, Key: jobs.Hash(q.Key), Time: h.Now().Unix()}
	if h.isPoolToken(q.Secret) {
		var err error
		e.Token, err = h.poolEntry(r, q)
		if err != nil {
			return nil, err
		}
	}
	// Anybody may ask: what the leader does not know as a token costs no entry in the
	// log, which is on every replica's disk.
	if s := h.Cluster.Status(); s.Leader == s.Replica && !h.Cluster.View().KnowsToken(e.Token) {
		return nil, Refused{jobs.ErrNoToken}
	}
	if err := h.propose(r, e); err != nil {
		return nil, err
	}
	// The state is asked, not the answer alone: another worker may have taken the
	// name since an earlier use of this token.
	if h.Cluster.View().Workers[q.Worker] != e.Key {
		return nil, Refused{fmt.Errorf("the name %s belongs to another worker now", q.Worker)}
	}
	g, err := h.Cluster.Certify(q.Worker, q.Key)
	if errors.Is(err, certs.ErrRevoked) {
		err = Refused{err}
	}
	return g, err
}

func (h *handler) evict(r *http.Request, who certs.Peer) (any, error) {
	reason := fmt.Sprintf("by %s %s", who.Role, who.Name)
	return struct{}{}, h.propose(r, jobs.Evict{Worker: r.PathValue("name"), Reason: reason})
}

func (h *handler) readmit(r *http.Request, _ certs.Peer) (any, error) {
	return struct{}{}, h.propose(r, jobs.Readmit{Worker: r.PathValue("name")})
}

func (h *handler) replicas(*http.Request, certs.Peer) (any, error) {
	return h.Cluster.Status().Replicas, nil
}

func (h *handler) addReplica(r *http.Request, who certs.Peer, q NewReplica) (any, error) {
	switch {
	case q.ID == "" || q.Name == "" || q.Address == "":
		return nil, badRequest("a new replica must give its id, its name and its address")
	case who.Role == certs.Coordinator && who.Name != q.Name:
		return nil, statusError{http.StatusForbidden, fmt.Errorf("coordinator %s may not join as %s", who.Name, q.Name)}
	}
	return struct{}{}, h.Cluster.AddReplica(r.Context(), q)
}

func (h *handler) removeReplica(r *http.Request, _ certs.Peer) (any, error) {
	return struct{}{}, h.Cluster.RemoveReplica(r.Context(), r.PathValue("id"))
}

// destroyed takes a replica's own word on a secret that it had.
func (h *handler) destroyed(r *http.Request, who certs.Peer) (any, error) {
	e := jobs.Destroyed{Replica: r.PathValue("id")}
	if i := strings.LastIndexByte(e.Replica, '-'); i < 0 || e.Replica[:i] != who.Name {
		return nil, statusError{http.StatusForbidden, fmt.Errorf("coordinator %s may not speak for replica %s", who.Name, e.Replica)}
	}
	var err error
	if e.Run, err = runIn(r); err != nil {
		return nil, err
	}
	return struct{}{}, h.propose(r, e)
}

func (h *handler) transfer(r *http.Request, _ certs.Peer, q TransferRequest) (any, error) {
	return struct{}{}, h.Cluster.TransferLeadership(r.Context(), q.To)
}
