package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/process/buildinfo"
	"github.com/dploda/dploda/internal/report/page"
)

func (n *node) Status() api.Status {
	leader, _ := n.store.Node().Leader()
	view := n.store.Jobs()
	s := api.Status{Cluster: n.id.Cluster, Replica: n.id.Name, Leader: replica.Name(leader), Term: n.store.Node().Term(), Workers: n.workersStatus(view), Machines: n.o.authority != ""}
	quorum := n.replicasStatus(&s, leader, view)
	if len(n.o.NATS) > 0 {
		s.Bus = n.o.NATS
	}
	if _, leads := n.store.Leads(); leads {
		s.Lost = n.roster.lost(s.Workers, time.Now())
		s.Away = n.roster.away(s)
		if len(s.Away) == 0 && n.onlySamplers() {
			s.Notes = append(s.Notes, onlySamplersNote)
		}
	} else {
		s.Lost = n.roster.copied()
	}
	if tried := n.attempt.get(); !view.Over(tried.Job) {
		s.Attempt = &tried
	}
	if j, ok := view.Job(view.Running); ok {
		s.Reserve = n.reserve(j)
	}
	s.Notes = onePerCause(slices.Concat(s.Notes, n.ownNotes(), n.heard.notes()))
	s.Job = n.shownProgress(view.Running, quorum)
	return s
}

// replicasStatus fills in replicas, bus and notes on them. It reports whether the cluster can
// write, as far as this coordinator knows.
func (n *node) replicasStatus(s *api.Status, leader raft.ServerID, view jobs.View) (quorum bool) {
	s.Replicas, s.Bus = []api.Replica{}, []string{}
	raftNode := n.store.Node()
	_, leads := n.store.Leads()
	voters, taking := 0, 0 // those that take what the leader writes
	for _, server := range raftNode.Servers() {
		r := api.Replica{ID: string(server.ID), Name: replica.Name(server.ID), Address: string(server.Address), Role: api.RoleUnkn}
		own := server.ID == raftNode.ID()
		switch {
		case server.ID == leader:
			r.Role = api.Leads
		case own && server.Voter:
			r.Role = api.Follows
		case !leads:
		case !server.Reachable:
			r.Role = api.Unheard
		case server.Voter && n.lags(server):
			r.Role = api.CatchUp
			if time.Since(server.Moved) < catchUpTime {
				break
			}
			s.Notes = append(s.Notes, fmt.Sprintf("coordinator %s does not take what the others write: '%s' on its machine says why", r.Name, n.healthCommand(r.Address)))
		case server.Voter:
			r.Role = api.Follows
		default:
			r.Role = api.CatchUp
		}
		if server.Voter {
			voters++
		}
		if r.Role == api.Leads || r.Role == api.Follows {
			taking++
		}
		if leads && !own && !server.Heard.IsZero() {
			ago := time.Since(server.Heard).Seconds()
			r.Contact = &ago
		}
		program, _ := n.port.RaftLayer().Last(r.Name)
		if own {
			program = n.port.RaftLayer().Self()
		}
		r.Version = program.Version
		if i := slices.IndexFunc(view.Replicas, func(a jobs.Announce) bool { return a.Replica == r.ID }); i >= 0 {
			r.Bus = busURL(view.Replicas[i].Bus)
			s.Bus = append(s.Bus, r.Bus)
		}
		s.Replicas = append(s.Replicas, r)
	}
	if majority := voters/2 + 1; leads && taking < majority {
		s.Notes = append(s.Notes, fmt.Sprintf("nothing can go on until %d of the %d coordinators take what is written", majority, voters))
		return false
	}
	return leader != ""
}

// healthCommand asks the coordinator at an address whether it is ready, if it was started as this one.
func (n *node) healthCommand(address string) string {
	const command = "dploda health --ready"
	a, err := ParseAddress(address)
	if err != nil || n.o.authority == "" || a.admin(coordinatorAdminPort) == admin.CoordinatorAddress {
		return command
	}
	return command + " --admin " + a.admin(coordinatorAdminPort)
}

func busURL(address string) string { return "tls://" + address }

// unmeasured is the speed that a worker announces where no task measures one.
const unmeasured = 1

func (n *node) workersStatus(view jobs.View) []api.Worker {
	workers := []api.Worker{}
	for _, m := range n.fleets.everyone() {
		if _, out := view.Evicted[m.Name]; out {
			continue
		}
		if !there(m, time.Now()) {
			n.roster.lose(m.Name, "it no longer asks to join, and was refused last: "+whyOut(m), m.Asked)
			continue
		}
		w := api.Worker{Name: m.Name, Kind: m.Kind, State: api.WorkerJoining, Version: m.Version, SamplingOnly: m.SamplingOnly}
		if m.Stepping && m.Speed != unmeasured {
			w.Speed = m.Speed
		}
		switch {
		case m.Rests != "":
			w.State, w.Text = api.WorkerResting, m.Rests
		case m.Ready:
			w.State = api.WorkerReady
		case m.Why != "":
			w.State, w.Text = api.WorkerRefused, whyOut(m)
		}
		workers = append(workers, w)
	}
	for name, reason := range view.Evicted {
		workers = append(workers, api.Worker{Name: name, State: api.WorkerEvicted, Text: reason})
	}
	slices.SortFunc(workers, func(a, b api.Worker) int { return strings.Compare(a.Name, b.Name) })
	return workers
}

// reserve is that of a job's run; nil if the ledger has none.
func (n *node) reserve(j jobs.Job) *api.Reserve {
	run, ok := n.store.View().Run([16]byte(j.Run))
	if !ok {
		return nil
	}
	lost, left := page.Reserve(run)
	return &api.Reserve{Lost: lost, Left: left}
}

// ownNotes are what this coordinator has to say to people.
func (n *node) ownNotes() (notes []string) {
	if lost := n.majorityLost(); lost != nil {
		notes = append(notes, lost.Error())
	}
	notes = append(notes, n.port.RaftLayer().Refused()...)
	if note, long := longLedger(n.store.View().Entries); long {
		notes = append(notes, note)
	}
	if note, found := n.twoBuses(); found {
		notes = append(notes, note)
	}
	if err := n.diskTrouble(); err != nil {
		notes = append(notes, fmt.Sprintf("coordinator %s has trouble with its disk: %s", n.id.Name, sentence(err)))
	}
	if err := n.store.Node().Trouble(); err != nil {
		notes = append(notes, fmt.Sprintf("coordinator %s cannot write its ledger, and takes no part until it can: %s", n.id.Name, sentence(err)))
	}
	missing := n.missing()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.obstacle != "" {
		notes = append(notes, n.obstacle)
	} else if missing != nil { // else that says what came of it
		notes = append(notes, fmt.Sprintf("coordinator %s lacks what jobs may need: %s", n.id.Name, sentence(missing)))
	}
	return append(notes, n.secrets...)
}

// whyOut explains why a worker cannot join, and names both versions if they differ.
func whyOut(m natsfleet.Member) string {
	why := terminal.Harmless(m.Why) // a worker wrote it
	if m.Version == "" || m.Version == buildinfo.Version {
		return why
	}
	return fmt.Sprintf("%s (it runs dploda %s, and the coordinator dploda %s: upgrade the older one)",
		why, m.Version, buildinfo.Version)
}
