package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
)

const (
	// Between two jobs or leaders every worker is away for a moment.
	awayTime = 10 * time.Second
	// Lost workers are listed for so long, and so many of them, the last ones.
	lostTime = 24 * time.Hour
	mostLost = 50
	// historyEvery is how often a follower asks the leader for its workers.
	historyEvery = time.Second
	historyFile  = "workers.json" // in the state folder
)

// workerHistory remembers workers, to tell which are lost. Followers copy the leader's, since a worker often
// dies with the leader on its machine.
type workerHistory struct {
	mu   sync.Mutex
	seen map[string]api.LostWorker // without a cause while none is known
}

func (h *workerHistory) put(w api.LostWorker) {
	if h.seen == nil {
		h.seen = map[string]api.LostWorker{}
	}
	h.seen[w.Name] = w
}

// lose records that a worker is lost.
func (h *workerHistory) lose(name, cause string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.put(api.LostWorker{Name: name, Version: h.seen[name].Version, Time: now.Unix(), Cause: cause})
}

// copy records the workers in the leader's status.
func (h *workerHistory) copy(s api.Status, now time.Time) {
	h.mu.Lock()
	for _, w := range s.Lost {
		h.put(w)
	}
	h.mu.Unlock()
	h.update(s.Workers, now)
}

// update records the workers that are listed now, and returns the lost ones, the latest first.
func (h *workerHistory) update(listed []api.Worker, now time.Time) (lost []api.LostWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	here := map[string]bool{}
	for _, w := range listed {
		here[w.Name] = true
		if w.State == api.WorkerRefused || w.State == api.WorkerEvicted {
			delete(h.seen, w.Name)
			continue
		}
		h.put(api.LostWorker{Name: w.Name, Version: w.Version, Time: now.Unix()})
	}
	maps.DeleteFunc(h.seen, func(_ string, w api.LostWorker) bool { return now.Sub(time.Unix(w.Time, 0)) > lostTime })
	for name, w := range h.seen {
		if !here[name] && (w.Cause != "" || now.Sub(time.Unix(w.Time, 0)) > awayTime) {
			w.Cause = cmp.Or(w.Cause, "it has not come back after a change of leader or job")
			h.put(w)
			lost = append(lost, w)
		}
	}
	return lastFirst(lost)
}

// lost returns the workers that are known to be lost, the latest first.
func (h *workerHistory) lost() (lost []api.LostWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range h.seen {
		if w.Cause != "" {
			lost = append(lost, w)
		}
	}
	return lastFirst(lost)
}

// away returns the names of the workers that a status lists neither as present nor as lost.
func (h *workerHistory) away(s api.Status) (names []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(h.seen)) {
		if h.seen[name].Cause == "" &&
			!slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return w.Name == name }) &&
			!slices.ContainsFunc(s.Lost, func(w api.LostWorker) bool { return w.Name == name }) {
			names = append(names, name)
		}
	}
	return names
}

// encode returns the history as JSON, without the times of workers that are not lost, which change constantly.
func (h *workerHistory) encode() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := maps.Clone(h.seen)
	for name, w := range all {
		if w.Cause == "" {
			w.Time = 0
			all[name] = w
		}
	}
	content, _ := json.Marshal(all) // texts and integers: never fails
	return content
}

// decode adds what encode wrote, and ignores a damaged file.
func (h *workerHistory) decode(content []byte, now time.Time) {
	var all map[string]api.LostWorker
	if json.Unmarshal(content, &all) != nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, w := range all {
		if _, known := h.seen[name]; !known {
			w.Time = cmp.Or(w.Time, now.Unix())
			h.put(w)
		}
	}
}

func lastFirst(lost []api.LostWorker) []api.LostWorker {
	slices.SortFunc(lost, func(a, b api.LostWorker) int {
		return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Name, b.Name))
	})
	return lost[:min(len(lost), mostLost)]
}

// keepWorkerHistory keeps the history current and on the disk, until ctx ends. A follower copies it from
// the leader's status, and learns the job's progress on the way.
func keepWorkerHistory(ctx context.Context, m *member, dir stateFolder, f *fleets, progress *progressBoard) {
	path := dir.path(historyFile)
	saved, _ := os.ReadFile(path) // a new coordinator has none
	f.history.decode(saved, time.Now())
	for clock.Sleep(ctx, historyEvery) == nil {
		if now := f.history.encode(); !bytes.Equal(now, saved) && disk.Replace(path, now, 0o600) == nil {
			saved = now // else the next round tries again
		}
		if m.leads() {
			f.history.update(f.describe(m.store.Jobs()), time.Now())
			continue
		}
		_, leader := m.store.Node().Leader()
		if s, err := m.statusAt(ctx, leader, statusHereTime); err == nil {
			f.history.copy(s, time.Now())
			if s.Job != nil {
				progress.learn(*s.Job)
			}
		}
	}
}
