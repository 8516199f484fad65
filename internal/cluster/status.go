package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
)

// catchUpTime is how long a replica that is back may lag without a warning: hashicorp/raft backs
// off for up to 10.24 s before it sends it entries again.
const catchUpTime = 15 * time.Second

const onlySamplersNote = "all workers are for sampling only, and this part of the job needs one that holds " +
	"the images: start one"

// reporter puts the cluster's status together from what the other parts know.
type reporter struct {
	*member
	machine    bool // it was started by 'dploda cluster', whose flags differ
	membership *membership
	bus        *messageBus
	fleets     *fleets
	progress   *progressBoard
	health     *health
	data       *dataWatch
	secrets    *secretKeeper
	succession *succession
	attempt    *attempt
	obstacle   *obstacle
	rivals     *rivals
}

// Status implements api.Cluster.
func (r *reporter) Status() api.Status {
	leader, _ := r.store.Node().Leader()
	view := r.store.Jobs()
	s := api.Status{
		Cluster: r.id.Cluster, Replica: r.id.Name, Leader: replica.Name(leader), Term: r.store.Node().Term(),
		Workers: r.fleets.describe(view), Machines: r.machine,
	}
	quorum := r.describeReplicas(&s, leader, view)
	if len(r.bus.external) > 0 {
		s.Bus = r.bus.external
	}
	if history := &r.fleets.history; r.leads() {
		s.Lost = history.update(s.Workers, time.Now())
		s.Away = history.away(s)
		if len(s.Away) == 0 && r.fleets.onlySamplers() {
			s.Notes = append(s.Notes, onlySamplersNote)
		}
	} else {
		s.Lost = history.lost()
	}
	if tried := r.attempt.get(); !view.Over(tried.Job) {
		s.Attempt = &tried
	}
	if j, ok := view.Job(view.Running); ok {
		s.Reserve = reserveOf(r.store.View(), j)
	}
	s.Notes = onePerCause(slices.Concat(s.Notes, r.ownNotes(), r.succession.othersNotes()))
	s.Job = r.progress.shown(view.Running, quorum)
	return s
}

// describeReplicas fills in the replicas, their buses and notes on them. It reports whether the
// cluster can write, as far as this coordinator knows.
func (r *reporter) describeReplicas(s *api.Status, leader raft.ServerID, view jobs.View) (quorum bool) {
	s.Replicas = []api.Replica{}
	s.Bus = []string{}
	leads := r.leads()
	var voters, upToDate int
	for _, server := range r.store.Node().Servers() {
		d := r.describeReplica(server, leader, leads)
		if d.Role == api.CatchUp && server.Voter && time.Since(server.Moved) >= catchUpTime {
			s.Notes = append(s.Notes, fmt.Sprintf("coordinator %s does not take what the others write: "+
				"'%s' on its machine says why", d.Name, healthCommand(d.Address, r.machine)))
		}
		if server.Voter {
			voters++
		}
		if d.Role == api.Leads || d.Role == api.Follows {
			upToDate++
		}
		if i := slices.IndexFunc(view.Replicas, func(a jobs.Announce) bool { return a.Replica == d.ID }); i >= 0 {
			d.Bus = busURL(view.Replicas[i].Bus)
			s.Bus = append(s.Bus, d.Bus)
		}
		s.Replicas = append(s.Replicas, d)
	}
	if majority := voters/2 + 1; leads && upToDate < majority {
		s.Notes = append(s.Notes,
			fmt.Sprintf("nothing can go on until %d of the %d coordinators take what is written", majority, voters))
		return false
	}
	return leader != ""
}

func (r *reporter) describeReplica(server replica.Server, leader raft.ServerID, leads bool) api.Replica {
	d := api.Replica{ID: string(server.ID), Name: replica.Name(server.ID), Address: string(server.Address)}
	own := server.ID == r.store.Node().ID()
	switch {
	case server.ID == leader:
		d.Role = api.Leads
	case own && server.Voter:
		d.Role = api.Follows
	case !leads:
		d.Role = api.RoleUnkn
	case !server.Reachable:
		d.Role = api.Unheard
	case server.Voter && !r.health.lags(server):
		d.Role = api.Follows
	default:
		d.Role = api.CatchUp
	}
	if leads && !own && !server.Heard.IsZero() {
		ago := time.Since(server.Heard).Seconds()
		d.Contact = &ago
	}
	handshake, _ := r.port.RaftLayer().Last(d.Name)
	if own {
		handshake = r.port.RaftLayer().Self()
	}
	d.Version = handshake.Version
	return d
}

// healthCommand returns the command that asks the coordinator at an address whether it is ready.
// The admin port of one that 'dploda cluster' has started follows from its address.
func healthCommand(address string, machine bool) string {
	const command = "dploda health --ready"
	a, err := ParseAddress(address)
	if err != nil || !machine || a.admin(coordinatorAdminPort) == admin.CoordinatorAddress {
		return command
	}
	return command + " --admin " + a.admin(coordinatorAdminPort)
}

// reserveOf returns the reserve of a job's run, or nil if the ledger has no such run.
func reserveOf(view ledger.View, j jobs.Job) *api.Reserve {
	run, ok := view.Run(ledger.RunID(j.Run))
	if !ok {
		return nil
	}
	lost, left := page.Reserve(run)
	return &api.Reserve{Lost: lost, Left: left}
}

// ownNotes returns this coordinator's warnings.
func (r *reporter) ownNotes() (notes []string) {
	about := func(trouble string, err error) {
		if err != nil {
			notes = append(notes, fmt.Sprintf("coordinator %s %s: %s", r.id.Name, trouble, sentence(err)))
		}
	}
	if err := r.rivals.check(); err != nil {
		notes = append(notes, err.Error())
	}
	if err := r.membership.majorityLost(); err != nil {
		notes = append(notes, err.Error())
	}
	notes = append(notes, r.port.RaftLayer().Refused()...)
	if note, long := longLedger(r.store.View().Entries); long {
		notes = append(notes, note)
	}
	if err := r.bus.checkOneBus(); err != nil {
		notes = append(notes, err.Error())
	}
	about("has trouble with its disk", r.health.checkDisk())
	about("cannot write its ledger, and takes no part until it can", r.store.Node().Trouble())
	if text := r.obstacle.get(); text != "" {
		notes = append(notes, text) // it says what came of missing images
	} else {
		about("lacks what jobs may need", r.data.missing())
	}
	return append(notes, r.secrets.notes()...)
}
