package coordinator

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// identity returns the run's Admit, without the fields that depend on its data domain.
func (c *Coordinator) identity() ledger.Admit {
	id := c.opt.Run
	admit := ledger.Admit{Run: id.ID, Domain: id.Domain, Unit: id.Unit, Spec: id.Spec, Budget: id.Budget,
		TestMode: c.opt.TestSeed != nil, Phases: id.Phases, Roster: id.Roster}
	if id.Public {
		admit.Domain = ledger.PublicPrefix + id.ID.String()
	}
	return admit
}

// admit makes the run's key and admits the run to its data domain. If the ledger has the run already, it checks that
// the run is unchanged.
func (c *Coordinator) admit(ctx context.Context, term uint64) error {
	if r, ok := c.ledger.fsm.run(c.run); ok {
		return c.rejoin(ctx, r)
	}
	p, err := c.place(ctx, c.identity())
	if err != nil {
		return err
	}
	if p.admit.Exchange != nil || p.attach != nil {
		if err := c.store.RequireLogVersion(); err != nil {
			return err
		}
	}
	if c.opt.Keep != nil {
		if err := c.opt.Keep(); err != nil {
			return err
		}
	}
	if err := p.settle(ctx, c, term); err != nil {
		return err
	}
	if err := c.arrow("before key"); err != nil {
		return err
	}
	if c.opt.TestSeed == nil {
		if err := c.makeSecrets(ctx); err != nil {
			return err
		}
	}
	if err := c.connect(); err != nil {
		return err
	}
	return c.proposeAs("admit", p.admit)
}

// proposeAs proposes an entry as it is. If the ledger's head has moved since the entry was made, the ledger refuses it.
func (c *Coordinator) proposeAs(kind string, e ledger.Entry) error {
	_, err := c.propose(kind, func(ledger.Hash) ledger.Entry { return e })
	return err
}

// makeSecrets makes the run's key, durable on a majority of replicas before
// anything is planned with it.
func (c *Coordinator) makeSecrets(ctx context.Context) (err error) {
	if !c.ledger.single {
		return c.agreeOnSecrets(ctx)
	}
	key, err := c.newKey()
	if err != nil {
		return err
	}
	defer clear(key)
	c.secrets, err = writeKey(c.opt.StateDir, c.run, key)
	return err
}

func (c *Coordinator) newKey() ([]byte, error) {
	if c.opt.Joint == nil {
		return randomKey()
	}
	key, err := c.opt.Joint.Secret()
	return key[:], err
}

func (c *Coordinator) agreeOnSecrets(ctx context.Context) error {
	b, err := c.store.Agree(ctx, keyFile(c.run), func() ([]byte, error) {
		if r, _ := c.ledger.fsm.run(c.run); r.Open != nil {
			return nil, fmt.Errorf("a step of run %s is planned, and the secret that its sample comes from is forgotten: close the run with 'dploda ledger close %[1]s' and start a new one", c.run)
		}
		return c.newKey()
	})
	if err != nil {
		return err
	}
	defer clear(b)
	c.secrets, err = parseKey(b, keyPath(c.opt.StateDir, c.run), c.run)
	return err
}

// recallSecrets reads the run's key, and fetches it from another replica if this one lacks it.
func (c *Coordinator) recallSecrets(ctx context.Context) (err error) {
	switch {
	case c.secrets != nil:
		return nil
	case c.opt.TestSeed != nil:
		c.secrets = testSecrets(*c.opt.TestSeed)
		return nil
	case c.ledger.single:
		c.secrets, err = readKey(c.opt.StateDir, c.run)
		return err
	}
	// The key was agreed on before the run was admitted, or was carried into the cluster.
	if _, ok := c.store.Jobs().AgreedOn(keyFile(c.run)); !ok {
		return fmt.Errorf("the key of run %s is on no replica: a run that was begun cannot continue without it; close it with 'dploda ledger close %[1]s' and start a new one", c.run)
	}
	return c.agreeOnSecrets(ctx)
}

func (c *Coordinator) rejoin(ctx context.Context, r ledger.RunView) error {
	then, now := r.Admit, c.identity()
	switch {
	case then.TestMode && !now.TestMode:
		return fmt.Errorf("run %s was begun in test mode, and would go on with real noise: give the --test-seed that it was begun with, or start a new run", c.run)
	case !then.TestMode && now.TestMode:
		return fmt.Errorf("run %s was begun with real noise, and would go on with noise that anybody can predict: leave --test-seed away, also of each coordinator", c.run)
	case then.Domain != now.Domain || then.Unit != now.Unit || then.Spec != now.Spec || then.Budget != now.Budget || !slices.Equal(then.Phases, now.Phases) || !reflect.DeepEqual(then.Roster, now.Roster):
		return fmt.Errorf("run %s was admitted with another configuration; continue it with the one it was begun with, or start a new run", c.run)
	}
	if err := c.sameImages(ctx, then); err != nil {
		return err
	}
	if r.Complete() || r.Closed {
		return destroyKey(c.opt.StateDir, c.run)
	}
	return nil
}

// sameImages compares the images with the version that the run was admitted with, and with the withdrawals. A
// coordinator without a fleet does not train, and so needs no images.
func (c *Coordinator) sameImages(ctx context.Context, then ledger.Admit) error {
	if then.Version == (ledger.VersionID{}) || c.opt.Fleet == nil {
		return nil
	}
	if err := c.store.shareTags(ctx, then.Version); err != nil {
		return err
	}
	store, err := tags.Open(c.opt.StateDir, 1)
	if err != nil {
		return err
	}
	known, err := store.Read(then.Version)
	if err != nil {
		return err
	}
	now, err := c.opt.Run.Tags(store.Key())
	if err != nil {
		return err
	}
	if hasOthers(now, known) {
		return errOtherImages(c.run)
	}
	return c.refuseWithdrawn(ctx, then)
}

// hasOthers reports whether a run's tags hold an image that its record lacks. Missing images are allowed, since
// somebody may have withdrawn.
func hasOthers(now []tags.Tag, known tags.Record) bool {
	return slices.ContainsFunc(tags.Images(now), func(tag tags.Tag) bool { return !tags.Has(known.Tags, tag) })
}

func errOtherImages(run ledger.RunID) error {
	return fmt.Errorf("the images are not those that run %s was admitted with; restore the data folder, or start a new run", run)
}

// A placement holds the entries that admit a run to a domain that allows it. They form a chain from the ledger's head
// as place saw it. If another entry has come in since, the ledger refuses them with ledger.ErrStale.
type placement struct {
	admit ledger.Admit
	// register opens a new cohort, or the domain of a run on public images. It is nil if neither is needed, or
	// if an earlier attempt registered it and then stopped before admitting the run.
	register *ledger.Register
	// attach makes the images part of the domain. Their tags must be durable first.
	attach *ledger.Attach
	store  *tags.Store
	record tags.Record
	// regrouped is the register's refusal of a run that groups its images otherwise than earlier runs did. It is
	// held back if the run also has another kind of unit than its domain, because the ledger's refusal then names
	// the cause better.
	regrouped error
}

// place finds the run's domain and version. It tries the entries on a copy of the ledger, so that a refused run leaves
// nothing behind.
func (c *Coordinator) place(ctx context.Context, a ledger.Admit) (*placement, error) {
	trial, err := ledger.Replay(c.ledger.fsm.events())
	if err != nil {
		return nil, err
	}
	p, view := &placement{admit: a}, trial.View()
	if r, ok := domain.OpenCohort(view, a.Domain); ok {
		p.register = &r
	} else if _, known := view.Domain(a.Domain); c.opt.Run.Public && !known {
		r := domain.RegisterPublic(a.Run, a.Budget, a.Unit, c.opt.Run.Adjacency)
		p.register = &r
	}
	if p.register != nil {
		p.register.Prev = trial.Head()
		if err := domain.Try(trial, *p.register); err != nil {
			return nil, err
		}
		view = trial.View()
	}
	d, known := view.Domain(a.Domain)
	if known {
		if err := domain.SuitsUnits(d, c.opt.Run.Adjacency, max(c.opt.Run.Declared, a.Phases[0].Nominal())); err != nil {
			return nil, err
		}
	}
	if err := p.findVersion(ctx, view, c); err != nil {
		return nil, err
	}
	if p.attach != nil {
		p.attach.Prev = trial.Head()
		if err := domain.Try(trial, *p.attach); err != nil {
			return nil, err
		}
	}
	if p.admit, err = domain.TryAdmit(trial, p.admit); err != nil {
		return nil, fmt.Errorf("the run cannot be admitted: %w", err)
	}
	if p.regrouped != nil {
		return nil, p.regrouped
	}
	return p, nil
}

// settle makes the tags durable, and proposes the placement's Register and Attach.
func (p *placement) settle(ctx context.Context, c *Coordinator, term uint64) error {
	if p.register != nil {
		if err := c.proposeAs("register", *p.register); err != nil {
			return err
		}
	}
	if p.attach == nil {
		return nil
	}
	if err := p.store.Prepare(p.attach.Version, p.record); err != nil {
		return err
	}
	if err := c.store.publishTags(ctx, term, p.attach.Version); err != nil {
		return c.ledger.deposedOr(err)
	}
	if err := c.proposeAs("attach", *p.attach); err != nil {
		return err
	}
	return p.store.Confirm(p.attach.Version)
}
