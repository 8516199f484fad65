package natsfleet

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// Admission is the proof of possession that a private job asks of its workers.
type Admission struct {
	Challenge []byte // public: tells worker.Options.Digest what to read
	// Admit returns what a worker gets in place of Options.Job, if it proves a right digest. Digests are never sent.
	Admit func(proves func(digest [32]byte) bool) (job []byte, ok bool)
}

func (f *Fleet) newChallenge(body []byte, inquiry bool) *wire.Challenge {
	c := &wire.Challenge{BeatEvery: uint32(f.o.BeatEvery.Milliseconds()), Inquiry: inquiry, Body: body}
	_, _ = rand.Read(c.Nonce[:]) // never fails
	return c
}

func allowedBeforeProof(m wire.Message) bool {
	switch m.(type) {
	case *wire.Proof, *wire.Leave:
		return true
	}
	return false
}

// hearProof passes on the answer to an inquiry, or decides on an admission. A session has one attempt.
func (f *Fleet) hearProof(m *member, p *wire.Proof) {
	if waiting, ok := m.inquiries[p.Nonce]; ok {
		delete(m.inquiries, p.Nonce)
		waiting <- p
		return
	}
	if m.challenge == nil {
		return
	}
	r := Response{m.keys, m.challenge.Nonce, p}
	if err := r.Err(); err != nil {
		f.reject(m, err.Error())
		return
	}
	job, ok := f.o.Admission.Admit(r.proves)
	if !ok {
		f.reject(m, errOtherImages.Error()+". If both folders have grown alike, its next attempts will succeed")
		return
	}
	m.challenge, m.job = nil, job
	f.sendJob(m)
}

// reject ends the session of a worker that has failed its challenge.
func (f *Fleet) reject(m *member, why string) {
	f.keepOut(m.asking(), why)
	f.refuse(m.name, m.session, false, why)
	f.drop(m, LostFailed, why)
}

// Response is a worker's answer to a challenge.
type Response struct {
	keys  *seal.Session
	nonce [32]byte
	proof *wire.Proof
}

// Err is why the worker could not read the images; nil if it could.
func (r Response) Err() error {
	if r.proof.Reason != "" {
		return errors.New(r.proof.Reason)
	}
	return nil
}

func (r Response) proves(digest [32]byte) bool { return r.keys.Verify(digest, r.nonce, r.proof) }

var errOtherImages = errors.New("this worker's images or their units are not the coordinator's: " +
	"every worker must read the same data, in files of the same names")

// Verify returns nil if the worker holds the images with this digest.
func (r Response) Verify(digest [32]byte) error {
	if err := r.Err(); err != nil || r.proves(digest) {
		return err
	}
	return errOtherImages
}

// Inquire challenges one worker for the images of a future job, without affecting its membership.
// The error says why there is no answer.
func (f *Fleet) Inquire(ctx context.Context, worker string, challenge []byte) (Response, error) {
	c, answer := f.newChallenge(challenge, true), make(chan *wire.Proof, 1)
	m, err := f.sendInquiry(worker, c, answer)
	if err != nil {
		return Response{}, err
	}
	select {
	case p := <-answer:
		return Response{m.keys, c.Nonce, p}, nil
	case <-ctx.Done():
		return Response{}, context.Cause(ctx)
	case <-m.gone:
	case <-f.stop:
	}
	return Response{}, errors.New("its session ended before it answered")
}

func (f *Fleet) sendInquiry(worker string, c *wire.Challenge, answer chan<- *wire.Proof) (*member, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.members[worker]
	switch {
	case m == nil || f.closed:
		return nil, errors.New("it is not part of the cluster at the moment")
	case m.peer.SamplingOnly:
		return nil, errors.New("it is for sampling only")
	}
	m.inquiries[c.Nonce] = answer
	f.tell(m, c)
	return m, nil
}
