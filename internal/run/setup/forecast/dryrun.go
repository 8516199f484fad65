package forecast

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// ResolvedPlan is what --dry-run prints.
type ResolvedPlan struct {
	Name          string                   `json:"name"`
	Base          string                   `json:"base"`
	BaseHash      string                   `json:"base_hash"`
	Trained       int                      `json:"trained_parameters"`
	EpsilonBudget float64                  `json:"epsilon_budget"`
	EpsilonFinal  float64                  `json:"epsilon_final"` // all planned steps, reserves included
	Delta         float64                  `json:"delta"`
	Adjacency     string                   `json:"adjacency"`
	Unit          string                   `json:"unit"` // image or group; the batch and the nominal size count these
	Nominal       int                      `json:"nominal_size"`
	Mechanisms    []privacy.StatementPhase `json:"mechanisms"`
	Workers       int                      `json:"workers"`
	Threads       int                      `json:"threads_per_worker"`
	MemoryBytes   int64                    `json:"memory_bytes"`    // the run's peak, from the plan itself
	Config        string                   `json:"config"`          // resolved YAML
	Notes         []string                 `json:"notes,omitempty"` // what to know before the budget is spent
	Latents       *Latents                 `json:"latents,omitempty"`
	// RefusedForNoise says that the check "noise" will stop a new run.
	RefusedForNoise bool `json:"refused_for_noise,omitempty"`
	// Domain is nil where the images are public.
	Domain *admission.Preview `json:"data_domain,omitempty"`

	calibrated []plan.Mechanism // Mechanisms before their headroom
}

// DryRun resolves a config without opening a private file. state is the site's
// state folder, "" the default one.
func DryRun(spec *config.RunSpec, state string) (*ResolvedPlan, error) {
	r, err := runplan.Resolve(spec)
	if err != nil {
		return nil, err
	}
	if _, err := features.Load(disk.Find(spec.Evaluate.Features, spec.Data.Beside), r.Base); err != nil {
		return nil, err
	}
	epsilon, err := r.Epsilon(r.Calibrated...) // headroom can only lower it
	if err != nil {
		return nil, err
	}
	latents, err := LatentsOf(r)
	if err != nil {
		return nil, err
	}
	memory, err := Memory(r, latents)
	if err != nil {
		return nil, err
	}
	p := &ResolvedPlan{
		Name: spec.Name, Base: r.Base.Source, BaseHash: r.Base.Hash, Trained: r.Dim(),
		EpsilonBudget: spec.Privacy.Epsilon, EpsilonFinal: epsilon, Adjacency: r.Spec.Privacy.Adjacency, Delta: spec.Privacy.Delta,
		Unit: r.LedgerUnit().String(), Nominal: spec.Nominal(), Workers: spec.Workers.Count, Threads: runplan.Streams(spec.Workers),
		MemoryBytes: memory, Latents: latents,
		Config: string(spec.Resolved()), calibrated: r.Calibrated,
	}
	for _, mechanism := range r.Mechanisms {
		p.Mechanisms = append(p.Mechanisms, privacy.DescribePhase(mechanism, 0))
	}
	p.Notes = Cautions(r)
	p.RefusedForNoise = RefusedForNoise(r)
	p.Domain, err = admission.OnSite(r, state)
	return p, err
}

// Text is the plan for people.
func (p *ResolvedPlan) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n# base %s (sha256 %s)\n# %d trained parameters\n", p.Config, p.Base, p.BaseHash, p.Trained)
	if p.Latents != nil {
		fmt.Fprintf(&b, "# %s\n", p.Latents.Text(p.Unit))
	}
	for i, m := range p.Mechanisms {
		nominal := m
		if i < len(p.calibrated) {
			nominal = privacy.DescribePhase(p.calibrated[i], 0)
		}
		fmt.Fprintf(&b, "# %s: q %.6g, noise multiplier %.6g (σ %d, Δ %d grid units), %d steps + %d reserved\n",
			m.Phase, m.SampleRate, nominal.NoiseMultiplier, nominal.SigmaGrid, nominal.DeltaGrid, m.StepsPlanned, m.StepsReserved)
		if nominal != m {
			fmt.Fprintf(&b, "#   a new run scales this grid to σ %d, Δ %d, which leaves room for more units than declared\n", m.SigmaGrid, m.DeltaGrid)
		}
		if side := m.SideCoordinates(); side != "" {
			fmt.Fprintf(&b, "#   %s\n", side)
		}
	}
	protected := "one image"
	if p.Unit == ledger.UnitGroup.String() {
		protected = "all images of one unit"
	}
	fmt.Fprintf(&b, "# protected: %s; nominal %d of them\n", protected, p.Nominal)
	fmt.Fprintf(&b, "# final ε %s of %g at δ %g, %s\n", privacy.Up(p.EpsilonFinal), p.EpsilonBudget, p.Delta, p.Adjacency)
	if d := p.Domain; d != nil {
		fmt.Fprintf(&b, "# data domain %s: %s\n", d.Name, d.Verdict)
	}
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "# note: %s\n", n)
	}
	fmt.Fprintf(&b, "# %s of %s, %.0f MB\n", terminal.Count(p.Workers, "worker"), terminal.Count(p.Threads, "thread"), float64(p.MemoryBytes)/1e6)
	return b.String()
}
