package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/disk"
	"github.com/dploda/dploda/internal/terminal"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/prototype"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/worker/task"
)

// The phases of a run: steps of the same protocol.
const (
	phasePrototypes = "prototypes"
	phaseTeacher    = "teacher"
	phaseClusters   = "clusters"
	phaseFinetune   = "finetune"
	phaseDirect     = privacy.PhaseDirect // in the place of phaseFinetune
	phaseScore      = domain.PhaseScore
)

// resolved is everything that follows from a config and its base, before any
// private image is opened.
type resolved struct {
	spec    *config.RunSpec
	base    *pretrained.Base
	adapter adapter.Spec
	classes int
	times   diffusion.Range
	dim     int // trained parameters
	// prototypes is nil if the run has no such stage.
	prototypes *prototype.Spec
	encoder    *encoder.Encoder   // the teacher's; nil without one
	clusters   distill.Spec       // the zero value where no image is distilled
	direct     *classifier.Direct // nil where the run makes images
	mechanisms []plan.Mechanism   // by phases, in their order
}

// The units that a run's promise can protect.
const (
	unitImage = "image"
	unitGroup = "group" // of data.units: one coin, one mean gradient, one clip
)

// unit is what one coin is tossed for.
func (r *resolved) unit() string {
	if r.spec.Data.Grouped() {
		return unitGroup
	}
	return unitImage
}

// resolve fits the config to its base and calibrates the noise.
func resolve(spec *config.RunSpec) (*resolved, error) { return resolveAt(spec, spec.Base) }

// resolveAt is resolve where the config's base lies elsewhere than it says.
func resolveAt(spec *config.RunSpec, base string) (*resolved, error) {
	r, err := fit(spec, base)
	if err != nil {
		return nil, err
	}
	return r, r.calibrate()
}

// fit is resolveAt without the mechanism of fine-tuning, whose noise depends on ε:
// calibrate adds it.
func fit(spec *config.RunSpec, source string) (*resolved, error) {
	if spec.Direct != nil {
		return fitDirect(spec)
	}
	base, err := pretrained.Load(source)
	if err != nil {
		return nil, err
	}
	base.Source = spec.Base
	r := &resolved{spec: spec, base: base, classes: len(inputs.ClassNames(spec.Data))}
	if r.classes == 0 {
		return nil, errNoClasses
	}
	if err := r.checkClassifiers(); err != nil {
		return nil, err
	}
	if err := r.checkImages(false); err != nil {
		return nil, err
	}
	if steps := spec.Sample.Steps; steps > base.Traits.Timesteps {
		return nil, fmt.Errorf("sample.steps: base %s was trained with %d timesteps, which is the most that a sampler can take, not %d", spec.Base, base.Traits.Timesteps, steps)
	}
	if n := base.PublicClasses(); spec.Adapter.BaseClasses && n != r.classes {
		return nil, fmt.Errorf("adapter.base_classes: base %s has %d classes and the run %d; leave the key out", spec.Base, n, r.classes)
	}
	t := spec.Finetune.TimeRange
	r.times = diffusion.Fractions(t[0], t[1], base.Traits.Timesteps)
	r.adapter = adapter.Spec{
		Kind: adapter.Kind(spec.Adapter.Kind), Rank: spec.Adapter.Rank, Alpha: spec.Adapter.Alpha,
		Nonlinearity: spec.Adapter.Nonlinearity, Targets: spec.Adapter.Targets, Classes: r.classes,
	}
	if err := r.fitEarly(); err != nil {
		return nil, err
	}
	r.dim, err = r.adapter.Dim(base.Config)
	return r, err
}

var errNoClasses = errors.New("data.class_names must list the classes of the images")

// checkClassifiers refuses before the first step what would fail after the last.
func (r *resolved) checkClassifiers() error {
	i := r.base.Traits.Image
	for _, name := range r.spec.Evaluate.Classifiers {
		if err := classifier.Check(classifier.Network(name), device.Shape{C: i[0], H: i[1], W: i[2]}, r.classes); err != nil {
			return fmt.Errorf("evaluate.classifiers: %w; an empty list trains none", err)
		}
	}
	return nil
}

// Cautions are sentences for whoever is about to give a config to others to carry out.
// There are none where its base is not on this machine.
func Cautions(spec *config.RunSpec) []string {
	r, err := resolve(spec)
	if err != nil {
		return nil // who carries it out says why
	}
	return r.cautions()
}

// cautions are sentences for whoever is about to spend the budget.
func (r *resolved) cautions() (list []string) {
	if n := noiseOf(r.finetune(), r.spec.Finetune.Beta1); n.Step > mostStep || n.Run > mostRun {
		list = append(list, fmt.Sprintf(hopeless, r.spec.Privacy.Epsilon))
	}
	if n := r.forgoes(); n != "" {
		list = append(list, n)
	}
	list = append(list, r.teacherNotes()...)
	list = append(list, r.distillNotes()...)
	list = append(list, r.scoreNotes()...)
	odd := func(name string) bool { return strings.Trim(name, "“”„‘’,;") != name }
	if i := slices.IndexFunc(r.spec.Data.ClassNames, odd); i >= 0 {
		list = append(list, fmt.Sprintf(oddName, r.spec.Data.ClassNames[i]))
	}
	return append(list, r.base.Notes...)
}

const oddName = "WARNING: %s is the name of a class with all its signs, and is published so: around a name in data.class_names stand plain quotation marks or none, and behind one in a list of lines no comma"

const hopeless = "WARNING: at ε %g the noise of this config exceeds what the images can teach, and the budget is spent all the same: 'dploda plan' says what would help"

// forgoes says what a config leaves unused. Prototypes are never switched on by
// themselves: they spend budget. Where 'init' would leave them out, nothing is forgone.
func (r *resolved) forgoes() string {
	if r.prototypes != nil || !r.base.PrototypeChannel() {
		return ""
	}
	s := r.spec
	if p, err := choosePrototypes(r.base, s.Nominal(), r.classes, s.Privacy.Epsilon, s.Privacy.Delta); p == nil && err == nil {
		return ""
	}
	return noPrototypes
}

const noPrototypes = "the base has a prototype channel, but the config no section prototypes: the channel stays empty; private class means would give better images for a part of the budget (docs/planning.md)"

// calibrate finds the fine-tuning's noise: the least that keeps everything
// planned, reserves included, within the budget.
func (r *resolved) calibrate() error {
	f, size := r.spec.Finetune, r.spec.Nominal()
	if t, all := r.spec.Teacher, r.spec.Privacy.Epsilon; t != nil && t.Epsilon >= all {
		return &noRoomError{fmt.Sprintf("privacy.epsilon is %g, but the teacher alone costs %g", all, t.Epsilon), lowerTeacher}
	}
	b, err := privacy.Budget(r.spec.Privacy.Epsilon, r.spec.Privacy.Delta, false) // as the ledger will have it
	if err != nil {
		return err
	}
	rate := min(1, float64(f.Batch)/float64(size))
	reserve := plan.DefaultReserve(f.Steps)
	sigma, err := account.Calibrate(b.Epsilon(), b.Delta(), rate, f.Steps+reserve, domain.Granted(r.mechanisms), r.adjacency())
	if err != nil {
		return cmp.Or(r.checkRoom(b), fmt.Errorf("calibrate the noise to privacy.epsilon %g: %w", r.spec.Privacy.Epsilon, err))
	}
	phase := plan.Spec{
		Phase: r.descentPhase(), SampleRate: rate, Nominal: size, NoiseMultiplier: sigma,
		ClipNorm: f.Clip, Dim: r.dim, Steps: f.Steps, Reserve: reserve,
		ClipShare: f.TrainingCurve || f.AdaptiveClip.Quantile > 0,
	}
	if f.TrainingCurve {
		phase.LossBound = f.LossBound
	}
	m, err := plan.New(phase)
	if err != nil {
		return fmt.Errorf("finetune: %w", err)
	}
	r.mechanisms = slices.Insert(r.mechanisms, r.trainingPhases(), m)
	g, err := account.Epsilon(domain.Granted(r.mechanisms), b.Delta(), r.adjacency())
	if err == nil && g.Epsilon > b.Epsilon() {
		err = fmt.Errorf("the realised mechanisms cost ε %.6f of %g", g.Epsilon, r.spec.Privacy.Epsilon)
	}
	return err
}

// noRoomError says that the early phases leave nothing of ε for fine-tuning.
type noRoomError struct{ problem, remedy string }

func (e *noRoomError) Error() string { return e.problem + ": " + e.remedy }

const lowerTeacher = "lower teacher.epsilon, or raise privacy.epsilon"

// checkRoom refuses early phases that cost more than the run's whole budget.
func (r *resolved) checkRoom(b ledger.Budget) error {
	if len(r.mechanisms) == 0 {
		return nil
	}
	g, err := account.Epsilon(domain.Granted(r.mechanisms), b.Delta(), r.adjacency())
	if err != nil || g.Epsilon <= b.Epsilon() {
		return err
	}
	if r.spec.Score != nil {
		return &noRoomError{
			fmt.Sprintf("privacy.epsilon is %g, but the phases beside training cost %.3g", b.Epsilon(), g.Epsilon),
			"lower score.epsilon, or raise privacy.epsilon",
		}
	}
	if r.spec.Teacher != nil {
		remedy := lowerTeacher
		if r.spec.Distill != nil {
			remedy = "lower teacher.epsilon or distill.epsilon, or raise privacy.epsilon"
		}
		return &noRoomError{fmt.Sprintf("privacy.epsilon is %g, but the phases before fine-tuning cost %.3g", b.Epsilon(), g.Epsilon), remedy}
	}
	return &noRoomError{
		fmt.Sprintf("privacy.epsilon is %g, but the prototypes alone cost %.3g", b.Epsilon(), g.Epsilon),
		"raise prototypes.noise_multiplier or privacy.epsilon, or leave the section prototypes out",
	}
}

// threads is how many threads each worker uses.
func threads(w config.Workers) int {
	if w.Threads > 0 {
		return w.Threads
	}
	return max(1, runtime.NumCPU()/w.Count)
}

// streams is how many examples' groups a worker of this process's device computes at once.
func streams(w config.Workers) int { return choice.Current().Streams(threads(w)) }

// group is how many examples are in such a group.
func (r *resolved) group() int { return cmp.Or(r.spec.Workers.MicroBatch, choice.Current().Lanes()) }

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
	MemoryBytes   int64                    `json:"memory_bytes"`    // of the workers, from the plan itself
	Config        string                   `json:"config"`          // resolved YAML
	Notes         []string                 `json:"notes,omitempty"` // what to know before the budget is spent
	Latents       *ForecastLatents         `json:"latents,omitempty"`
	// Domain is nil where the images are public.
	Domain *DomainPreview `json:"data_domain,omitempty"`
}

// DryRun resolves a config without opening a private file. state is the site's
// state folder, "" the default one.
func DryRun(spec *config.RunSpec, state string) (*ResolvedPlan, error) {
	r, err := resolve(spec)
	if err != nil {
		return nil, err
	}
	if _, err := loadFeatures(disk.Find(spec.Evaluate.Features, spec.Data.Beside), r.base); err != nil {
		return nil, err
	}
	g, err := account.Epsilon(domain.Granted(r.mechanisms), spec.Privacy.Delta, r.adjacency())
	if err != nil {
		return nil, err
	}
	memory, err := r.workerMemory()
	if err != nil {
		return nil, err
	}
	latents, err := r.forecastLatents()
	if err != nil {
		return nil, err
	}
	perWorker := streams(spec.Workers)
	p := &ResolvedPlan{
		Name: spec.Name, Base: r.base.Source, BaseHash: r.base.Hash, Trained: r.finetune().GradientDim(),
		EpsilonBudget: spec.Privacy.Epsilon, EpsilonFinal: g.Epsilon, Adjacency: r.spec.Privacy.Adjacency, Delta: spec.Privacy.Delta,
		Unit: r.unit(), Nominal: spec.Nominal(), Workers: spec.Workers.Count, Threads: perWorker,
		MemoryBytes: r.allMemory(memory(perWorker), latents), Latents: latents,
		Config: string(spec.Resolved()),
	}
	for _, mechanism := range r.mechanisms {
		p.Mechanisms = append(p.Mechanisms, privacy.DescribePhase(mechanism, 0))
	}
	p.Notes = r.cautions()
	p.Domain, err = r.previewDomain(state)
	return p, err
}

// workerMemory compiles the fine-tuning and returns what a worker of so many
// threads takes, in bytes.
func (r *resolved) workerMemory() (func(threads int) int64, error) {
	list, err := r.trainList()
	if err != nil {
		return nil, err
	}
	exe, err := choice.Current().Compile(list)
	if err != nil {
		return nil, err
	}
	m := exe.Memory()
	return func(threads int) int64 {
		return m.Weights + int64(threads)*(m.ArenaPerStream+m.GradientPerStream) + r.hostBytes(threads)
	}, nil
}

// trainList is what a step of DP-SGD computes.
func (r *resolved) trainList() (*device.OpList, error) {
	if r.direct != nil {
		return r.direct.List, nil
	}
	return task.TrainList(r.base.Config, r.adapter, device.PerExample)
}

// hostBytes is what a fine-tuning worker holds besides its device's memory: the
// base, the trained weights with the sum that they came in and go out by, and
// each thread's sum. The images are not in it: how many there are is private.
func (r *resolved) hostBytes(threads int) int64 {
	base := 0
	for _, p := range r.base.Parameters() {
		base += p.Len()
	}
	const value = 4 // bytes
	return value * (int64(base) + int64(3+threads)*int64(r.finetune().Dim))
}

// Text is the plan for people.
func (p *ResolvedPlan) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n# base %s (sha256 %s)\n# %d trained parameters\n", p.Config, p.Base, p.BaseHash, p.Trained)
	if p.Latents != nil {
		fmt.Fprintf(&b, "# %s\n", p.Latents.text(p.Unit))
	}
	for _, m := range p.Mechanisms {
		fmt.Fprintf(&b, "# %s: q %.6g, noise multiplier %.6g (σ %d, Δ %d grid units), %d steps + %d reserved\n",
			m.Phase, m.SampleRate, m.NoiseMultiplier, m.SigmaGrid, m.DeltaGrid, m.StepsPlanned, m.StepsReserved)
		if side := m.SideCoordinates(); side != "" {
			fmt.Fprintf(&b, "#   %s\n", side)
		}
	}
	protected := "one image"
	if p.Unit == unitGroup {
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
