package api

import (
	"fmt"
	"strings"
	"time"
)

// Actions are what a person should do about what is missing.
func (s Status) Actions() (todo []string) {
	heard, known := 0, s.Leader == s.Replica && s.Leader != ""
	restart, moreWorkers := "start it again, with an empty --state if its disk is lost", "start some with 'dploda worker --join'"
	if s.Machines {
		restart = "start it again by the same command, or if its disk is lost by a new line of 'dploda cluster invite' on the first machine"
		moreWorkers = "start those that are down by the same command, or new ones by a line of 'dploda cluster invite' on a coordinator"
	}
	for _, r := range s.Replicas {
		if known && r.Role == Unheard {
			todo = append(todo, fmt.Sprintf("replica %s does not answer: %s; or remove it for good: 'dploda replicas remove %s'", r.Name, restart, r.ID))
		} else if r.Role != CatchUp {
			heard++
		}
	}
	majority := len(s.Replicas)/2 + 1
	switch {
	case len(s.Replicas) == 0 && s.Leader == "":
		todo = append(todo, fmt.Sprintf("coordinator %s has no ledger, and waits for those that have it. "+
			"If this cluster is new, 'dploda cluster form' begins one; "+
			"if it has lost all its disks, see 'dploda checkpoint restore --help'", s.Replica))
	case s.Leader == "":
		todo = append(todo, fmt.Sprintf("nobody leads, so nothing can go on: %d of the %d replicas must run and reach each other; if they were moved to other addresses, see 'dploda replicas readdress --help'", majority, len(s.Replicas)))
	case known && heard == majority && len(s.Replicas) > 2:
		todo = append(todo, "one more replica lost and nothing can go on")
	}
	coming, refused := 0, map[string][]string{} // by cause
	for _, w := range s.Workers {
		if w.State == WorkerRefused {
			refused[w.Text] = append(refused[w.Text], w.Name)
		}
	}
	for _, w := range s.Workers {
		switch w.State {
		case WorkerReady, WorkerJoining:
			coming++
		case WorkerRefused:
			switch names := refused[w.Text]; {
			case len(names) == 1:
				todo = append(todo, fmt.Sprintf("worker %s cannot join: %s", w.Name, w.Text))
			case names[0] == w.Name:
				todo = append(todo, fmt.Sprintf("workers %s cannot join: %s", strings.Join(names, ", "), w.Text))
			}
		case WorkerEvicted:
			todo = append(todo, fmt.Sprintf("worker %s is kept out: %s ('dploda workers readmit %s' lets it in)", w.Name, w.Text, w.Name))
		}
	}
	if known && coming == 0 {
		todo = append(todo, "no worker is ready: "+moreWorkers)
	}
	return todo
}

// String is the reserve in words.
func (r Reserve) String() string {
	return fmt.Sprintf("charges lost to crashes: %d; reserve left: %d", r.Lost, r.Left)
}

// String says when and why the worker was lost.
func (w LostWorker) String() string {
	return fmt.Sprintf("since %s: %s", time.Unix(w.Time, 0).Format(time.DateTime), w.Cause)
}
