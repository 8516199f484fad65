package main

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/run/setup/preflight"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// submitFlags are the flags of submit, other than the ones that name the cluster.
type submitFlags struct {
	resultFlags
	data      string
	name      string
	wait      bool
	testSeed  uint64
	pretrain  bool
	run       string
	again     bool
	unchecked bool
}

func newSubmit() *cobra.Command {
	var f submitFlags
	cmd := &cobra.Command{
		Use:   "submit CONFIG",
		Short: "Submit a run or a pre-training to the cluster",
		Long: `submit puts a run into the cluster's queue; with --pretrain, the training of a
base on public images, whose config is that of 'dploda pretrain'. A base that is a
folder of this machine or on the hub, to adapt or to start from, is uploaded, and is public in the cluster; the folders of
images are those of the cluster's machines, and no image travels. With --wait it shows the progress as run does,
fetches the results that may be shared into --out, and ends with 0 only if the job is complete. Ending it stops nothing:
the job goes on, 'dploda wait' waits for it again, and 'dploda stop' stops it.

Before it queues the job, submit checks that the data domain is registered and has the budget,
after the jobs that are ahead. It asks every machine to read the images, names those that lack them,
and says whether the job survives the loss of one machine. A relative folder that the machines do not
find means the same path as on this one.

A config that has a job already, on the same images, is refused, and the command named that goes on
with that job or fetches what it has left: to carry it out once more (--again) spends its ε once more.
A failed or stopped job that spent nothing is simply replaced.

--continue RUN goes on with a run that 'dploda run' began before its site became the
cluster, or that was restored from a checkpoint, with the config that it was begun
with.

A joint run must have been allowed ('dploda sites allow'). If it is stopped or has failed, submit
lets it go on, with the relay that the config names now.

--test-seed is for trials on public images. Such a job is not private, which the ledger
notes as ε = ∞ in a data domain of its own: the cluster's other runs and their budgets
are as if it had never been.`,
		Args: oneArg("the config file, for example examples/default.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := f.request(cmd, args[0])
			if err != nil {
				return err
			}
			if f.wait {
				if err := api.CheckDownload(f.out); err != nil {
					return terminal.Usage(err)
				}
			}
			c, _, end, err := f.connect(cmd)
			if err != nil {
				return err
			}
			defer end()
			if f.run != "" {
				if err := f.mayContinue(cmd, c, q); err != nil {
					return err
				}
			}
			if err := f.prepareJoint(cmd, c, q); err != nil {
				return err
			}
			if err := q.Check(); err != nil {
				return err
			}
			if err := f.clearWay(cmd, c, q); err != nil {
				return err
			}
			if q.spec != nil { // a run, which spends a budget
				if p, err := runplan.Resolve(q.spec); err == nil { // else the job itself says what is wrong
					for _, caution := range forecast.Cautions(p) {
						fmt.Fprintln(cmd.ErrOrStderr(), caution)
					}
				}
			}
			if err := upload(cmd, c, "base", q.base); err != nil {
				return err
			}
			if err := upload(cmd, c, "encoder", q.encoder); err != nil {
				return err
			}
			if s, err := c.Status(cmd.Context()); err == nil && s.Leader == s.Replica { // only the leader knows
				f.note(cmd, survival(s, q.found, q.minWorkers()))
			}
			j, err := c.Submit(cmd.Context(), q.SubmitRequest)
			if err != nil {
				return err
			}
			if !f.wait {
				return f.show(cmd, j, fmt.Sprintf("%s %s; 'dploda status' shows how it goes on\n", jobName(j), stateText(j)))
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%s %s\n", jobName(j), stateText(j))
			return f.await(cmd.Context(), cmd, c, j)
		},
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.data, "data", "", "folder of the data set on the cluster's machines (default for private ones: $DPLODA_DATA_DIR)")
	flags.BoolVar(&f.pretrain, "pretrain", false, "the config is of a pre-training: make a base of images declared public, without noise")
	flags.StringVar(&f.name, "name", "", "the job's name (default: the config's)")
	flags.BoolVar(&f.wait, "wait", false, "show the progress until the job ends, then fetch its share/")
	flags.StringVar(&f.out, "out", "", "where --wait writes share/ (default run/NAME for a config file NAME.yaml)")
	flags.BoolVar(&f.again, "again", false, "submit it though the cluster has a job with this config, whatever became of that one")
	flags.BoolVar(&f.unchecked, "no-image-check", false, "queue the job without asking the machines for its images, which may arrive later")
	flags.StringVar(&f.run, "continue", "", "the whole id of a run of the ledger that was begun before the cluster")
	flags.Uint64Var(&f.testSeed, "test-seed", 0, "make every draw a function of this seed: reproducible and NOT private; only for public data")
	return cmd
}

// submission is a request and what belongs to it on this machine.
type submission struct {
	api.SubmitRequest
	base     *bases.Source // to be uploaded; nil: none
	encoder  *bases.Source // likewise
	spec     *config.RunSpec
	images   config.Data
	withData func(config.Data) string // the config with another data section
	found    findings                 // of the images, if the machines were asked
}

func (q *submission) minWorkers() int {
	if q.spec == nil {
		return 1
	}
	return max(1, q.spec.Workers.Min)
}

// request checks the config here, where its file can be named.
func (f *submitFlags) request(cmd *cobra.Command, path string) (*submission, error) {
	q := &submission{SubmitRequest: api.SubmitRequest{Kind: jobs.Run, Name: f.name}}
	_, _ = rand.Read(q.Job[:]) // never fails
	if f.run != "" {
		if err := q.Job.UnmarshalText([]byte(f.run)); err != nil { // a job's run has its id
			return nil, terminal.Usage(fmt.Errorf("--continue takes the whole id of a run, which 'dploda ledger show' prints: %w", err))
		}
	}
	q.TestSeed = given(cmd, "test-seed", &f.testSeed)
	read := f.readRun
	if f.pretrain {
		read = f.readPretrain
	}
	if err := read(cmd, path, q); err != nil {
		return nil, terminal.Usage(err)
	}
	if q.Data != "" && !filepath.IsAbs(q.Data) {
		from := inputs.DataVariable + "="
		if cmd.Flags().Changed("data") {
			from = "--data "
		}
		return nil, terminal.Usage(fmt.Errorf("%s%s is a folder of the cluster's machines, which do not know this one's: give its whole path there", from, q.Data))
	}
	f.out = cmp.Or(f.out, defaultOut(path))
	return q, nil
}

// readRun reads a run's config, and names its base by its hash.
func (f *submitFlags) readRun(cmd *cobra.Command, path string, q *submission) (err error) {
	if q.spec, err = config.LoadRun(path); err != nil {
		return err
	}
	q.Data = f.dataFolder(cmd, f.data, q.spec.Data)
	if err := refuseHubFeatures(q.spec.Evaluate); err != nil {
		return err
	}
	if _, err := f.download(cmd, &q.spec.Base, hub.Base); err != nil {
		return err
	}
	if q.encoder, err = f.openGuide(cmd, q.spec); err != nil {
		return err
	}
	if q.spec, err = draft.Tune(q.spec, disk.Find(q.spec.Base, filepath.Dir(path))); err != nil {
		return err
	}
	f.tellOverrides(cmd, q.spec.Overrides)
	if q.base, err = pretrained.Open(q.spec.Base, path); err != nil {
		return err
	}
	named := *q.spec
	if q.encoder != nil {
		named.NameEncoder(q.encoder.Hash().Name())
	}
	if q.base != nil {
		named.Base = q.base.Hash().Name()
	}
	q.images, q.withData = named.Data, func(d config.Data) string { named.Data = d; return string(named.Resolved()) }
	q.Config = string(named.Resolved())
	q.spec.Base = disk.Find(q.spec.Base, filepath.Dir(path))
	return nil
}

func (f *submitFlags) readPretrain(cmd *cobra.Command, path string, q *submission) error {
	if f.run != "" {
		return errors.New("--continue is for runs: a pre-training has none in the ledger; give one of --pretrain and --continue")
	}
	if q.TestSeed != nil {
		return errors.New("--test-seed is for runs: the draws of a pre-training follow from the seed in its config")
	}
	q.Kind = jobs.Pretrain
	spec, err := config.LoadPretrain(path)
	if err == nil {
		err = stored.RefusePretraining(spec)
	}
	if err == nil {
		err = pretraining.FitsCluster(spec)
	}
	if err != nil {
		return err
	}
	f.tellOverrides(cmd, spec.Overrides)
	q.Data = f.dataFolder(cmd, f.data, spec.Data)
	if err := f.downloadForTraining(cmd, spec); err != nil {
		return err
	}
	if spec.Start != "" {
		if q.base, err = pretrained.Open(spec.Start, path); err != nil {
			return err
		}
	}
	if q.base != nil {
		spec.Start = q.base.Hash().Name()
	}
	q.images, q.withData = spec.Data, func(d config.Data) string { spec.Data = d; return string(spec.Resolved()) }
	q.Config = string(spec.Resolved())
	return nil
}

// mayContinue refuses a run that cannot go on as a new job.
func (f *submitFlags) mayContinue(cmd *cobra.Command, c *api.Client, q *submission) error {
	events, err := clusterLedger(cmd.Context(), c)
	if err != nil {
		return err
	}
	spec, err := statedir.MayContinue(events, f.run)
	if err != nil {
		return err
	}
	if q.spec.Hash() != spec.String() {
		return fmt.Errorf("run %s was begun with another config: continue it with that one, in which only workers, checkpoint_every and the places of files may differ", f.run)
	}
	list, err := c.Jobs(cmd.Context())
	for _, j := range list {
		if j.Job.String() == f.run {
			return fmt.Errorf("run %s is job %s of this cluster: it goes on with 'dploda start %[2]s'", f.run, j.Job.Short())
		}
	}
	return err
}

// clearWay makes the checks that precede a new job, and replaces earlier ones that spent nothing.
func (f *submitFlags) clearWay(cmd *cobra.Command, c *api.Client, q *submission) error {
	others, err := localLedgers(cmd.Context(), c)
	if err != nil {
		return err
	}
	var replaced []api.Job
	if f.run == "" && !f.again {
		if replaced, err = f.earlierJobs(cmd, c, q, others.Known); err != nil {
			return err
		}
	}
	if f.run == "" && q.spec != nil {
		if err := refuseLocalCharges(others, q.spec, q.Data); err != nil {
			return newOwnerNotes(cmd, f.json, nil, q.images, "").redact(err)
		}
	}
	if f.run == "" && q.spec != nil && !q.spec.Data.Public {
		if p, err := runplan.Resolve(q.spec); err == nil { // else the job itself says what is wrong
			if err := preflight.CheckNoise(p); err != nil {
				return err
			}
		}
		if err := f.checkBudget(cmd, c, q.spec, replaced); err != nil {
			return err
		}
	}
	if !q.images.Drawn() && !f.unchecked {
		if err := f.checkImages(cmd, c, q); err != nil {
			return err
		}
	}
	return f.replace(cmd, c, replaced)
}
