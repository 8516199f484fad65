package runner

import (
	"encoding/json"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// holders decides which of a cluster's workers hold a run's images. A worker must have exactly the images that the run
// began with, or exactly this coordinator's grown folder. A worker with any other superset is refused, since the job
// would reveal which of its images belong to the run.
type holders struct {
	job    crew.Job
	key    [32]byte
	reread func() *rundata.Data // returns nil if the folder lacks some of the run's images

	mu           sync.Mutex
	begun, grown holding
	reading      bool
	restsUntil   time.Time
}

// holding is a digest of some images, and the job of a worker that has them.
type holding struct {
	digest [32]byte
	job    []byte
}

// After reading its folder, a coordinator waits restPerRead times as long as that took before it reads again, so that a
// worker with wrong images cannot keep it busy.
const restPerRead = 10

func newHolders(p *prepared, job crew.Job) *holders {
	h := &holders{job: job, key: crew.ChallengeKey(job.DataKey)}
	h.reread = func() *rundata.Data {
		source := p.source
		source.Reader.Begun, source.Reader.Read = true, nil
		data, err := source.Open()
		if err != nil {
			return nil
		}
		begun, _ := asBegun(p.session, p.identity, source, data)
		return begun
	}
	h.begun = h.holdingOf(p.data, nil, nil)
	h.grown = h.begun
	if p.data.Whole != nil {
		h.grown = h.holdingOf(p.data.Whole, job.Added, job.TestAdded)
	}
	return h
}

func (h *holders) holdingOf(data *rundata.Data, added, testAdded []int) holding {
	job := h.job
	job.Added, job.TestAdded = added, testAdded
	content, _ := json.Marshal(job) // cannot fail: hire has encoded the same job
	return holding{data.Answer(h.key), content}
}

// admit is a crew.Admit. After a refusal it reads the folder again, for the worker's next attempt.
func (h *holders) admit(proves func(digest [32]byte) bool) (job []byte, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, held := range []holding{h.begun, h.grown} {
		if proves(held.digest) {
			return held.job, true
		}
	}
	if !h.reading && time.Now().After(h.restsUntil) {
		h.reading = true
		go h.follow()
	}
	return nil, false
}

// follow reads the folder again, and updates h.grown.
func (h *holders) follow() {
	began := time.Now()
	var grown *holding
	_ = safeguard.Contain(func() error { // after a panic the worker stays refused
		if data := h.reread(); data != nil && data.Whole != nil {
			grown = new(h.holdingOf(data.Whole, data.Train.Added(), data.Scored.Added()))
		}
		return nil
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	if grown != nil {
		h.grown = *grown
	}
	h.reading, h.restsUntil = false, time.Now().Add(restPerRead*time.Since(began))
}
