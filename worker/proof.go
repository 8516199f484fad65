package worker

import (
	"context"
	"errors"

	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// admission answers the challenge that precedes a private job.
func (s *session) admission(c *wire.Challenge) *item {
	var proof *wire.Proof
	return &item{
		reads: true,
		do:    func(context.Context) error { proof = s.prove(c); return nil },
		then:  func(error) error { return s.send(proof) },
	}
}

// answer responds to an inquiry, which is a challenge about a future job. It runs outside the executor, so that the
// running job does not wait for it. The end of the session does not wait for it either, because reading the images
// cannot be interrupted and must not delay a failover.
func (s *session) answer(c *wire.Challenge) {
	select {
	case s.answers <- s.prove(c):
	case <-s.data.Closed():
	}
}

func (s *session) prove(c *wire.Challenge) *wire.Proof {
	proof := &wire.Proof{Nonce: c.Nonce}
	err := safeguard.Contain(func() error {
		if s.o.Digest == nil {
			return errors.New("this worker cannot prove that it holds the images")
		}
		digest, err := s.o.Digest(c.Body, c.Inquiry)
		if err == nil {
			proof.MAC = s.keys.Prove(digest, c.Nonce)
		}
		return err
	})
	if err != nil {
		proof.Reason = err.Error()
	}
	return proof
}
