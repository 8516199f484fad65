package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/process/clock"
)

// Every coordinator carries the running job out, and so finds out whether it can lead it: whether it
// reads the images and the base. The lead goes to one that can. Where each has said that it cannot, a job
// fails that has spent nothing yet; one that has waits for images that are not there.

const (
	hearEvery = time.Second
	hearTime  = 2 * time.Second // for one coordinator's answer
)

// attempt is what this coordinator has found out about the running job.
type attempt struct {
	mu  sync.Mutex
	now api.Attempt
}

func (a *attempt) get() api.Attempt {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.now
}

// begin keeps what is known of a job that is tried again.
func (a *attempt) begin(job jobs.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.now.Job != job {
		a.now = api.Attempt{Job: job}
	}
	a.now.Able = false
}

// ready: the job has its images and its base here.
func (a *attempt) ready() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now.Able, a.now.Lacks, a.now.Absent = true, "", false
}

// failed takes in why a job ended here, and reports whether that was for want of something here.
func (a *attempt) failed(why string, absent bool) (lacks bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.now.Able {
		return false
	}
	a.now.Lacks, a.now.Absent = why, absent
	return true
}

// answers are those of the other voters.
type answers struct {
	mu  sync.Mutex
	all map[raft.ServerID]*api.Status // nil: it did not answer
}

func (a *answers) set(all map[raft.ServerID]*api.Status) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = all
}

// notes are what the others want a person to read.
func (a *answers) notes() (notes []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(a.all)) {
		if s := a.all[id]; s != nil {
			notes = append(notes, s.Notes...)
		}
	}
	return notes
}

// hear asks the other voters for what each knows itself.
func (n *node) hear(ctx context.Context) map[raft.ServerID]*api.Status {
	ctx, cancel := context.WithTimeout(ctx, hearTime)
	defer cancel()
	all := map[raft.ServerID]*api.Status{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, server := range n.store.Node().Servers() {
		if server.ID == n.store.Node().ID() || !server.Voter {
			continue
		}
		asking.Go(func() {
			var answer *api.Status
			if c, err := n.toLeader([]string{string(server.Address)}); err == nil {
				if s, err := c.Here(ctx); err == nil {
					answer = &s
				}
			}
			mu.Lock()
			defer mu.Unlock()
			all[server.ID] = answer
		})
	}
	asking.Wait()
	return all
}

// leadWhereItGoesOn hears the others while this coordinator leads, and hands over to one that can
// carry the running job out if this one cannot.
func (n *node) leadWhereItGoesOn(ctx context.Context) error {
	for clock.Sleep(ctx, hearEvery) == nil {
		if _, leads := n.store.Leads(); !leads {
			n.heard.set(nil)
			continue
		}
		heard := n.hear(ctx)
		n.heard.set(heard)
		for _, s := range heard {
			if s != nil && s.Job != nil && n.catchesUp() {
				n.learn(*s.Job)
			}
		}
		own := n.attempt.get()
		j, running := n.store.Jobs().Job(own.Job)
		if own.Lacks == "" || !running || j.State != jobs.Running {
			continue
		}
		to, nobody, absent := successor(own.Job, heard)
		switch _, spent := n.store.View().Run([16]byte(j.Run)); {
		case to != "":
			n.log.Warn("another coordinator shall lead, which may have what the job needs", "coordinator", replica.Name(to), "lacks", own.Lacks)
			if err := n.store.Node().TransferLeadership(to, handOver); err != nil {
				n.log.Warn("the leadership could not be handed over", "cause", err)
			}
		case nobody && !((absent || own.Absent) && (spent || len(j.Checkpoints) > 0)):
			n.finish(ctx, j.Job, jobs.Failed, sentence(errors.New(n.lacking(own, heard))))
		}
	}
	return nil
}

// successor is who may lead the job in the place of one that cannot: rather one that has what it
// needs than one that does not know yet, or cannot say. nobody: each has said that it cannot; absent: one
// of them because its images are not there.
func successor(job jobs.ID, heard map[raft.ServerID]*api.Status) (to raft.ServerID, nobody, absent bool) {
	nobody = true
	for _, id := range slices.Sorted(maps.Keys(heard)) {
		s := heard[id]
		if s == nil {
			nobody = false
			continue
		}
		tried := s.Attempt != nil && s.Attempt.Job == job
		if tried && s.Attempt.Lacks != "" {
			absent = absent || s.Attempt.Absent
			continue
		}
		if nobody = false; tried && s.Attempt.Able {
			return id, false, absent
		}
		if to == "" {
			to = id
		}
	}
	return to, nobody, absent
}

// lacking is why a job ends that no coordinator can carry out.
func (n *node) lacking(own api.Attempt, heard map[raft.ServerID]*api.Status) string {
	text := fmt.Sprintf("coordinator %s: %s", n.id.Name, own.Lacks)
	if len(heard) > 0 {
		var names []string
		for _, id := range slices.Sorted(maps.Keys(heard)) {
			names = append(names, replica.Name(id))
		}
		text += fmt.Sprintf(" (nor can %s carry it out)", strings.Join(names, " or "))
	}
	return text
}

// imagesEvery is how often a coordinator looks whether folders of images are there.
const imagesEvery = 10 * time.Second

// imagesTurn looks for the folders of images that this coordinator was given, and that the jobs name
// which run or wait: a job that needs one is to find it.
func (n *node) imagesTurn() bool {
	missing := map[string]error{}
	look := func(folder string) {
		missing[folder] = unreadable(folder)
	}
	for _, folder := range n.o.Data {
		look(folder)
	}
	for _, j := range n.store.Jobs().Jobs {
		if !j.State.Ended() {
			look(n.imagesOf(j))
		}
	}
	var errs []error
	for _, folder := range slices.Sorted(maps.Keys(missing)) {
		errs = append(errs, missing[folder])
	}
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	n.health.images = errors.Join(errs...)
	return true
}

// imagesOf is the folder of a job's images here; "" if it has none. What is wrong with the job
// itself is reported when it runs.
func (n *node) imagesOf(j jobs.Job) (folder string) {
	none := func(string) (string, bool) { return "", false }
	if j.Kind == jobs.Pretrain {
		if spec, err := config.ParsePretrain("job "+j.Name, []byte(j.Config), none); err == nil {
			folder, _ = n.o.Data.Locate(spec.Data, "", j.Data)
		}
	} else if spec, err := config.ParseRun("job "+j.Name, []byte(j.Config), none); err == nil {
		folder, _ = n.o.Data.Locate(spec.Data, spec.Privacy.Domain, j.Data)
	}
	return folder
}

// unreadable is why there can be no images at a place. What an empty folder is for, most often, is a
// volume that is not mounted.
func unreadable(place string) error {
	if place == "" {
		return nil
	}
	err := inputs.Unread(place)
	if err == nil {
		if info, statErr := os.Stat(place); statErr == nil && info.IsDir() {
			f, openErr := os.Open(place)
			if openErr != nil {
				return openErr
			}
			defer f.Close()
			if _, listErr := f.Readdirnames(1); errors.Is(listErr, io.EOF) {
				return fmt.Errorf("the data folder %s is empty: is it mounted?", place)
			}
		}
		return nil
	}
	return fmt.Errorf("the data folder cannot be read: %w", err)
}

// able is why this coordinator cannot carry out what runs, or could come; nil if it can.
func (n *node) able() error {
	own := n.attempt.get()
	if j, ok := n.store.Jobs().Job(own.Job); ok && own.Lacks != "" && !j.State.Ended() {
		return fmt.Errorf("job %s cannot be carried out here: %s", own.Job.Short(), own.Lacks)
	}
	return n.missing()
}

// missing are the folders of images that were not there when this coordinator last looked.
func (n *node) missing() error {
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	return n.health.images
}
