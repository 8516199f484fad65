package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Allow is an administrator's permission for the cluster to be a site of one joint run. It replaces
// an earlier one for that run.
type Allow struct {
	Run    ID     `json:"run"`
	Relay  string `json:"relay"`  // the URL that the leader may dial
	Roster Hash   `json:"roster"` // of the sites' names and public keys, and the number of trusted ones
	By     string `json:"by"`     // the coordinator whose certificate the administrator used
	Time   int64  `json:"time"`   // Unix seconds by the proposer's clock
}

// Resubmit queues a stopped or failed job again, with other values of the keys that are not part of
// its config's hash. That is how a joint run moves to another relay, or goes on without a site.
type Resubmit struct {
	Job        ID     `json:"job"`
	Config     string `json:"config"`
	ConfigHash Hash   `json:"config_hash"`
}

// maxAllowed is how many permissions the state keeps, the newest ones.
const maxAllowed = 256

func (Allow) kind() string    { return "allow" }
func (Resubmit) kind() string { return "resubmit" }

func (e Allow) validate() error {
	switch {
	case e.Run == ID{} || e.Roster == Hash{}:
		return errors.New("a permission needs a run and a roster")
	case e.Relay == "" || len(e.Relay) > maxText || !plainText(e.Relay):
		return fmt.Errorf("%.100q is not the URL of a relay", e.Relay)
	}
	return cmp.Or(checkNode("a coordinator", e.By), checkTime(e.Time))
}

func (e Resubmit) validate() error {
	return cmp.Or(checkJob(e.Job), checkConfig(e.Job.Short(), e.Config))
}

// Permission returns what an administrator has allowed for a joint run, or false.
func (v View) Permission(run ID) (Allow, bool) {
	i := slices.IndexFunc(v.Allowed, func(a Allow) bool { return a.Run == run })
	if i < 0 {
		return Allow{}, false
	}
	return v.Allowed[i], true
}

func (m *Machine) allow(e Allow) {
	others := slices.DeleteFunc(m.s.Allowed, func(a Allow) bool { return a.Run == e.Run })
	m.s.Allowed = append(others[max(0, len(others)+1-maxAllowed):], e)
}

func (m *Machine) resubmit(j *Job, e Resubmit) (bool, error) {
	switch {
	case e.ConfigHash != j.ConfigHash:
		return false, fmt.Errorf("job %s was submitted before, and asked for something else", j.Job.Short())
	case !j.State.Ended() && e.Config != j.Config:
		return false, fmt.Errorf("job %s is %s: stop it before you change it, with 'dploda stop %[1]s'",
			j.Job.Short(), j.State)
	}
	queued, err := m.start(j)
	if queued {
		m.s.Jobs[len(m.s.Jobs)-1].Config = e.Config // start has moved it there
	}
	return queued, err
}

func (v View) checkAllowed() error {
	if len(v.Allowed) > maxAllowed {
		return errors.New("it allows too many joint runs")
	}
	for _, a := range v.Allowed {
		if err := a.validate(); err != nil {
			return err
		}
	}
	return nil
}
