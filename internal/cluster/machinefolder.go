package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/disk"
)

// MachineFolder is all that a machine keeps of its cluster. Its parts are what the commands
// certs, coordinator and worker take.
type MachineFolder string

// InMachineFolder follows advice about a new --state, and says what that is in a MachineFolder.
const InMachineFolder = replica.InMachineFolder

// Authority is the folder of the authority, on the first machine.
func (f MachineFolder) Authority() string { return filepath.Join(string(f), "authority") }

// Operator is the folder of the first operator's identity, on the first machine.
func (f MachineFolder) Operator() string { return filepath.Join(string(f), "operator") }

// node is written last: with it the machine belongs to a cluster.
func (f MachineFolder) node() string  { return filepath.Join(string(f), "node") }
func (f MachineFolder) state() string { return filepath.Join(string(f), "state") }

// coordinators lists their addresses. It exists once there is a cluster, and so keeps a machine
// whose state folder is lost from beginning a second ledger.
func (f MachineFolder) coordinators() string { return filepath.Join(string(f), "coordinators") }

// Joined reports whether the machine has an identity.
func (f MachineFolder) Joined() bool { return disk.Exists(f.node()) }

// HadLedger reports whether the machine has ever been part of a running cluster.
func (f MachineFolder) HadLedger() bool {
	return f.hasLedger() || f.Joined() && disk.Exists(f.coordinators())
}

func (f MachineFolder) hasLedger() bool { return replica.HasLog(filepath.Join(f.state(), "ledger")) }

// Found makes a new cluster's authority and the identities of its first coordinator and operator.
func (f MachineFolder) Found(name string) error {
	if err := f.prepare(name); err != nil {
		return err
	}
	if disk.Exists(f.Authority()) {
		return fmt.Errorf("%s exists, but this machine has no identity beside it. If that cluster ever ran, a new start would forget what it spent: move the folder to one of its coordinators, and join there. If not, delete %s", f.Authority(), f)
	}
	if err := os.Remove(f.coordinators()); err != nil && !errors.Is(err, fs.ErrNotExist) { // of a join that failed
		return err
	}
	if err := certs.Init(f.Authority(), nil); err != nil {
		return err
	}
	if err := certs.IssueTo(f.Authority(), f.Operator(), "operator", certs.Operator); err != nil {
		return err
	}
	return certs.IssueTo(f.Authority(), f.node(), name, certs.Coordinator)
}

// Join gets this machine's identity from the coordinator at an address. A machine that has one
// keeps it, so the same line starts it again when the token has expired, or without one.
// An empty name stands for the host's.
func (f MachineFolder) Join(ctx context.Context, address, token, name string) error {
	if f.Joined() {
		return f.checkCluster(token)
	}
	if token == "" {
		return errors.New("the token is missing: copy the whole line that 'dploda cluster start' or 'dploda cluster invite' printed")
	}
	if _, err := api.ParseToken(token); err == nil {
		return f.enrol(ctx, address, token, name)
	}
	name = cmp.Or(name, MachineName())
	invitation, err := certs.ParseInvitation(token)
	if err != nil {
		return err
	}
	http := peer.NewJoinClient(invitation.Authority)
	defer http.CloseIdleConnections()
	client, err := api.NewClient(api.ClientOptions{Addresses: []string{address}, HTTP: http})
	if err != nil {
		return err
	}
	// What can fail here fails before a use of the token is spent.
	if err := f.prepare(name); err != nil {
		return err
	}
	if err := f.saveCoordinators([]string{address}); err != nil {
		return err
	}
	applicant := invitation.Apply(name)
	answer, err := client.JoinMachine(ctx, applicant.Application)
	if err != nil && !errors.As(err, new(api.Refused)) {
		return fmt.Errorf("%w; if that machine is down, 'dploda cluster invite' on another coordinator prints a line for a worker that may see the images", err)
	} else if err != nil {
		return err
	}
	return applicant.Save(f.node(), answer)
}

// enrol joins as a worker by a one-time token, which any coordinator takes. Unlike the authority,
// they do not number equal host names, so the default name gets a random suffix.
func (f MachineFolder) enrol(ctx context.Context, address, token, name string) error {
	if name == "" {
		host, suffix := MachineName(), "-"+strings.ToLower(rand.Text()[:4])
		name = host[:min(len(host), certs.MaxMachineName-len(suffix))] + suffix
	}
	if err := f.prepare(name); err != nil {
		return err
	}
	if err := f.saveCoordinators([]string{address}); err != nil {
		return err
	}
	_, err := WorkerIdentity(ctx, Enrolment{Folder: f.node(), Token: token, Name: name, Join: []string{address}})
	return err
}

// WorkerToken has this machine's running coordinator make a one-time token for a worker. It needs
// neither the authority nor an operator, both of which may be gone with the first machine.
func (f MachineFolder) WorkerToken(ctx context.Context, valid time.Duration) (api.Token, error) {
	address, _, err := f.Served()
	if err != nil {
		return api.Token{}, err
	}
	id, err := certs.Load(f.node())
	if err != nil {
		return api.Token{}, err
	}
	http := peer.NewClient(id, "")
	defer http.CloseIdleConnections()
	client, err := api.NewClient(api.ClientOptions{Addresses: []string{address}, HTTP: http, Patience: joinRequest})
	if err != nil {
		return api.Token{}, err
	}
	token := api.NewToken(id.AuthorityKey())
	return token, client.CreateToken(ctx, token, "", valid)
}

// checkCluster refuses a token for another cluster or role than the machine has.
func (f MachineFolder) checkCluster(token string) error {
	invitation, err := certs.ParseInvitation(token)
	if err != nil {
		return nil // it is not needed
	}
	id, err := certs.Load(f.node())
	switch {
	case err != nil:
		return err
	case !id.AuthorityKey().Equal(invitation.Authority):
		return fmt.Errorf("%s belongs to cluster %s, and the token is of another one: give another --dir", f, id.Cluster)
	case id.Role != invitation.Role:
		return fmt.Errorf("%s is the folder of %s, and the token is for a %s: give another --dir", f, id, invitation.Role)
	}
	return nil
}

func (f MachineFolder) prepare(name string) error {
	if err := certs.CheckMachineName(name); err != nil {
		return err
	}
	if disk.Exists(f.state()) {
		return fmt.Errorf("%s holds a coordinator's state, but its identity %s is missing: bring that back, or give another --dir", f, f.node())
	}
	return os.MkdirAll(string(f), 0o700)
}

// served is how the machine's coordinator was last started, for the lines that invite others.
func (f MachineFolder) served() string { return filepath.Join(string(f), "served") }

// Served returns the address and the link with which the machine's coordinator was last started.
func (f MachineFolder) Served() (address, link string, err error) {
	text, err := os.ReadFile(f.served())
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("no coordinator has run in %s: run this on a coordinator, with its --dir", f)
	}
	address, link, _ = strings.Cut(strings.TrimSpace(string(text)), " ")
	return address, link, err
}

func (f MachineFolder) loadCoordinators() ([]string, error) {
	text, err := os.ReadFile(f.coordinators())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

func (f MachineFolder) saveCoordinators(addresses []string) error {
	return disk.Write(f.coordinators(), []byte(strings.Join(addresses, "\n")+"\n"))
}

// MachineName is the host's name, as far as a node can have it.
func MachineName() string {
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	host = host[:min(len(host), certs.MaxMachineName)]
	if certs.CheckMachineName(host) != nil {
		return "machine"
	}
	return host
}

// Coordinator returns the folders that 'dploda coordinator' takes as --state and --identity.
func (f MachineFolder) Coordinator() (state, identity string) { return f.state(), f.node() }
