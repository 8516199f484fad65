package worker

import (
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// An Offer is a kind of device on which a worker can compute a job.
type Offer struct {
	Kind     string                                    // as in Options
	NewTasks func(job []byte) (map[string]Task, error) // as in Options; they compute on Kind
}

// offers are all of a worker's, the best first.
func (o Options) offers() []Offer { return append(slices.Clone(o.Better), Offer{o.Kind, o.NewTasks}) }

// asking is an offer that was made. Each has a key of its own: the one that the coordinator's
// Welcome names, and signs, says on which kind it counts.
type asking struct {
	Offer
	key *seal.Key
}

// hello is the request to join: a signed Hello for each offer.
func (s *session) hello() (*nats.Msg, error) {
	var hellos [][]byte
	for _, offer := range s.o.offers() {
		key, err := seal.NewKey()
		if err != nil {
			return nil, err
		}
		signed, err := seal.Sign(s.o.Connection.Identity, s.place(), &wire.Hello{Kind: offer.Kind, Key: key.Public(), Ring: s.ringAddress()})
		if err != nil {
			return nil, err
		}
		s.asked, hellos = append(s.asked, asking{offer, key}), append(hellos, signed)
	}
	last := len(hellos) - 1
	m := &nats.Msg{Data: hellos[last]}
	if s.data.HeadersSupported() { // a site's own servers may have them switched off
		m.Header = wire.AddVersion(wire.OfferHeader(hellos[:last]), s.o.Version)
	}
	return m, nil
}
