package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/command/compare"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/pretrained"
)

// clusterSite is a compare.Site whose cells are a cluster's jobs.
type clusterSite struct {
	client   *api.Client
	spec     *config.CompareSpec
	file     string // of the spec
	data     string
	uploaded map[string]string  // the models' names in the cluster, by their folders
	jobs     map[string]api.Job // by their cells' folders
}

// queuedAhead leaves half of the cluster's queue to others.
const queuedAhead = jobs.MaxWaiting / 2

// Ledger implements compare.Site.
func (s *clusterSite) Ledger(ctx context.Context) ([][]byte, error) {
	return clusterLedger(ctx, s.client)
}

// Fingerprint implements compare.Site by the images' place: they never come to this machine.
func (s *clusterSite) Fingerprint([]byte) ([]byte, error) {
	return fmt.Appendf(nil, "a cluster's, in %q or %q", s.data, s.spec.Data.Folder), nil
}

// Queue implements compare.Site.
func (s *clusterSite) Queue(ctx context.Context, cells []*compare.Cell) error {
	for _, c := range cells[:min(len(cells), queuedAhead)] {
		if _, queued := s.jobs[c.Folder]; queued {
			continue
		}
		j, err := s.queue(ctx, c)
		if err != nil {
			return fmt.Errorf("cell %s: %w", c.Label, err)
		}
		s.jobs[c.Folder] = j
	}
	return nil
}

// queue submits a cell's job unless the cluster has it, and lets one that failed or was stopped go on.
func (s *clusterSite) queue(ctx context.Context, c *compare.Cell) (api.Job, error) {
	id, err := jobOf(c)
	if err != nil {
		return api.Job{}, err
	}
	j, err := s.client.Job(ctx, id.String())
	switch {
	case err == nil && (j.State == jobs.FailedEnd || j.State == jobs.StoppedAt):
		return s.client.Start(ctx, id.String())
	case !errors.As(err, new(api.Refused)):
		return j, err
	}
	spec := *c.Spec
	if spec.Direct == nil {
		if spec.Base, err = s.upload(ctx, spec.Base, func(base string) (*bases.Source, error) { return pretrained.Open(base, s.file) }); err != nil {
			return j, err
		}
	}
	encoder, err := s.upload(ctx, spec.EncoderFolder, pretrained.OpenTransformer)
	if err != nil {
		return j, err
	}
	spec.NameEncoder(encoder)
	return s.client.Submit(ctx, api.SubmitRequest{Job: id, Kind: jobs.Run, Data: s.data, Config: string(spec.Resolved())})
}

// jobOf is a cell's job id. It is durable before the cluster hears of it, so that no kill makes a
// second job, which would spend the cell's ε again.
func jobOf(c *compare.Cell) (id jobs.ID, err error) {
	path := filepath.Join(c.Folder, compare.JobFile)
	text, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		if err == nil && id.UnmarshalText(text) != nil {
			err = fmt.Errorf("%s is damaged: write the whole id of the cell's job into it, which 'dploda jobs --json' prints", path)
		}
		return id, err
	}
	_, _ = rand.Read(id[:]) // never fails
	if err := os.MkdirAll(c.Folder, 0o755); err != nil {
		return id, rundir.Explain(c.Folder, err)
	}
	return id, rundir.Explain(path, errors.Join(disk.Replace(path, []byte(id.String()), 0o644), disk.SyncFolder(c.Folder), disk.SyncFolder(filepath.Dir(c.Folder))))
}

// upload brings a model to the cluster, and returns its name there.
func (s *clusterSite) upload(ctx context.Context, model string, open func(string) (*bases.Source, error)) (string, error) {
	if name, ok := s.uploaded[model]; ok {
		return name, nil
	}
	source, err := open(model)
	if source == nil || err != nil { // a shipped one, or none
		return model, err
	}
	if err := s.client.Upload(ctx, source, func(int64) {}); err != nil {
		return "", err
	}
	s.uploaded[model] = source.Hash().Name()
	return s.uploaded[model], nil
}

// Finish implements compare.Site.
func (s *clusterSite) Finish(ctx context.Context, c *compare.Cell, obs watch.Observer) error {
	j, err := follow(ctx, s.client, s.jobs[c.Folder], obs)
	switch {
	case err != nil:
		return err
	case !j.State.Ended():
		return ctx.Err()
	case j.State != jobs.Completed:
		return compare.Fail(outcome(j))
	}
	_, err = s.client.Download(ctx, j.Job.String(), c.Folder)
	return err
}
