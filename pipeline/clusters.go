package pipeline

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/worker"
)

// clustersPhase releases the means from which images are distilled. It follows the teacher's, with
// whose file its own is read back.
var clustersPhase = earlyPhase{
	name: phaseClusters,
	fit:  (*resolved).fitClusters,
	task: func(f *taskFactory) worker.Task {
		return f.teacherTask().Clusters(f.mechanism(phaseClusters), f.newClustering())
	},
	learner: func(r *resolved, m *model) coordinator.Learner {
		l := r.newClustersLearner()
		m.clusters = &l.clustering.Clusters
		return l
	},
	save: (*run).saveClusters,
	load: func(*run, *model) error { return nil },
}

// mostClusterValues bounds the clusters' sums, which every worker gets before every round.
const mostClusterValues = 1 << 24

// fitClusters adds their mechanism where the run distils images.
func (r *resolved) fitClusters() error {
	d := r.spec.Distill
	if d == nil {
		return nil
	}
	if err := r.encoder.Invertible(); err != nil {
		return fmt.Errorf("distill: the teacher's encoder is %s, and %w", r.encoder.Name, err)
	}
	z, err := clustersNoise(d, r.spec.Privacy.Delta, r.adjacency())
	if err != nil {
		return fmt.Errorf("calibrate the noise to distill.epsilon %g: %w", d.Epsilon, err)
	}
	r.clusters = distill.Spec{
		Classes: r.classes, PerClass: cmp.Or(d.Clusters, distill.Affordable(r.spec.Nominal()/r.classes, z*distill.Norm)),
		Dimensions: r.encoder.Dimensions(), Channels: r.base.Traits.Image[0],
	}
	m, err := plan.New(plan.Spec{
		Phase: phaseClusters, SampleRate: 1, Nominal: r.spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: distill.Norm, Dim: r.clusters.Dim(), Steps: d.Rounds, Reserve: prototypesReserve,
	})
	if err == nil && m.Dim > mostClusterValues {
		err = fmt.Errorf("they have %d values, and %d are allowed", m.Dim, mostClusterValues)
	}
	if err != nil {
		return fmt.Errorf("distill: %d clusters of each of %d classes: %w; lower distill.clusters", r.clusters.PerClass, r.classes, err)
	}
	r.mechanisms = append(r.mechanisms, m)
	return nil
}

// clustersNoise is the noise multiplier at which the clusters cost their ε. Their rounds are as few
// as the prototypes', and have the same reserve.
func clustersNoise(d *config.Distill, delta float64, adjacency account.Adjacency) (float64, error) {
	return account.Calibrate(d.Epsilon, delta, 1, d.Rounds+prototypesReserve, nil, adjacency)
}

func (r *resolved) newClustering() *distill.Clustering {
	m := r.mechanism(phaseClusters)
	return distill.NewClustering(r.clusters, float64(m.SigmaInt)*m.GridUnit())
}

// saveClusters writes them into share/, and into the recipe what is done with them.
func (r *run) saveClusters(m *model, how *results.Recipe) error {
	content, err := m.clusters.Encode()
	if err != nil {
		return err
	}
	how.Teacher.Distilling = results.Distilling{Hash: fmt.Sprintf("%x", sha256.Sum256(content)), PerClass: r.spec.Distill.PerClass, Steps: r.spec.Distill.Steps}
	return r.folder.WriteFile(filepath.Join("share", sampling.ClustersFile), content)
}

// reportDistilled says how many images are distilled, and what their clusters would cost by themselves.
func (r *run) reportDistilled(m *model, view ledger.View, report *results.Report) (err error) {
	if r.spec.Distill == nil {
		return nil
	}
	d := &results.Distilled{Images: r.finished(m).CountDistilled(r.spec.Sample.Images), Rounds: r.spec.Distill.Rounds}
	for k, motifs := range m.teaching.Motifs {
		if d.Clusters += len(motifs); len(motifs) == 0 {
			d.Without = append(d.Without, r.train.Classes()[k])
		}
	}
	if report.Distilled = d; r.opts.TestSeed == nil {
		run, _ := view.Run(ledger.RunID(r.identity.RunID)) // known: the statement was made of it
		d.EpsilonAlone, err = r.epsilonAlone(run, phaseClusters)
	}
	return err
}

// mostDistilled is their number if every class has a cluster.
func (r *resolved) mostDistilled() int {
	if r.spec.Distill == nil {
		return 0
	}
	return min(r.spec.Sample.Images, r.classes*r.spec.Distill.PerClass)
}

// clustersLearner hands the released sums of the phase to the clustering.
type clustersLearner struct {
	clustering *distill.Clustering
	unit       float64 // of the grid
}

func (r *resolved) newClustersLearner() *clustersLearner {
	return &clustersLearner{r.newClustering(), r.mechanism(phaseClusters).GridUnit()}
}

// Apply implements coordinator.Learner.
func (l *clustersLearner) Apply(step uint64, noised []int32) error {
	return l.clustering.Update(int(step), offGrid(noised, l.unit))
}

// Parameters implements coordinator.Learner.
func (l *clustersLearner) Parameters() []byte { return l.clustering.State() }

// MarshalState implements coordinator.Learner.
func (l *clustersLearner) MarshalState() ([]byte, error) { return l.clustering.State(), nil }

// UnmarshalState implements coordinator.Learner.
func (l *clustersLearner) UnmarshalState(state []byte) error { return l.clustering.SetState(state) }

// Tensors implements coordinator.Tensors, in the layout of share/clusters.safetensors.
func (l *clustersLearner) Tensors() ([]checkpoint.Section, error) {
	content, err := l.clustering.Encode()
	return []checkpoint.Section{{Name: sampling.ClustersFile, Data: content}}, err
}
