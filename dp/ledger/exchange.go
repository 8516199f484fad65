package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
)

// Exchange pays for a run that is admitted after its domain's first charge. The domain's supply is
// a Gaussian mechanism, and the charges that ended runs did not make. The run takes that supply and
// leaves a smaller Gaussian mechanism. docs/mechanism.md, "The budget rule", proves that the budget
// holds while the slacks of all exchanges stay within the allowance.
type Exchange struct {
	// Base is the μ² of a Gaussian mechanism that fits beside the runs declared before the first
	// charge, in units of Mu2Unit. Allowance is the part of δ that all these leave, in units of
	// SlackUnit. Only a revision raises them.
	Base, Allowance uint64
	// Spare is the μ² that the run leaves, in units of Mu2Unit.
	Spare uint64
	// Slack is how far the hockey-stick divergence of the run and Spare may exceed the supply's,
	// in units of SlackUnit.
	Slack uint64
}

const (
	// Mu2Unit is the μ² that one unit of Exchange.Base and Exchange.Spare stands for.
	Mu2Unit = 1.0 / (1 << 40)
	// SlackUnit is the part of a domain's δ that one unit of slack stands for.
	SlackUnit = 1.0 / (1 << 60)
	// MaxAllowance is 1/64 of δ.
	MaxAllowance = 1 << 54
	// NoCost stands in Admit.Costs for a run that passes no Rényi filter. It is above every limit.
	NoCost = math.MaxUint64
)

// kindLaterAdmit is an Admit with an Exchange.
const kindLaterAdmit byte = 32

func (x *Exchange) appendFields(b []byte) []byte {
	if x == nil {
		return b
	}
	for _, n := range []uint64{x.Base, x.Allowance, x.Spare, x.Slack} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func (r *reader) laterAdmit(run RunID, prev Hash) Admit {
	e := r.admit(run, prev)
	e.Exchange = &Exchange{Base: r.uint64(), Allowance: r.uint64(), Spare: r.uint64(), Slack: r.uint64()}
	return e
}

// affordsExchange compares the slack of a later run with what is left of the allowance.
func (d *domain) affordsExchange(a Admit) error {
	x := a.Exchange
	switch {
	case x == nil:
		return fmt.Errorf("%w: data domain %q was charged before, and the run names no exchange", ErrBudget, a.Domain)
	case x.Allowance > MaxAllowance || x.Allowance < d.exchange.Allowance || x.Base < d.exchange.Base:
		return errors.New("an exchange lowers its domain's base or allowance, or has too large an allowance")
	case sum(d.slack, x.Slack) > x.Allowance:
		return fmt.Errorf("%w: it needs more than is left of data domain %q; %s", ErrBudget, a.Domain, d.remedy())
	}
	return nil
}

// settle records an exchange. The exchange has absorbed the unused charges of ended runs, and has paid for those
// that a Restore counted beyond a reserve. Setting held to the charges made keeps the next exchange from counting
// either again.
func (d *domain) settle(x Exchange) {
	d.exchange = x
	d.exchangeBudget = d.budget
	d.slack += x.Slack
	for _, r := range d.runs {
		ended := r.closed || r.current() < 0
		for i := range r.phases {
			if p := &r.phases[i]; ended || p.charges > p.held {
				p.held = p.charges
			}
		}
	}
}

// filtered reports whether later runs pass a Rényi filter in place of an exchange. That is so if
// the runs declared before the first charge named their costs, and these are within the limit.
func (d *domain) filtered() bool {
	exchanged := slices.ContainsFunc(d.runs, func(r *run) bool { return r.admit.Exchange != nil })
	return d.charged && d.declared <= d.limit && !exchanged
}
