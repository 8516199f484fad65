package main

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// sampleJobFlags send sample or retrain to a cluster.
type sampleJobFlags struct {
	clusterFlags
	job, kind string
	again     bool
	ofRun     int // the images that the source draws unless flags say otherwise
}

func (f *sampleJobFlags) register(cmd *cobra.Command) {
	cmd.Long += `

With --job or --cluster, a cluster's workers compute it as a job, which touches no ledger.
Ending the command stops nothing: the same command waits for the same job again.`
	flags := cmd.Flags()
	flags.StringVar(&f.job, "job", "", "in place of --run: a complete job of the cluster, by its name or id")
	flags.StringSliceVar(&f.addresses, "cluster", nil, "HOST:PORT of a coordinator, whose cluster then computes (default with --job: $DPLODA_CLUSTER)")
	flags.StringVar(&f.identity, "identity", os.Getenv("DPLODA_IDENTITY"), "on a cluster: folder of the operator's certificate and key (default $DPLODA_IDENTITY)")
	flags.StringVar(&f.kind, "kind", "", "on a cluster: take only workers that offer this device type (default: all)")
	flags.BoolVar(&f.again, "again", false, "on a cluster: compute it anew, though a job has done the same")
}

// onCluster does not go by $DPLODA_CLUSTER alone: scripts that set it have always sampled locally.
func (f *sampleJobFlags) onCluster(cmd *cobra.Command) bool {
	if f.job != "" || cmd.Flags().Changed("cluster") {
		return true
	}
	f.unused(cmd, "without --job or --cluster this machine computes", "identity", "kind", "again")
	return false
}

func (f *sampleJobFlags) sample(cmd *cobra.Command, o *sampling.SampleOptions) error {
	began := time.Now()
	spec := &config.SampleJob{
		Images: o.Images, Classes: o.Classes, Proportions: o.Proportions, Counts: o.Counts, Where: o.Where,
		Sampler: o.Sampler, Steps: o.Steps, Guidance: o.Guidance, Eta: o.Eta, Seed: o.Seed, Own: o.Own, Formats: o.Formats,
	}
	if err := f.compute(cmd, jobs.Sample, spec, &o.Files, o, o.Out); err != nil {
		return err
	}
	sampled, err := results.ReadSampled(filepath.Join(o.Out, results.SampledFile))
	if err != nil {
		return err
	}
	_, err = results.ReadStatement(o.Out)
	report := &sampling.SampleReport{Sampled: *sampled, Out: o.Out, Statement: err == nil, Drawn: sampled.Sample.Images, Seconds: time.Since(began).Seconds()}
	planned := 0
	for _, n := range o.Counts {
		planned += n
	}
	if planned = cmp.Or(planned, *cmp.Or(o.Images, &f.ofRun)); planned > report.Drawn {
		report.Planned = planned
	}
	return f.show(cmd, report, strings.Replace(report.Summary(), "draws the rest.", "draws all anew, given a new --out.", 1))
}

func (f *sampleJobFlags) retrain(cmd *cobra.Command, o *retrain.Options) error {
	if err := f.compute(cmd, jobs.Retrain, &config.SampleJob{Images: o.Images, Epochs: o.Epochs}, &o.Files, o, o.Out); err != nil {
		return err
	}
	content, err := os.ReadFile(filepath.Join(o.Out, runner.RetrainedReportFile))
	if err != nil {
		return err
	}
	report := new(retrain.Result)
	if err := json.Unmarshal(content, report); err != nil {
		return err
	}
	report.File = filepath.Join(o.Out, report.File)
	return f.show(cmd, report, report.Summary())
}

// localModel is the options of sample or retrain, whose files lie on this machine.
type localModel interface {
	Inputs() (*sampling.Inputs, error)
}

// compute has the cluster carry a job out, and fetches its files into out.
func (f *sampleJobFlags) compute(cmd *cobra.Command, kind jobs.Kind, spec *config.SampleJob, files *sampling.SharedFiles, local localModel, out string) error {
	if err := f.check(cmd, *files, out); err != nil {
		return terminal.Usage(err)
	}
	if len(f.addresses) == 0 {
		f.addresses = clusterFromEnvironment()
	}
	c, _, end, err := f.connect(cmd)
	if err != nil {
		return err
	}
	defer end()
	var source api.Job
	if f.job != "" {
		source, err = c.Job(cmd.Context(), f.job)
		spec.Job = source.Job.String()
		if run, err := config.ParseRun(f.job, []byte(source.Config), nil); err == nil { // else the cluster says why
			f.ofRun = run.Sample.Images
		}
	} else {
		source.Name, err = f.uploadModel(cmd, c, spec, files, local)
	}
	if err != nil {
		return err
	}
	spec.Kind = f.kind
	j, err := f.queue(cmd, c, kind, source.Name, spec)
	if err != nil {
		return err
	}
	f.note(cmd, jobName(j)+" "+stateText(j))
	observer, stop := newObserver(f.json)
	j, err = follow(cmd.Context(), c, j, observer)
	stop()
	switch {
	case err != nil:
		return err
	case !j.State.Ended():
		return fmt.Errorf("%s goes on; the same command (without --again) waits for it again, and 'dploda stop %s' stops it", jobName(j), j.Job.Short())
	case j.State != jobs.Completed:
		return ending(j)
	}
	f.note(cmd, jobName(j)+": "+j.Text)
	return c.DownloadInto(cmd.Context(), j.Job.String(), out)
}

func (f *sampleJobFlags) check(cmd *cobra.Command, files sampling.SharedFiles, out string) error {
	if f.job != "" && files != (sampling.SharedFiles{}) {
		return errors.New("--job says where the model is: leave --run and the flags for its files out")
	}
	if cmd.Flags().Changed("shard") {
		return errors.New("--shard is for 'dploda sample' without a cluster: leave it out, or --job and --cluster")
	}
	if cmd.Flags().Changed("finish") {
		return errors.New("--finish is for sampling without a cluster: end a job's with 'dploda stop JOB --finish'")
	}
	if _, err := choice.Lanes(f.kind); f.kind != "" && err != nil {
		return fmt.Errorf("--kind: %w", err)
	}
	f.unused(cmd, "the cluster's workers compute", "threads", "device", "page")
	return api.CheckDownloadInto(out)
}

// queue submits the job, or finds the same one and lets it go on.
func (f *sampleJobFlags) queue(cmd *cobra.Command, c *api.Client, kind jobs.Kind, run string, spec *config.SampleJob) (j api.Job, err error) {
	others, err := c.Jobs(cmd.Context())
	if err != nil {
		return j, err
	}
	q := api.SubmitRequest{Kind: kind, Name: numbered(fmt.Sprintf("%.50s-%s-", run, kind), others), Reuse: !f.again}
	_, _ = rand.Read(q.Job[:]) // never fails
	if q.Config, _, err = spec.Resolved(); err != nil {
		return j, terminal.Usage(fmt.Errorf("--guidance and --eta must be numbers: %w", err))
	}
	if j, err = c.Submit(cmd.Context(), q); err == nil && j.State.Ended() && j.State != jobs.Completed {
		return c.Start(cmd.Context(), j.Job.String())
	}
	return j, err
}

// numbered is the next name with this prefix.
func numbered(prefix string, others []api.Job) string {
	last := 0
	for _, j := range others {
		if number, ok := strings.CutPrefix(j.Name, prefix); ok {
			n, _ := strconv.Atoi(number) // else 0
			last = max(last, n)
		}
	}
	return prefix + strconv.Itoa(last+1)
}

// uploadModel gives the cluster a run's released files and public models, names them in spec, and
// returns the run's name.
func (f *sampleJobFlags) uploadModel(cmd *cobra.Command, c *api.Client, spec *config.SampleJob, files *sampling.SharedFiles, local localModel) (string, error) {
	if err := f.downloadModels(cmd, files); err != nil {
		return "", err
	}
	in, err := local.Inputs()
	if err != nil {
		return "", err
	}
	f.ofRun = in.Images
	archive, err := os.CreateTemp("", "dploda-share-")
	if err != nil {
		return "", err
	}
	defer os.Remove(archive.Name())
	if err := errors.Join(rundir.Pack(archive, in.Paths), archive.Close()); err != nil {
		return "", err
	}
	share, err := bases.Open(filepath.Dir(archive.Name()), map[string]string{bases.ShareFile: archive.Name()})
	if err != nil {
		return "", fmt.Errorf("the run's files cannot be uploaded; if its images are too many, have the cluster draw them with --n: %w", err)
	}
	var base, encoder *bases.Source
	if in.Base != nil {
		spec.Base = in.Base.Source
		if base, err = pretrained.Open(spec.Base, ""); err != nil {
			return "", err
		}
		if encoder, err = pretrained.OpenTransformer(files.Encoder); err != nil {
			return "", err
		}
	}
	for _, u := range []struct {
		what   string
		source *bases.Source
		name   *string
	}{{"released model", share, &spec.Share}, {"base", base, &spec.Base}, {"encoder", encoder, &spec.Encoder}} {
		if u.source == nil {
			continue
		}
		*u.name = u.source.Hash().Name()
		if err := upload(cmd, c, u.what, u.source); err != nil {
			return "", err
		}
	}
	return in.Name, nil
}
