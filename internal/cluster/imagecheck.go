package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/safeguard"
)

const (
	maxImageChecks = 128         // under way or kept
	keepImageCheck = time.Minute // after it is done, for its client to fetch
	// Workers get this long, and ten times what the coordinators took.
	workerReadTime = 2 * time.Minute
)

// imageChecks find out which machines hold a job's images. Reading them outlasts a request, so
// checks run in the background, one at a time, and clients poll.
type imageChecks struct {
	*member
	dir    stateFolder
	data   inputs.Folders
	fleets *fleets

	queue chan api.ImageCheckRequest // of operators
	own   chan api.ImageCheckRequest // of a leader, which must never wait behind a former leader's check

	mu      sync.Mutex
	results map[api.ImageCheckRequest]imageResult
}

type imageResult struct {
	api.ImageCheck
	ended time.Time
}

func newImageChecks(m *member, dir stateFolder, data inputs.Folders, f *fleets) *imageChecks {
	return &imageChecks{
		member: m, dir: dir, data: data, fleets: f, results: map[api.ImageCheckRequest]imageResult{},
		queue: make(chan api.ImageCheckRequest, maxImageChecks), own: make(chan api.ImageCheckRequest, maxImageChecks),
	}
}

// poll starts a check unless it is under way, and returns its state.
func (c *imageChecks) poll(_ context.Context, q api.ImageCheckRequest) (api.ImageCheck, error) {
	queue := c.own
	if q.Key == (jobs.Hash{}) {
		if !c.leads() {
			return api.ImageCheck{}, c.notLeader()
		}
		queue = c.queue
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.results, func(_ api.ImageCheckRequest, r imageResult) bool {
		return r.Done && time.Since(r.ended) > keepImageCheck
	})
	if _, known := c.results[q]; !known && len(c.results) < maxImageChecks { // else a later poll starts it
		c.results[q] = imageResult{}
		queue <- q
	}
	return c.results[q].ImageCheck, nil
}

// serve carries checks out until ctx ends.
func (c *imageChecks) serve(ctx context.Context) error {
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { c.drain(ctx, c.own, c.checkHere) })
	c.drain(ctx, c.queue, func(q api.ImageCheckRequest) api.ImageCheck { return c.checkAll(ctx, q) })
	return nil
}

func (c *imageChecks) drain(
	ctx context.Context, queue <-chan api.ImageCheckRequest, check func(api.ImageCheckRequest) api.ImageCheck,
) {
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-queue:
			result := check(q)
			result.Done = true
			c.mu.Lock()
			c.results[q] = imageResult{result, time.Now()}
			c.mu.Unlock()
		}
	}
}

func challengeOf(q api.ImageCheckRequest, folder string) crew.Challenge {
	return crew.Challenge{Config: q.Config, Pretrain: q.Kind == jobs.Pretrain, Data: folder, Key: q.Key}
}

// checkHere reads this coordinator's images.
func (c *imageChecks) checkHere(q api.ImageCheckRequest) (check api.ImageCheck) {
	own := api.NodeImages{Name: c.id.Name, Role: string(certs.Coordinator), State: api.ImagesPresent}
	err := safeguard.Contain(func() error {
		spec, err := challengeOf(q, "").Spec()
		if err != nil {
			return err
		}
		if own.Folder, err = c.data.Locate(spec.Data, spec.Privacy.Domain, q.Data); err != nil {
			return err
		}
		if err := unreadable(own.Folder); err != nil {
			return err
		}
		images := rundata.ImageCheck{Spec: spec, Folder: own.Folder, State: string(c.dir), Begun: q.Begun}
		check.Digest, err = images.Digest(q.Key)
		return err
	})
	switch {
	case errors.Is(err, statedir.ErrSecondBudget):
		own.State = api.ImagesCharged
		own.Text = sentence(err)
	case errors.As(err, new(*owner.Error)):
		own.State = api.ImagesUnusable
		own.Text = sentence(err)
	case err != nil:
		own.State = api.ImagesMissing
		own.Text = sentence(err)
	}
	check.Nodes = []api.NodeImages{own}
	return check
}

// checkAll asks the coordinators, and then challenges the workers for the images that most of them hold.
func (c *imageChecks) checkAll(ctx context.Context, q api.ImageCheckRequest) (all api.ImageCheck) {
	_, _ = rand.Read(q.Key[:]) // never fails
	began := time.Now()
	answers := c.askCoordinators(ctx, q)
	holders := map[jobs.Hash]int{}
	for _, a := range answers {
		if a.Nodes[0].State == api.ImagesPresent {
			holders[a.Digest]++
		}
	}
	reference := slices.MaxFunc(answers, func(a, b api.ImageCheck) int {
		return cmp.Compare(holders[a.Digest], holders[b.Digest])
	})
	for _, a := range answers {
		node := a.Nodes[0]
		if node.State == api.ImagesPresent && a.Digest != reference.Digest {
			node.State = api.ImagesDifferent
			node.Text = "the images in " + node.Folder + ", or their units, are not those of coordinator " +
				reference.Nodes[0].Name
		}
		all.Nodes = append(all.Nodes, node)
	}
	timeout := workerReadTime + 10*time.Since(began)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errors.New("it has not read them in time"))
	defer cancel()
	all.Nodes = append(all.Nodes, c.askWorkers(ctx, challengeOf(q, reference.Nodes[0].Folder), reference.Digest)...)
	return all
}

// askCoordinators returns an answer with one node for each coordinator, this one's first.
func (c *imageChecks) askCoordinators(ctx context.Context, q api.ImageCheckRequest) []api.ImageCheck {
	others := slices.DeleteFunc(c.store.Node().Servers(), func(s replica.Server) bool {
		return s.ID == c.store.Node().ID()
	})
	answers := make([]api.ImageCheck, 1+len(others))
	var asking sync.WaitGroup
	for i, s := range others {
		asking.Go(func() {
			answer := &answers[1+i]
			client, err := c.client(string(s.Address))
			if err == nil {
				*answer, err = client.CheckImages(ctx, q)
			}
			if err == nil && len(answer.Nodes) != 1 {
				err = errors.New("its answer is not about one machine")
			}
			if err != nil {
				answer.Nodes = []api.NodeImages{{
					Name: replica.Name(s.ID), Role: string(certs.Coordinator), State: api.ImagesUnknown, Text: sentence(err),
				}}
			}
		})
	}
	answers[0] = c.checkHere(q)
	asking.Wait()
	return answers
}

// askWorkers challenges all workers. A zero digest means that no coordinator has images to compare with.
func (c *imageChecks) askWorkers(ctx context.Context, challenge crew.Challenge, digest jobs.Hash) []api.NodeImages {
	fleet := c.fleets.now()
	if fleet == nil {
		return nil
	}
	body, _ := json.Marshal(challenge) // strings and bytes: never fails
	members := trusted(fleet.Members())
	nodes := make([]api.NodeImages, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			state, err := askWorker(ctx, fleet, m.Name, body, digest)
			nodes[i] = api.NodeImages{Name: m.Name, Role: string(certs.Worker), State: state}
			if err != nil {
				nodes[i].Text = sentence(err)
			}
		})
	}
	asking.Wait()
	return nodes
}

func askWorker(
	ctx context.Context, fleet *natsfleet.Fleet, name string, challenge []byte, digest jobs.Hash,
) (state string, why error) {
	response, err := fleet.Inquire(ctx, name, challenge)
	if err != nil {
		return api.ImagesUnknown, err
	}
	if err := response.Err(); err != nil {
		return api.ImagesMissing, err
	}
	if err := response.Verify(digest); err != nil && digest != (jobs.Hash{}) {
		return api.ImagesDifferent, err
	}
	return api.ImagesPresent, nil
}
