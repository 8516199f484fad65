package natsfleet

import (
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// A sampling-only worker is not trusted. It gets Options.SamplingJob, releases marked Shared and
// their pieces of work, all on its own subject. At other times it stands by and hears nothing, not
// even when steps happen. No event names it, so no step is planned for it.

// share starts the transfer of the newest release to a sampling-only member, or has it stand by.
// Nobody waits for that transfer.
func (f *Fleet) share(m *member) {
	m.standby = f.o.SamplingJob == nil || f.newest == nil || !f.newest.Shared
	if !m.standby {
		f.transferTo(f.subjects.Down(m.name, m.session), m)
		return
	}
	f.leaveTransfer(m)
	f.works.queue.Pause(m.name)
	if !m.joined {
		f.join(m)
	}
}

// announce passes an event of a trusted member on.
func (f *Fleet) announce(m *member, e fleet.Event) {
	if !m.peer.SamplingOnly {
		f.events.put(e)
	}
}

// tellEnd also reaches those who may not hear the subject of all.
func (f *Fleet) tellEnd() {
	everywhere := seal.Place{Run: f.subjects.Run}
	f.publishSigned(f.subjects.All(), everywhere, &wire.End{})
	for _, m := range f.members {
		if m.peer.SamplingOnly {
			f.publishSigned(f.subjects.Down(m.name, m.session), everywhere, &wire.End{})
		}
	}
}

// takesOtherKind reports whether a worker may join that has none of Options.Kinds.
func (f *Fleet) takesOtherKind(samplingOnly bool) bool {
	if samplingOnly { // no Plan names its kind
		return f.Mixes() || f.o.SamplingJob == nil
	}
	return f.Mixes()
}
