package blobs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/replica"
)

// Put stores sections under label at path, here and on the other voters, and
// returns once a quorum has them on disk and, if want is not nil, gave the answer that
// it returns or none (see Arrived). want may wait, and is called for the slowest, too,
// after Put returned. Put is for the leader of term.
func (n *Node) Put(ctx context.Context, term uint64, path, label string, sections []checkpoint.Section, want func() []byte) (checkpoint.Ref, error) {
	store, err := n.Store(path)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	b, err := checkpoint.Encode(sections)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	if len(b) > MaxBlob {
		return checkpoint.Ref{}, fmt.Errorf("a file of %d bytes is more than %d", len(b), MaxBlob)
	}
	ref := checkpoint.Ref{Label: label, Hash: sha256.Sum256(b)}
	var quorum func(context.Context) error
	err = n.fence.do(term, n.name(), func() error { // the file travels while this disk writes it
		quorum = n.spread(request{method: http.MethodPost, url: blobURL, path: path, ref: ref, term: term, want: want, body: b, checksum: checksum(b)})
		return store.PutEncoded(ref, b)
	})
	if err != nil {
		return checkpoint.Ref{}, err
	}
	return ref, quorum(ctx)
}

func (n *Node) name() string { return replica.Name(n.o.Self) }

// voters are the other voters, and how many of all make a quorum.
func (n *Node) voters() (others []replica.Server, quorum int) {
	all := 0
	for _, s := range n.o.Servers() {
		if !s.Voter {
			continue
		}
		all++
		if s.ID != n.o.Self {
			others = append(others, s)
		}
	}
	return others, all/2 + 1
}

// spread sends what this replica has done to the other voters. The function that
// it returns waits until a quorum has done it too.
func (n *Node) spread(q request) func(context.Context) error {
	q.limit = maxAnswer
	others, quorum := n.voters()
	results := make(chan Trouble, len(others))
	for _, to := range others {
		n.sender(to.ID).add(&parcel{to: to, request: q, done: func(t Trouble) { results <- t }})
	}
	return func(ctx context.Context) error { return await(ctx, q, results, len(others), quorum) }
}

// await waits for a quorum, of which this replica is one, among the results of
// waiting others.
func await(ctx context.Context, q request, results <-chan Trouble, waiting, quorum int) error {
	var sentences []string
	for done := 1; done < quorum; waiting-- {
		if waiting < quorum-done {
			return fmt.Errorf("%d of %d replicas needed have %s: %s (%w)", done, quorum, q.path, strings.Join(sentences, "; "), ErrNoQuorum)
		}
		select {
		case t := <-results:
			switch {
			case errors.Is(t.Err, ErrDeposed):
				return fmt.Errorf("replica %s: %w", t.Replica, t.Err)
			case t.Err != nil:
				sentences = append(sentences, fmt.Sprintf("replica %s: %v", t.Replica, t.Err))
			default:
				done++
			}
		case <-ctx.Done():
			return fmt.Errorf("%d of %d replicas needed have %s: %s (%w)", done, quorum, q.path, strings.Join(append(sentences, ctx.Err().Error()), "; "), ErrNoQuorum)
		}
	}
	return nil
}

// judge says whether an answer is the one wanted.
func judge(q request, to replica.Server, answer []byte, err error) Trouble {
	t := Trouble{Replica: replica.Name(to.ID), Path: q.path, Ref: q.ref, Err: err}
	if err != nil || q.want == nil || len(answer) == 0 {
		return t
	}
	if want := q.want(); want != nil && !bytes.Equal(answer, want) {
		t.Disagrees = true
		t.Err = errors.New("it came to another state than the leader")
	}
	return t
}

// Find asks all replicas for a whole file with this label, and keeps what it
// found. If it returns ErrNotFound, a quorum takes no blob of a lower term any
// more: no older leader's Put of such a file has succeeded or will. A file found
// may be on too few replicas: Put it again before anything depends on it.
func (n *Node) Find(ctx context.Context, term uint64, path, label string) (checkpoint.Ref, []checkpoint.Section, error) {
	ref, sections, err := n.find(term, n.name(), path, label)
	if !errors.Is(err, ErrNotFound) {
		return ref, sections, err
	}
	var found []byte
	q := request{method: http.MethodPost, url: findURL, path: path, ref: checkpoint.Ref{Label: label}, term: term, limit: MaxBlob}
	err = n.poll(ctx, q, timeFor(MaxBlob), "were asked for "+path, func(body []byte, err error) (bool, error) {
		if errors.Is(err, ErrNotFound) {
			return false, nil
		}
		if err == nil {
			found, ref = body, checkpoint.Ref{Label: label, Hash: sha256.Sum256(body)}
		}
		return err == nil, err
	})
	if err != nil || ref.Label == "" {
		return ref, nil, cmp.Or(err, ErrNotFound)
	}
	sections, err = n.keep(path, ref, found)
	return ref, sections, err
}

// poll sends q to the other voters and gives each answer to take, which may end the poll as
// enough, or return an error so that the answer does not count. Once a quorum counts, this replica
// included, the others get lingerTime. what says in an error what too few replicas did.
func (n *Node) poll(ctx context.Context, q request, timeout time.Duration, what string, take func(body []byte, err error) (enough bool, _ error)) error {
	others, quorum := n.voters()
	ctx, cancel := n.both(ctx)
	defer cancel()
	type answer struct {
		from string
		body []byte
		err  error
	}
	answers := make(chan answer, len(others))
	for _, to := range others {
		n.spawn(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			b, err := n.send(ctx, to, q)
			answers <- answer{replica.Name(to.ID), b, err}
		})
	}
	done, causes := 1, []string(nil)
	noQuorum := func(more ...string) error {
		return fmt.Errorf("%d of %d replicas needed %s: %s (%w)", done, quorum, what, strings.Join(append(causes, more...), "; "), ErrNoQuorum)
	}
	var linger <-chan time.Time
	for range others {
		if done >= quorum && linger == nil {
			linger = time.After(lingerTime)
		}
		select {
		case a := <-answers:
			if errors.Is(a.err, ErrDeposed) {
				return fmt.Errorf("replica %s: %w", a.from, a.err)
			}
			switch enough, err := take(a.body, a.err); {
			case enough:
				return nil
			case err != nil:
				causes = append(causes, fmt.Sprintf("replica %s: %v", a.from, err))
			default:
				done++
			}
		case <-linger:
			return nil
		case <-ctx.Done():
			return noQuorum(ctx.Err().Error())
		}
	}
	if done < quorum {
		return noQuorum()
	}
	return nil
}

// keep stores what came from another replica.
func (n *Node) keep(path string, ref checkpoint.Ref, b []byte) ([]checkpoint.Section, error) {
	sections, err := decode(b, ref)
	if err != nil {
		return nil, err
	}
	store, err := n.Store(path)
	if err != nil {
		return nil, err
	}
	_, err = store.Put(ref.Label, sections)
	return sections, err
}

// Fetch brings a file that is missing or damaged here from another replica that has it whole. It is
// for every replica.
func (n *Node) Fetch(ctx context.Context, path string, ref checkpoint.Ref) error {
	store, err := n.Store(path)
	if err != nil {
		return err
	}
	if _, err := store.Get(ref); err == nil {
		return nil
	}
	b, err := n.ask(ctx, request{method: http.MethodGet, url: blobURL, path: path, ref: ref, limit: MaxBlob}, func(b []byte) error {
		_, err := decode(b, ref)
		return err
	})
	if err == nil {
		_, err = n.keep(path, ref, b)
	}
	return err
}

// ask returns the first answer that check accepts. A replica that is slow is
// overtaken by the next.
func (n *Node) ask(ctx context.Context, q request, check func([]byte) error) ([]byte, error) {
	ctx, cancel := n.both(ctx)
	defer cancel()
	var others []replica.Server
	for _, s := range n.o.Servers() {
		if s.ID != n.o.Self {
			others = append(others, s)
		}
	}
	type answer struct {
		body []byte
		err  error
	}
	answers := make(chan answer, len(others))
	var sentences []string
	for waiting := 0; len(others) > 0 || waiting > 0; {
		var hedge <-chan time.Time
		if len(others) > 0 {
			to := others[0]
			others = others[1:]
			waiting++
			n.spawn(func() {
				ctx, cancel := context.WithTimeout(ctx, timeFor(q.limit))
				defer cancel()
				b, err := n.send(ctx, to, q)
				if err == nil {
					err = check(b)
				}
				if err != nil {
					err = fmt.Errorf("replica %s: %w", replica.Name(to.ID), err)
				}
				answers <- answer{b, err}
			})
			if len(others) > 0 {
				hedge = time.After(hedgeTime)
			}
		}
		select {
		case a := <-answers:
			if a.err == nil {
				return a.body, nil
			}
			waiting--
			sentences = append(sentences, a.err.Error())
		case <-hedge:
		case <-ctx.Done():
			return nil, fmt.Errorf("%s: %s (%w, %w)", q.path, strings.Join(sentences, "; "), ErrNotFound, ctx.Err())
		}
	}
	return nil, fmt.Errorf("%s: %s (%w)", q.path, strings.Join(sentences, "; "), ErrNotFound)
}
