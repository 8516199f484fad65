package audit

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/broker"
	"github.com/dploda/dploda/internal/network/sites/transport"
)

// A joint trial has the default of three sites: ε holds against the relay with any one of them.
const (
	jointSites, jointTrusted = 3, 2
	// colluder is the site whose secrets the attacker has. Being the first, it alone pads its vector.
	colluder = 0
	// jointLimit ends a trial whose sites would wait for ever, as they do for a total that is false.
	jointLimit = 5 * time.Minute
	jointTick  = 100 * time.Millisecond
)

// jointTrial is one trial at each site, with sites.Link, the broker and the relay between them.
type jointTrial struct {
	sites [jointSites]trial
	plant sitePlant // may be nil
	gone  int       // further sites of the roster, which these have left out
}

// A sitePlant is where tests plant bugs in a site.
type sitePlant func(site int, link *sites.Link) sites.Adder

// stripped is what the attacker has of a step: the masked vectors of the two honest sites, as the
// relay got them, without the masks that these share with the colluder.
type stripped [jointTrusted][]int32

// sum is the honest sites' sums and shares of noise, without their MAC. Their own mask cancels.
func (s stripped) sum() []int32 {
	sum := make([]int32, len(s[0])-sites.MACWords)
	for i := range sum {
		sum[i] = s[0][i] + s[1][i]
	}
	return sum
}

// perform returns the attacker's view of each step. Each site must have been charged for each.
func (j jointTrial) perform(ctx context.Context) ([]stripped, error) {
	roster, secrets, members, err := newMembers(jointSites + j.gone)
	if err != nil {
		return nil, err
	}
	b, err := broker.Start(broker.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		return nil, err
	}
	defer b.Close()
	ctx, cancel := context.WithTimeoutCause(ctx, jointLimit, fmt.Errorf("the sites did not finish within %v", jointLimit))
	defer cancel()
	relay, stopped := &curiousRelay{seen: sites.Transcript{}}, make(chan struct{})
	go func() {
		defer close(stopped)
		_ = b.Relay.Drive(ctx, sites.Up, relay) // until it is stopped
	}()
	all, ctxOfSites := errgroup.WithContext(ctx)
	for i, t := range j.sites {
		conn := &transport.Conn{Address: b.URL, Tick: jointTick, Options: []nats.Option{}} // not the login of the owner's relay
		t.roster = &ledger.Roster{Sites: roster.Names, Self: i}
		t.joint = &sites.Joint{
			Without: (1<<j.gone - 1) << jointSites,
			Secret:  func() ([32]byte, error) { return secrets[i], nil },
			Connect: func([32]byte) (sites.Adder, error) {
				link := &sites.Link{Member: members[i], Transport: conn}
				if j.plant != nil {
					return j.plant(i, link), nil
				}
				return link, nil
			},
		}
		all.Go(func() error {
			defer conn.Close()
			out, err := t.perform(ctxOfSites)
			if err == nil {
				err = out.chargedFor(t.mechanism.Steps)
			}
			return err
		})
	}
	err = all.Wait()
	cancel()
	if <-stopped; err != nil {
		return nil, err
	}
	return strip(relay.seen, members[colluder], j.sites[colluder].mechanism.Steps)
}

func newMembers(n int) (roster sites.Roster, secrets [][32]byte, members []*sites.Member, err error) {
	secrets = make([][32]byte, n)
	members = make([]*sites.Member, n)
	var group [32]byte
	rand.Read(group[:])
	rand.Read(roster.Run[:])
	for i := range secrets {
		rand.Read(secrets[i][:])
		roster.Names, roster.Keys = append(roster.Names, fmt.Sprintf("site-%d", i+1)), append(roster.Keys, sites.PublicKeyOf(secrets[i]))
	}
	for i, secret := range secrets {
		if members[i], err = sites.NewMember(roster, secret, sites.WrapGroupKey(secret, group)); err != nil {
			break
		}
	}
	return roster, secrets, members, err
}

// curiousRelay follows the protocol, and keeps what it receives.
type curiousRelay struct {
	sites.Relay
	seen sites.Transcript
}

// Receive implements sites.Machine.
func (r *curiousRelay) Receive(m sites.Message) []sites.Message {
	r.seen.Record(m)
	return r.Relay.Receive(m)
}

// strip is the attacker, who has nothing but its arguments.
func strip(seen sites.Transcript, known *sites.Member, steps int) ([]stripped, error) {
	views := make([]stripped, steps)
	for step := range views {
		for i := range views[step] {
			site := colluder + 1 + i
			sent := seen[sites.Position{Step: uint32(step) + 1}][site]
			if sent == nil {
				return nil, fmt.Errorf("the relay has seen nothing of site %d in step %d", site+1, step)
			}
			known.AddPairMask(sent.Masked, sent.Round, site)
			views[step][i] = sent.Masked
		}
	}
	return views, nil
}
