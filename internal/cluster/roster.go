package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/process/clock"
	"github.com/dploda/dploda/internal/storage/disk"
)

const (
	// Between two jobs or leaders every worker is away for a moment.
	awayTime = 10 * time.Second
	// Lost workers are listed for so long, and so many of them, the last ones.
	lostTime = 24 * time.Hour
	mostLost = 50
	// copyRoster is how often a follower asks the leader for its workers.
	copyRoster = time.Second
	rosterFile = "workers.json" // in the state folder
)

// roster remembers workers, to tell which are lost. Followers copy the leader's: a worker often
// dies with the leader on its machine. It outlasts a restart.
type roster struct {
	mu   sync.Mutex
	seen map[string]api.LostWorker // without a cause while none is known
}

func (r *roster) put(w api.LostWorker) {
	if r.seen == nil {
		r.seen = map[string]api.LostWorker{}
	}
	r.seen[w.Name] = w
}

// lose takes in the fleet's word on a worker.
func (r *roster) lose(name, cause string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.put(api.LostWorker{Name: name, Version: r.seen[name].Version, Time: now.Unix(), Cause: cause})
}

// copy takes in the leader's status.
func (r *roster) copy(s api.Status, now time.Time) {
	r.mu.Lock()
	for _, w := range s.Lost {
		r.put(w)
	}
	r.mu.Unlock()
	r.lost(s.Workers, now)
}

// lost takes in the workers that are listed now, and returns the others, the last lost first.
func (r *roster) lost(listed []api.Worker, now time.Time) (lost []api.LostWorker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	here := map[string]bool{}
	for _, w := range listed {
		if here[w.Name] = true; w.State == api.WorkerRefused || w.State == api.WorkerEvicted {
			delete(r.seen, w.Name)
			continue
		}
		r.put(api.LostWorker{Name: w.Name, Version: w.Version, Time: now.Unix()})
	}
	maps.DeleteFunc(r.seen, func(_ string, w api.LostWorker) bool { return now.Sub(time.Unix(w.Time, 0)) > lostTime })
	for name, w := range r.seen {
		if !here[name] && (w.Cause != "" || now.Sub(time.Unix(w.Time, 0)) > awayTime) {
			w.Cause = cmp.Or(w.Cause, "it has not come back after a change of leader or job")
			r.put(w)
			lost = append(lost, w)
		}
	}
	return lastFirst(lost)
}

// copied are those that the last leader listed as lost.
func (r *roster) copied() (lost []api.LostWorker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.seen {
		if w.Cause != "" {
			lost = append(lost, w)
		}
	}
	return lastFirst(lost)
}

// away are the names of those that a status lists neither as there nor as lost, for the moment.
func (r *roster) away(s api.Status) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.seen)) {
		if r.seen[name].Cause == "" && !slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return w.Name == name }) &&
			!slices.ContainsFunc(s.Lost, func(w api.LostWorker) bool { return w.Name == name }) {
			names = append(names, name)
		}
	}
	return names
}

// encode leaves out when those were last seen that are not lost, which changes all the time.
func (r *roster) encode() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := maps.Clone(r.seen)
	for name, w := range all {
		if w.Cause == "" {
			w.Time = 0
			all[name] = w
		}
	}
	content, _ := json.Marshal(all) // texts and integers: never fails
	return content
}

// decode adds what encode wrote. A damaged roster is none.
func (r *roster) decode(content []byte, now time.Time) {
	var all map[string]api.LostWorker
	if json.Unmarshal(content, &all) != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, w := range all {
		if _, known := r.seen[name]; !known {
			w.Time = cmp.Or(w.Time, now.Unix())
			r.put(w)
		}
	}
}

func lastFirst(lost []api.LostWorker) []api.LostWorker {
	slices.SortFunc(lost, func(a, b api.LostWorker) int { return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Name, b.Name)) })
	return lost[:min(len(lost), mostLost)]
}

// keepRoster looks at the workers also while nobody asks for the status.
func (n *node) keepRoster(ctx context.Context) error {
	path := filepath.Join(n.o.State, rosterFile)
	saved, _ := os.ReadFile(path) // a new coordinator has none
	n.roster.decode(saved, time.Now())
	for clock.Sleep(ctx, copyRoster) == nil {
		if now := n.roster.encode(); !bytes.Equal(now, saved) && disk.Replace(path, now, 0o600) == nil { // else the next round tries
			saved = now
		}
		if _, leads := n.store.Leads(); leads {
			n.roster.lost(n.workersStatus(n.store.Jobs()), time.Now())
			continue
		}
		_, leader := n.store.Node().Leader()
		c, err := n.toLeader([]string{string(leader)})
		if err != nil {
			continue // nobody leads
		}
		ask, cancel := context.WithTimeout(ctx, hearTime)
		if s, err := c.Here(ask); err == nil {
			n.roster.copy(s, time.Now())
			if s.Job != nil {
				n.learn(*s.Job)
			}
		}
		cancel()
	}
	return nil
}
