package forecast

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/setup/agreement"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Options are what a forecast is asked for besides the config.
type Options struct {
	Epsilons []float64
	Cluster  *Cluster      // nil: none
	Measure  time.Duration // measure this machine for about so long; 0: not at all
	State    string        // the site's state folder, "" the default one
	// Ledger, unless nil, is asked in place of State.
	Ledger *admission.ClusterLedger
}

// Forecast is what a config would cost and give at several ε, before any private
// image is opened. What its figures mean: docs/planning.md.
type Forecast struct {
	Name      string  `json:"name"`
	Base      string  `json:"base"`
	Direct    bool    `json:"direct,omitempty"` // a classifier is trained, and no image made
	Trained   int     `json:"trained_parameters"`
	Delta     float64 `json:"delta"`
	Adjacency string  `json:"adjacency"`
	Unit      string  `json:"unit"`
	Nominal   int     `json:"nominal_size"`
	Batch     int     `json:"batch"`
	Copies    int     `json:"copies"`

	Phases    map[string]any       `json:"phases,omitempty"` // by the names of their sections
	Latents   *Latents             `json:"latents,omitempty"`
	GPUBytes  int64                `json:"least_gpu_bytes,omitempty"` // see GPUMemory
	Work      Workload             `json:"work"`
	Rates     *Rates               `json:"rates"` // null: not measured
	Cluster   string               `json:"cluster,omitempty"`
	HeldSigma float64              `json:"held_sigma,omitempty"`  // of the config's own ε; rows say how many steps it allows
	Division  []Share              `json:"division,omitempty"`    // of μ², at the config's own ε
	Sites     *agreement.Agreement `json:"sites,omitempty"`       // of a joint run, at the config's own ε
	Epsilon   float64              `json:"epsilon"`               // the config's own
	Domain    string               `json:"data_domain,omitempty"` // the ledger's verdict at the config's own ε
	Rows      []Row                `json:"rows"`
	Notes     []string             `json:"notes"`
	BoardPage string               `json:"board_page,omitempty"` // the file for an ethics board, if one was written
	// Alone is the time on this machine without other programs, by processor time;
	// null: not measured.
	Alone          *Hours `json:"hours_alone"`
	hours, cluster *Hours
	classes        int
	minorDPSGD     bool   // other phases decide what the images show, so the text leaves DP-SGD's figures out
	gpu            string // GPUBytes for people
	summaries      string // a line for each phase

	// own is the run at the config's own ε, or nil with ownErr.
	own     *runplan.Plan
	ownErr  error
	preview *admission.Preview
}

// Own returns the run at the config's own ε, and what the ledger says of it, which is nil for public images.
func (f *Forecast) Own() (*runplan.Plan, *admission.Preview, error) {
	return f.own, f.preview, f.ownErr
}

// Row is one ε.
type Row struct {
	Epsilon float64 `json:"epsilon"`
	// Problem says why there is no such run; then all else is zero.
	Problem    string  `json:"problem,omitempty"`
	Sigma      float64 `json:"noise_multiplier,omitempty"`
	Steps      int     `json:"steps,omitempty"`
	SampleRate float64 `json:"sample_rate,omitempty"`
	Noise      Noise   `json:"noise_to_signal"`
	// StepsAtHeld is how many steps fit if the noise multiplier is the forecast's HeldSigma.
	StepsAtHeld int    `json:"steps_at_held_sigma,omitempty"`
	Hours       *Hours `json:"hours,omitempty"`
	Cluster     *Hours `json:"cluster_hours,omitempty"`
	MemoryBytes int64  `json:"memory_bytes,omitempty"`
	Domain      string `json:"data_domain,omitempty"` // the ledger's verdict
	Verdict     string `json:"verdict"`
	Advice      string `json:"advice"`

	Membership *privacy.Membership `json:"membership_inference,omitempty"` // a pointer keeps rows comparable
}

// New forecasts a config at several ε. It opens no private file.
func New(ctx context.Context, spec *config.RunSpec, o Options) (*Forecast, error) {
	for _, e := range o.Epsilons {
		s := *spec
		s.Privacy.Epsilon = e
		if err := s.Validate(); err != nil {
			return nil, terminal.Usage(err)
		}
	}
	r, err := runplan.Load(spec, spec.Base)
	if err != nil {
		return nil, err
	}
	f := &Forecast{
		Name: spec.Name, Base: r.Base.Source, Direct: r.Generative == nil, Trained: r.Dim(), Delta: spec.Privacy.Delta, Adjacency: spec.Privacy.Adjacency, Unit: r.LedgerUnit().String(),
		Nominal: spec.Nominal(), Batch: spec.Finetune.Batch, Copies: spec.Finetune.Copies,
		Phases: map[string]any{}, Work: WorkloadOf(r), Notes: append(append([]string{}, r.Notes()...), r.Base.Notes...), classes: len(r.Classes),
	}
	for _, p := range r.Phases {
		own := p.Forecast()
		if own.Details != nil {
			f.Phases[p.About().Name] = own.Details
		}
		if own.Summary != "" {
			f.summaries += own.Summary + "\n"
		}
	}
	latents, err := LatentsOf(r)
	if err != nil {
		return nil, err
	}
	f.Latents = latents
	if f.GPUBytes, f.gpu, err = GPUMemory(r); err != nil {
		return nil, err
	}
	held, heldErr := r.AtEpsilon(spec.Privacy.Epsilon)
	f.own = held
	f.ownErr = heldErr
	f.Epsilon = spec.Privacy.Epsilon
	if heldErr == nil {
		f.HeldSigma = held.Training().NoiseMultiplier()
		shares, err := Division(held)
		if err != nil {
			return nil, err
		}
		f.Division, f.minorDPSGD = shares, isMinor(held, shares)
		f.summaries += fmt.Sprintf("how the budget of ε %g is divided (as fractions of μ² in Gaussian DP, since the phases' ε do not simply add up): %s\n", spec.Privacy.Epsilon, DivisionText(shares))
		if spec.Sites != nil {
			if f.Sites, err = agreement.OfPlan(held); err != nil {
				return nil, err
			}
			f.summaries += "\n" + f.Sites.Text()
		}
	}
	var some *runplan.Plan // of any ε that can be had
	for _, e := range o.Epsilons {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		own, err := held, heldErr
		if e != spec.Privacy.Epsilon {
			own, err = r.AtEpsilon(e)
		}
		if err != nil {
			f.Rows = append(f.Rows, f.impossible(e, err))
			continue
		}
		row, err := f.row(own, o)
		if err != nil {
			return nil, err
		}
		f.Rows, some = append(f.Rows, row), own
	}
	if some != nil {
		if heldErr == nil { // a mixture and a guide grow with ε
			some = held
		}
		if err := f.cost(ctx, some, o); err != nil {
			return nil, err
		}
	}
	if err := f.judgeOwn(o); err != nil {
		return nil, err
	}
	f.note(r, o)
	return f, nil
}

// cost enters the memory, the rates and what follows from them.
func (f *Forecast) cost(ctx context.Context, r *runplan.Plan, o Options) error {
	memory, err := Memory(r, f.Latents)
	if err != nil {
		return err
	}
	if o.Measure > 0 {
		rates, err := Measure(ctx, r, o.Measure)
		if err != nil {
			return fmt.Errorf("measure this machine: %w", err)
		}
		f.Rates, f.hours, f.Alone = rates, Local(r, rates), Local(r, rates.Alone())
		if c := o.Cluster; c != nil {
			f.Cluster, f.cluster = c.String(), OnCluster(r, rates.Alone(), c.Machines, c.Threads)
		}
	}
	for i := range f.Rows {
		if row := &f.Rows[i]; row.Problem == "" {
			row.Hours, row.Cluster = f.hours, f.cluster
			row.MemoryBytes = memory
		}
	}
	return nil
}

// row is the forecast of a run, calibrated to its ε.
func (f *Forecast) row(r *runplan.Plan, o Options) (Row, error) {
	m := r.Training()
	row := Row{
		Epsilon: r.Spec.Privacy.Epsilon, Sigma: m.NoiseMultiplier(), Steps: m.Steps, SampleRate: m.SampleRate(),
	}
	noise := NoiseOf(m, r.Spec.Finetune.Beta1)
	var err error
	if noise.Least, err = MinNoise(r); err != nil {
		return row, err
	}
	row.Membership = new(privacy.Membership)
	if *row.Membership, err = privacy.WorstMembership(domain.GrantedCases(r.Mechanisms), r.Adjacency()); err != nil {
		return row, err
	}
	row.Noise = noise
	row.Verdict, row.Advice = Judge(r, noise)
	if f.HeldSigma > 0 {
		if row.StepsAtHeld, err = StepsAt(r, f.HeldSigma); err != nil {
			return row, err
		}
	}
	preview, err := askLedger(r, o)
	if err != nil {
		return row, err
	}
	row.Domain = verdictOf(preview)
	if r == f.own {
		f.preview = preview
	}
	return row, nil
}

// askLedger says whether a run would be admitted; nil for one on images declared public.
func askLedger(r *runplan.Plan, o Options) (*admission.Preview, error) {
	var preview *admission.Preview
	var err error
	if o.Ledger != nil {
		preview, err = o.Ledger.PreviewPlan(r)
	} else {
		preview, err = admission.OnSite(r, o.State)
	}
	if err == nil && preview != nil && preview.Admitted && RefusedForNoise(r) {
		preview.Admitted = false
		preview.Verdict = "enough budget is left, but this run would be refused for its noise, which exceeds the signal"
	}
	return preview, err
}

func verdictOf(preview *admission.Preview) string {
	if preview == nil {
		return ""
	}
	return fmt.Sprintf("data domain %s: %s", preview.Name, preview.Verdict)
}

// judgeOwn enters the verdict on the config as it stands. That is what 'dploda run' would be given, and its ε need not
// be among the rows.
func (f *Forecast) judgeOwn(o Options) error {
	if f.ownErr != nil {
		f.Domain = "this run would be refused: " + f.ownErr.Error()
		return nil
	}
	var err error
	if f.preview == nil {
		f.preview, err = askLedger(f.own, o)
	}
	f.Domain = verdictOf(f.preview)
	return err
}

// Cluster is machines that a run could have: one worker on each.
type Cluster struct{ Machines, Threads int }

// ParseCluster reads "4x16": four machines of sixteen threads each.
func ParseCluster(text string) (Cluster, error) {
	left, right, ok := strings.Cut(text, "x")
	m, err1 := strconv.Atoi(left)
	t, err2 := strconv.Atoi(right)
	if !ok || err1 != nil || err2 != nil || m < 1 || t < 1 || m > 1024 || t > 1024 {
		return Cluster{}, fmt.Errorf("--cluster is %q; it takes machines x threads, each 1 to 1024, for example 4x16", text)
	}
	return Cluster{m, t}, nil
}

func (c Cluster) String() string { return fmt.Sprintf("%dx%d", c.Machines, c.Threads) }
