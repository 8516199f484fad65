// Package cluster is the two processes of a cluster. A coordinator is one replica of the ledger and
// the queue, one server of the message bus, and one end of the operators' API. A worker serves job after job.
//
// Every coordinator runs the current job, and the one that leads decides. Packages coordinator and
// runner do the job's work; this one gives them their surroundings. Begin with node.go, which lists
// a coordinator's parts.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/clock"
)

// CoordinatorOptions say what a coordinator is and where its ports are.
type CoordinatorOptions struct {
	Identity  string // folder of its certificate
	State     string // folder of ledger, secrets and jobs
	Listen    string // HOST:PORT of raft and HTTP
	Bus       string // HOST:PORT of the message bus
	Routes    string // HOST:PORT where the other coordinators' buses connect
	Advertise string // HOST by which others reach it; empty: the hosts above
	// AdvertisePorts are the ports by which others reach Listen, Bus and Routes,
	// where something between them maps ports; empty: the ports above.
	AdvertisePorts []string
	// NATS are the URLs of the site's own NATS servers, in place of Bus and Routes;
	// the same for every coordinator. Empty: each coordinator has a server.
	NATS   []string
	Link   string         // what the ring's chunks travel over: LinkNATS, also if empty, or LinkDirect
	Admin  string         // HOST:PORT of health, metrics and profiles, or off
	Probes string         // HOST:PORT of liveness and readiness alone; empty: none
	Pool   *api.Token     // admits any number of workers; may be nil
	Data   inputs.Folders // of the private images, in place of the jobs' own
	Init   bool           // begin a new cluster
	// FromSite is the state folder of a site without a cluster, whose ledger the new
	// cluster goes on with; empty: a new ledger. FromRuns are the folders of its runs
	// that are to go on, too.
	FromSite string
	FromRuns []string
	Join     []string
	TestSeed *uint64 // every job in test mode
	Timings  replica.Timings
	Log      *slog.Logger

	authority string      // folder of the authority, if this machine may hold it: see ServeMachine
	opened    func(*node) // called before it serves

	reads    int           // in tests, of another release: see peer.Options
	backoff  time.Duration // likewise; 0 is minBackoff
	findTime time.Duration // likewise; 0 is findTime
}

// ServeCoordinator runs a coordinator until ctx ends.
func ServeCoordinator(ctx context.Context, o CoordinatorOptions) error {
	id, err := certs.Load(o.Identity)
	if err != nil {
		return err
	}
	if id.Role != certs.Coordinator {
		return fmt.Errorf("%s holds the certificate of a %s; a coordinator needs one issued with --role coordinator",
			o.Identity, id)
	}
	enroller, err := certs.LoadEnroller(o.Identity)
	if err != nil {
		o.Log.Info("this coordinator cannot admit workers by token", "cause", err)
	}
	if o.Pool != nil && !id.AuthorityKey().Equal(o.Pool.Authority) {
		return errors.New("the pool's token is of another cluster: make one with 'dploda token create --pool'")
	}
	if err := checkLink(o.Link); err != nil {
		return err
	}
	m := &member{id: id, log: o.Log}
	if m.self, err = o.addresses(); err != nil {
		return err
	}
	hasLog := replica.HasLog(filepath.Join(o.State, "ledger"))
	if !o.Init && len(o.Join) == 0 && !hasLog {
		return fmt.Errorf("%s holds no cluster: give --join HOST:PORT of the coordinators of one, "+
			"or --init to begin a new one", o.State)
	}
	if err := statedir.RefuseCopy(o.State); err != nil {
		return err
	}
	origin, err := o.origin()
	if err != nil {
		return err
	}

	m.port, err = peer.Listen(peer.Options{
		Listen: o.Listen, Advertise: m.self.Port, Identity: id, Enroller: enroller, Logger: o.Log, Reads: o.reads,
	})
	if err != nil {
		return err
	}
	defer m.port.Close()
	if o.Init && origin == nil && !hasLog {
		if at := findCluster(ctx, m, o.Join, cmp.Or(o.findTime, findTime)); at != "" {
			o.Log.Warn("there is a cluster already, which this coordinator joins: --init is for the first start of all",
				"coordinator", at)
			o.Init = false
		}
	}
	m.store, err = coordinator.OpenReplica(o.State, o.Log, coordinator.Cluster{
		Name: id.Name, Cluster: id.Cluster, Port: m.port, Init: o.Init, From: origin, Timings: o.Timings,
	})
	if err != nil {
		return err
	}
	defer m.store.Close()
	if err := statedir.KeepPlace(o.State); err != nil { // a full disk, for instance, which a coordinator outlives
		o.Log.Warn("a copy of --state could not be told from it", "cause", err)
	}
	m.self.Replica = string(m.store.Node().ID())

	n := newNode(m, o, enroller)
	if o.opened != nil {
		o.opened(n)
	}
	return n.run(ctx)
}

const (
	findTime  = 2 * time.Second
	findAgain = 50 * time.Millisecond
)

// findCluster returns one of the addresses at which a cluster answers, or "". Without this check, a
// coordinator that has lost its disk and still has --init would begin a second ledger, which knows nothing
// of what was spent. It asks repeatedly, since the others may be starting too.
func findCluster(ctx context.Context, m *member, addresses []string, timeout time.Duration) string {
	ctx, end := context.WithTimeout(ctx, timeout)
	defer end()
	found := make(chan string, len(addresses))
	var asking sync.WaitGroup
	for _, address := range addresses {
		c, err := m.client(address)
		if err != nil || address == m.self.Port {
			continue
		}
		asking.Go(func() {
			s, err := c.Status(ctx)
			for err != nil && clock.Sleep(ctx, findAgain) == nil {
				s, err = c.Status(ctx)
			}
			if err == nil && len(s.Replicas) > 0 {
				found <- address
				end()
			}
		})
	}
	asking.Wait()
	close(found)
	return <-found
}

// origin returns the state folder whose ledger a new cluster goes on with, or nil.
func (o CoordinatorOptions) origin() (*coordinator.Origin, error) {
	if o.FromSite == "" {
		return nil, nil
	}
	from := &coordinator.Origin{State: o.FromSite, Identities: map[jobs.ID][]byte{}}
	for _, folder := range o.FromRuns {
		content, run, err := statedir.ReadIdentity(folder)
		if errors.Is(err, fs.ErrNotExist) && replica.HasID(filepath.Join(o.State, "ledger")) {
			continue // it was carried before and is not needed any more
		}
		if err != nil {
			return nil, fmt.Errorf("--from-run %s: %w", folder, err)
		}
		from.Identities[run] = content
	}
	return from, nil
}

// addresses returns where others reach this coordinator.
func (o CoordinatorOptions) addresses() (self jobs.Announce, err error) {
	ports := []struct {
		flag, listen string
		advertised   *string
	}{{"--listen", o.Listen, &self.Port}, {"--bus", o.Bus, &self.Bus}, {"--routes", o.Routes, &self.Routes}}
	flags := "--listen, --bus and --routes"
	if len(o.NATS) > 0 {
		if self.Bus, err = natsHost(o.NATS); err != nil {
			return self, err
		}
		ports = ports[:1]
		flags = "--listen, the only one with --nats"
	}
	if k := len(o.AdvertisePorts); k != 0 && k != len(ports) {
		return self, fmt.Errorf("--advertise-ports names %d ports; give the %d by which others reach %s",
			k, len(ports), flags)
	}
	for i, p := range ports {
		host, port, err := net.SplitHostPort(p.listen)
		if err != nil || port == "" || port == "0" {
			return self, fmt.Errorf("%s %q is not an address; give HOST:PORT, such as 10.0.0.1:7400", p.flag, p.listen)
		}
		if host = cmp.Or(o.Advertise, host); host == "" {
			return self, fmt.Errorf("%s %s names no host; say with --advertise HOST how others reach this coordinator",
				p.flag, p.listen)
		}
		if o.AdvertisePorts != nil {
			port = o.AdvertisePorts[i]
		}
		if k, err := strconv.ParseUint(port, 10, 16); err != nil || k == 0 {
			return self, fmt.Errorf("%q is not a port at which others could reach %s; use a number up to 65535",
				port, p.flag)
		}
		*p.advertised = net.JoinHostPort(host, port)
	}
	return self, nil
}
