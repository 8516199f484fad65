package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// attempt records whether this coordinator has the inputs of the running job: its images and its base.
type attempt struct {
	mu  sync.Mutex
	now api.Attempt
}

func (a *attempt) get() api.Attempt {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.now
}

// begin starts an attempt. If the job is the same as before and has not ended since, what it lacked stays on record.
func (a *attempt) begin(job jobs.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.now.Job != job {
		a.now = api.Attempt{Job: job}
	}
	a.now.Able = false
}

// forget drops what a job that has ended lacked, which may be there when it is started again.
func (a *attempt) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now = api.Attempt{Job: a.now.Job}
}

// ready records that the job has its inputs.
func (a *attempt) ready() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now = api.Attempt{Job: a.now.Job, Able: true}
}

// fail records why the attempt has ended, and reports whether that was before the job had its inputs.
// absent says that the folder of images is not there at all.
func (a *attempt) fail(why error, absent bool) (lacksInputs bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.now.Able {
		return false
	}
	a.now.Lacks = sentence(why)
	a.now.Absent = absent
	return true
}

const successionEvery = time.Second

// succession moves the lead to a coordinator that has the running job's inputs. If none has them, a
// job that has spent nothing fails, and one that has spent ε waits for its images to come back.
type succession struct {
	*member
	attempt  *attempt
	progress *progressBoard

	mu    sync.Mutex
	heard voterStatuses // nil on a follower
}

// voterStatuses are the other voters' statuses, with nil for one that did not answer.
type voterStatuses map[raft.ServerID]*api.Status

// run polls the other voters while this coordinator leads, until ctx ends.
func (s *succession) run(ctx context.Context) error {
	for clock.Sleep(ctx, successionEvery) == nil {
		var heard voterStatuses
		if s.leads() {
			heard = s.poll(ctx)
		}
		s.mu.Lock()
		s.heard = heard
		s.mu.Unlock()
		if heard == nil {
			continue
		}
		for _, status := range heard {
			if status != nil && status.Job != nil && s.progress.catchingUp() {
				s.progress.learn(*status.Job)
			}
		}
		s.decide(ctx, heard)
	}
	return nil
}

func (s *succession) poll(ctx context.Context) voterStatuses {
	all := voterStatuses{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, server := range s.store.Node().Servers() {
		if server.ID == s.store.Node().ID() || !server.Voter {
			continue
		}
		asking.Go(func() {
			var answer *api.Status
			if status, err := s.statusAt(ctx, server.Address, statusHereTime); err == nil {
				answer = &status
			}
			mu.Lock()
			defer mu.Unlock()
			all[server.ID] = answer
		})
	}
	asking.Wait()
	return all
}

// decide hands the lead over, or fails the job, if this coordinator lacks its inputs.
func (s *succession) decide(ctx context.Context, heard voterStatuses) {
	own := s.attempt.get()
	j, _ := s.store.Jobs().Job(own.Job)
	if own.Lacks == "" || j.State != jobs.Running {
		return
	}
	to, nobody, absent := successor(own.Job, heard)
	_, admitted := s.store.View().Run(ledger.RunID(j.Run))
	worthWaiting := (absent || own.Absent) && (admitted || len(j.Checkpoints) > 0)
	switch {
	case to != "":
		s.log.Warn("another coordinator shall lead, which may have what the job needs",
			"coordinator", replica.Name(to), "lacks", own.Lacks)
		if err := s.store.Node().TransferLeadership(to, handOverTime); err != nil {
			s.log.Warn("the leadership could not be handed over", "cause", err)
		}
	case nobody && !worthWaiting:
		text := fmt.Sprintf("coordinator %s: %s", s.id.Name, own.Lacks)
		var others []string
		for _, id := range slices.Sorted(maps.Keys(heard)) {
			others = append(others, replica.Name(id))
		}
		if others != nil {
			text += fmt.Sprintf(" (nor can %s carry it out)", strings.Join(others, " or "))
		}
		s.endJob(ctx, j.Job, jobs.Failed, oneLine(text))
	}
}

// successor picks the next leader of a job: one that has its inputs, or else one that does not know yet.
// nobody says that each has answered that it lacks them, and absent that one lacks the whole folder.
func successor(job jobs.ID, heard voterStatuses) (to raft.ServerID, nobody, absent bool) {
	nobody = true
	for _, id := range slices.Sorted(maps.Keys(heard)) {
		s := heard[id]
		tried := s != nil && s.Attempt != nil && s.Attempt.Job == job
		switch {
		case s == nil:
			nobody = false
		case tried && s.Attempt.Lacks != "":
			absent = absent || s.Attempt.Absent
		case tried && s.Attempt.Able:
			return id, false, absent
		default:
			nobody = false
			to = cmp.Or(to, id)
		}
	}
	return to, nobody, absent
}

// othersNotes returns the notes in the other voters' statuses.
func (s *succession) othersNotes() (notes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.heard)) {
		if status := s.heard[id]; status != nil {
			notes = append(notes, status.Notes...)
		}
	}
	return notes
}
