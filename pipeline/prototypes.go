package pipeline

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/model/prototype"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

// prototypesPhase is k-means by noisy sums and counts.
var prototypesPhase = earlyPhase{
	name: phasePrototypes,
	fit:  (*resolved).fitPrototypes,
	task: func(f *taskFactory) worker.Task {
		return &task.Prototypes{Mechanism: f.mechanism(phasePrototypes), Data: f.data, Latents: f.latents, Units: f.units, Centers: f.emptyCenters()}
	},
	learner: func(r *resolved, m *model) coordinator.Learner {
		return &prototypeLearner{mechanism: r.mechanism(phasePrototypes), centers: m.centers, base: r.base.Hash}
	},
	save: (*run).savePrototypes,
	load: (*run).loadPrototypes,
}

// prototypesReserve is how many rounds of the prototypes may be charged twice.
// There are so few of them that the usual reserve would double their price.
const prototypesReserve = 1

// fitPrototypes adds the prototypes' mechanism where the run has the stage.
func (r *resolved) fitPrototypes() error {
	p := r.spec.Prototypes
	if p == nil {
		return nil
	}
	side := r.base.Config.SampleHeight
	switch {
	case !r.base.PrototypeChannel():
		return fmt.Errorf("base %s has no prototype channel; remove the section prototypes, or pre-train a base with prototype_channel: true", r.base.Source)
	case p.Size != side:
		return fmt.Errorf("prototypes.size is %d, but base %s takes prototypes of %dx%d", p.Size, r.base.Source, side, side)
	}
	s := prototype.Spec{Classes: r.classes, Clusters: p.Clusters, Channels: r.base.PrototypeChannels(), Side: side, Rounds: p.Rounds, Centred: r.base.Autoencoder != nil}
	if err := s.Validate(); err != nil {
		return err
	}
	m, err := plan.New(plan.Spec{
		Phase: phasePrototypes, SampleRate: 1, Nominal: r.spec.Nominal(), NoiseMultiplier: p.NoiseMultiplier,
		ClipNorm: s.Norm(), Dim: s.Dim(), Steps: s.Rounds, Reserve: prototypesReserve,
	})
	if err != nil {
		return fmt.Errorf("prototypes: %w", err)
	}
	r.prototypes, r.mechanisms = &s, append(r.mechanisms, m)
	return nil
}

// emptyCenters are the prototypes before any private step; nil without the stage.
func (r *resolved) emptyCenters() *prototype.Centers {
	if r.prototypes == nil {
		return nil
	}
	return prototype.New(*r.prototypes)
}

// savePrototypes writes the centres into share/ and their hash into the recipe.
func (r *run) savePrototypes(m *model, how *results.Recipe) error {
	content, err := sampling.EncodePrototypes(m.centers, r.base.Hash)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(content)
	how.Prototypes = hex.EncodeToString(sum[:])
	return r.folder.WriteFile(filepath.Join("share", sampling.PrototypesFile), content)
}

// loadPrototypes reads what savePrototypes wrote.
func (r *run) loadPrototypes(m *model) error {
	path := r.folder.Share(sampling.PrototypesFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if m.centers, err = sampling.DecodePrototypes(content); err != nil {
		return fmt.Errorf("%s %w", path, err)
	}
	want := *r.prototypes
	want.Rounds, want.Centred = m.centers.Spec.Rounds, m.centers.Spec.Centred // no part of the file
	if m.centers.Spec != want {
		return fmt.Errorf("%s has prototypes of another shape than this run's", path)
	}
	return nil
}

// prototypeLearner turns the released sums of the prototypes phase into
// centres.
type prototypeLearner struct {
	mechanism plan.Mechanism
	centers   *prototype.Centers
	base      string // hash of the base model
}

// Apply implements coordinator.Learner. The sums stay sums: every example
// takes part, and counts divide them.
func (l *prototypeLearner) Apply(step uint64, noised []int32) error {
	if int(step) != l.centers.Round {
		return fmt.Errorf("prototypes are at round %d, not %d", l.centers.Round, step)
	}
	unit := l.mechanism.GridUnit()
	sums := make([]float64, len(noised))
	for i, v := range noised {
		sums[i] = float64(v) * unit
	}
	return l.centers.Update(sums, float64(l.mechanism.SigmaInt)*unit)
}

// Parameters implements coordinator.Learner.
func (l *prototypeLearner) Parameters() []byte {
	data, _ := l.centers.MarshalBinary() // never fails
	return data
}

// MarshalState implements coordinator.Learner.
func (l *prototypeLearner) MarshalState() ([]byte, error) { return l.centers.MarshalBinary() }

// UnmarshalState implements coordinator.Learner.
func (l *prototypeLearner) UnmarshalState(state []byte) error {
	return l.centers.UnmarshalBinary(state)
}

// Tensors implements coordinator.Tensors, in the layout of share/prototypes.safetensors.
func (l *prototypeLearner) Tensors() ([]checkpoint.Section, error) {
	content, err := sampling.EncodePrototypes(l.centers, l.base)
	return []checkpoint.Section{{Name: sampling.PrototypesFile, Data: content}}, err
}
