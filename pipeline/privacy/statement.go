// Package privacy says in words and figures what a ledger has of runs and data domains:
// the privacy statement that goes out with a run's results, and its verification. All of
// it is a function of the ledger's entries; how they are made is package ledger's, what
// they cost package account's.
package privacy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/format/jsonfile"
)

// Format is the version of privacy.json. docs/privacy.schema.json
// describes it.
const Format = 2

// Statement is share/privacy.json: what was promised and what was spent, as
// the run's ledger has it.
type Statement struct {
	Format         int     `json:"format"`
	EpsilonGranted float64 `json:"epsilon_granted"` // the formal claim: planned steps and reserve
	EpsilonSpent   float64 `json:"epsilon_spent"`   // the charges that the ledger recorded
	EpsilonBudget  float64 `json:"epsilon_budget"`
	Delta          float64 `json:"delta"`
	Adjacency      string  `json:"adjacency"`
	Unit           string  `json:"unit"`
	UnitRule       string  `json:"unit_rule,omitempty"` // how the config groups images; a stored statement may lack it
	// UnitDeclared is the config's data.protects: "person", "image", or "" if the owner has not said.
	UnitDeclared string `json:"unit_declared,omitempty"`
	Accountant   string `json:"accountant"` // name and version
	// The same charges by Rényi DP alone: an independent upper bound.
	RDPEpsilonGranted float64 `json:"rdp_epsilon_granted"`
	RDPEpsilonSpent   float64 `json:"rdp_epsilon_spent"`
	// Membership is of the granted charges; a stored statement may lack it.
	Membership Membership `json:"membership_inference,omitempty"`
	// Several is absent where each person is said to be protected, and a stored statement may lack it.
	Several Several `json:"epsilon_of_several_units,omitempty"`

	// Kinds lists the device types that could take part, if there are several.
	Kinds []string `json:"kinds_of_device,omitempty"`

	// Sites is nil in a run of one.
	Sites *Sites `json:"sites,omitempty"`

	// NominalSize is the part of DeclaredSize that trains, and never the true number of units. A stored
	// statement, and that of a joint run, has no DeclaredSize.
	NominalSize  int64            `json:"nominal_size"`
	DeclaredSize int              `json:"declared_size,omitempty"`
	Mechanisms   []StatementPhase `json:"mechanisms"`

	// Settings may be nil in a stored statement.
	Settings *Settings `json:"settings_declared_public,omitempty"`

	// Checks is nil for public images, and for a stored run that did not record them.
	Checks *Checks `json:"input_checks,omitempty"`

	// Domain is the data domain that the run was charged to, with all its runs.
	Domain *Domain `json:"domain"`
	// DataPublic says that the images are declared public, and that report.json
	// therefore holds exact accuracies on them, which nothing here covers.
	DataPublic bool          `json:"data_declared_public"`
	Base       StatementBase `json:"base"`
	// EarlierAdapters are adapters trained on private images from which this
	// run began. Their privacy is spent too.
	EarlierAdapters []string `json:"earlier_private_adapters"`
	OtherUses       []string `json:"other_uses_of_the_private_images"`
	ThreatModel     []string `json:"threat_model"`

	// Files has the SHA-256 of each of the model's files, by its name in share/.
	Files map[string]string `json:"files_sha256,omitempty"`
	// FileList is nil in a statement of a release that listed no files.
	FileList *FileList `json:"file_list,omitempty"`

	RunID         string `json:"run_id"`
	LedgerHead    string `json:"ledger_head"` // hash chain over every event
	LedgerEntries int    `json:"ledger_entries"`
	Version       string `json:"version"`

	// Images counts those in the folder by their origin, for the text alone; "" if that is unknown.
	Images string `json:"-"`

	// The figures are computed from these two, which a statement that was read from a file lacks.
	granted   domain.Cases
	adjacency account.Adjacency
}

// StatementBase is the public model on which the run is built.
type StatementBase struct {
	SHA256     string `json:"sha256"` // of configuration and weights
	PublicData string `json:"public_data"`
	// Autoencoder takes each image to the latent on which the model works; nil: it works on pixels.
	Autoencoder *StatementAutoencoder `json:"autoencoder,omitempty"`
}

// StatementAutoencoder is a public network, which no run changes.
type StatementAutoencoder struct {
	SHA256     string `json:"sha256"` // of configuration and weights
	PublicData string `json:"public_data"`
}

// StatementPhase is one mechanism as it ran.
type StatementPhase struct {
	Phase           string  `json:"phase"`
	Mechanism       string  `json:"mechanism"`
	SampleRate      float64 `json:"sample_rate"`
	NoiseMultiplier float64 `json:"noise_multiplier"`
	SigmaGrid       int64   `json:"sigma_grid"` // noise standard deviation, grid units
	DeltaGrid       int64   `json:"delta_grid"` // L2 sensitivity, grid units
	ClipNorm        float64 `json:"clip_norm"`
	Coordinates     int     `json:"coordinates"`
	// DeltaGrid² is at least GradientDeltaGrid² + LossDeltaGrid² + ClipDeltaGrid²:
	// of the coordinates, the last ones are a private training curve's.
	GradientDeltaGrid int64   `json:"gradient_delta_grid"`
	LossDeltaGrid     int64   `json:"loss_delta_grid,omitempty"`
	LossBound         float64 `json:"loss_bound,omitempty"`
	ClipDeltaGrid     int64   `json:"clip_delta_grid,omitempty"`
	// Parallel says that the phase reads only units which the others never read.
	Parallel bool `json:"parallel,omitempty"`
	// ShareSigmaGrid is of a joint phase: what each site draws. That of the trusted sites makes up SigmaGrid.
	ShareSigmaGrid int64 `json:"share_sigma_grid,omitempty"`

	StepsPlanned  int `json:"steps_planned"`
	StepsReserved int `json:"steps_reserved"`
	StepsCharged  int `json:"steps_charged"`
	// Restored phases only: how many of the charges were counted after a restore,
	// for the ledger that held them was lost, and how many steps were released; the
	// latter also where a phase ended short.
	StepsLost     *int `json:"steps_counted_after_restore,omitempty"`
	StepsReleased *int `json:"steps_released,omitempty"`
}

// Restoration says what a restore counted, or that the phase ended short; "" if neither happened.
func (p StatementPhase) Restoration() string {
	if p.StepsReleased == nil {
		return ""
	}
	if p.StepsLost == nil && p.ShareSigmaGrid == 0 && p.StepsCharged < p.StepsPlanned+p.StepsReserved {
		return fmt.Sprintf("the run was closed, and the phase ended short: %d of %d steps are released", *p.StepsReleased, p.StepsPlanned)
	}
	if p.StepsLost == nil && p.ShareSigmaGrid > 0 {
		return fmt.Sprintf("a site withdrew or used up its reserve of charges, and the phase ended short: %d of %d steps are released", *p.StepsReleased, p.StepsPlanned)
	}
	if p.StepsLost == nil {
		return fmt.Sprintf("crashes used up the reserve of charges, and the phase ended short: %d of %d steps are released", *p.StepsReleased, p.StepsPlanned)
	}
	return fmt.Sprintf("the cluster was restored from a checkpoint: %d of the %d charges were counted after the restore, "+
		"as the most that may have been made in the ledger that was lost; %d of %d steps are released",
		*p.StepsLost, p.StepsCharged, *p.StepsReleased, p.StepsPlanned)
}

// SideCoordinates says what a phase releases beside its gradient; "" if nothing.
func (p StatementPhase) SideCoordinates() string {
	var what []string
	if p.LossDeltaGrid > 0 {
		what = append(what, fmt.Sprintf("its loss (capped at %g)", p.LossBound))
	}
	if p.ClipDeltaGrid > 0 {
		what = append(what, "whether its gradient was clipped")
	}
	if what == nil {
		return ""
	}
	cost := float64(p.DeltaGrid)/float64(p.GradientDeltaGrid) - 1
	return fmt.Sprintf("each unit contributes more than its gradient: it also reports %s. These extra values are part of the same vector, whose norm is still at most Δ, so ε covers them. That leaves slightly less of Δ for the gradient, which is therefore %.2g %% noisier",
		strings.Join(what, " and "), 100*cost)
}

// JSON is the statement as indented JSON.
func (s *Statement) JSON() ([]byte, error) { return jsonfile.Encode(s) }

// KindSeparator stands between kinds in the ledger; no kind's name has it.
const KindSeparator = ledger.KindSeparator

// NewStatement says what the ledger, whose entries lead to view, has of a run. Which
// base and which version made it, the ledger does not know. A run in test mode has no
// statement.
func NewStatement(view ledger.View, id ledger.RunID) (*Statement, error) {
	run, ok := view.Run(id)
	if !ok {
		return nil, fmt.Errorf("the ledger does not know run %s", id)
	}
	if run.Admit.TestMode {
		return nil, fmt.Errorf("run %s was made in test mode, where the noise can be predicted: nothing that it released is private", id)
	}
	s := &Statement{
		Format: Format, EpsilonBudget: run.Admit.Budget.Epsilon(), Delta: run.Admit.Budget.Delta(),
		Unit: run.Admit.Unit.String(), Accountant: account.Accountant,
		EarlierAdapters: []string{}, RunID: id.String(), LedgerHead: view.Head.String(), LedgerEntries: view.Entries,
	}
	s.NominalSize = run.Admit.Phases[0].Nominal()
	s.ComputedOn(run.Kinds)
	d, _ := view.Domain(run.Admit.Domain) // the ledger admits no run without one
	s.Adjacency, s.DataPublic = d.Register.Adjacency.String(), d.Register.Public
	s.OtherUses, s.ThreatModel = usesOf(run, s.DataPublic), threatModel(s.DataPublic, run)
	var err error
	if s.Domain, err = DescribeDomain(view, d); err != nil {
		return nil, err
	}
	if err := s.grant(domain.CasesGrantedTo(run), domain.AccountantsAdjacency(d.Register.Adjacency)); err != nil {
		return nil, err
	}
	if s.EpsilonSpent, s.RDPEpsilonSpent, err = epsilons(domain.SpentCases(run), s.Delta, d.Register.Adjacency); err != nil {
		return nil, err
	}
	for _, p := range run.Phases {
		s.Mechanisms = append(s.Mechanisms, describeSpending(p))
	}
	return s, s.describeSites(view, run)
}

// Planned returns what the statement of a run with these mechanisms will promise. It has nothing that a ledger adds.
func Planned(mechanisms []plan.Mechanism, unit ledger.Unit, delta float64, a account.Adjacency) (*Statement, error) {
	s := &Statement{Unit: unit.String(), Delta: delta, Adjacency: a.String()}
	for _, m := range mechanisms {
		s.Mechanisms = append(s.Mechanisms, DescribePhase(m, 0))
	}
	err := s.grant(domain.GrantedCases(mechanisms), a)
	return s, err
}

// grant computes the figures of all charges that the run may make.
func (s *Statement) grant(granted domain.Cases, a account.Adjacency) error {
	s.granted = granted
	s.adjacency = a
	g, err := granted.Epsilon(s.Delta, a)
	if err != nil {
		return err
	}
	s.EpsilonGranted = g.Epsilon
	s.RDPEpsilonGranted = g.RDPEpsilon
	s.Membership, err = WorstMembership(granted, a)
	return err
}

// OfShare says that the run trained on a share of the units.
func (s *Statement) OfShare(share float64) {
	s.OtherUses = append(slices.Clone(s.OtherUses), fmt.Sprintf("each unit was chosen for training with probability %g, by a hash of that unit's own images alone. "+
		"The nominal number refers to the chosen units, and ε holds even for a unit that is known to be chosen", share))
}

// Describe adds what a phase leaves in the folder, unless that is "", and what the promise assumes
// of the phase's public inputs.
func (s *Statement) Describe(releases string, assumes ...string) {
	if releases != "" {
		s.OtherUses = append(slices.Clone(s.OtherUses), releases)
	}
	s.ThreatModel = slices.Concat(s.ThreatModel, assumes)
}

// HandsOut says which images the folder holds, of which so many are public ones.
func (s *Statement) HandsOut(images string, public int) {
	if s.Images = images; public > 0 {
		s.Describe(fmt.Sprintf("%d of the images in this folder are not synthetic: they are real ones of the base's public set, chosen and labelled by the released sums; "+
			"the array origins of samples.npz, and images/origins.csv, say which", public))
	}
}

// PhaseDirect is the phase that trains a classifier on the images themselves.
const PhaseDirect = domain.PhaseDirect

// Direct reports that the run has that phase, and so made no images.
func (s *Statement) Direct() bool {
	return slices.ContainsFunc(s.Mechanisms, func(p StatementPhase) bool { return p.Phase == PhaseDirect })
}

// ComputedOn says workers with which kinds of device could take part in the run.
func (s *Statement) ComputedOn(kinds []string) {
	if s.Kinds = nil; len(kinds) > 1 {
		s.Kinds = kinds
	}
}

// epsilons is the accountant's ε of the worst case and that of its cross-check.
func epsilons(c domain.Cases, delta float64, a ledger.Adjacency) (epsilon, rdp float64, err error) {
	g, err := c.Epsilon(delta, domain.AccountantsAdjacency(a))
	return g.Epsilon, g.RDPEpsilon, err
}

// DescribePhase is a mechanism in the statement's words.
func DescribePhase(m plan.Mechanism, charged int) StatementPhase {
	s := StatementPhase{
		Phase: m.Phase, Mechanism: "Gaussian, exact on an integer grid, Poisson-subsampled",
		SampleRate: m.SampleRate(), NoiseMultiplier: m.NoiseMultiplier(), SigmaGrid: m.SigmaInt, DeltaGrid: m.Delta,
		ClipNorm: m.ClipNorm, Coordinates: m.Dim, StepsPlanned: m.Steps, StepsReserved: m.Reserve, StepsCharged: charged,
		GradientDeltaGrid: m.GradientDelta(), LossDeltaGrid: m.LossDelta, LossBound: m.LossBound, ClipDeltaGrid: m.ClipDelta,
		Parallel: m.Parallel,
	}
	if m.Joint() {
		s.ShareSigmaGrid = m.ShareSigma()
	}
	if m.Everyone {
		s.Mechanism = "Gaussian, exact on an integer grid"
	}
	return s
}

// describeSpending is a phase of the ledger in the statement's words.
func describeSpending(p ledger.PhaseView) StatementPhase {
	s := DescribePhase(p.Mechanism, p.Charges)
	if p.Restored {
		s.StepsLost = &p.Lost
	}
	if p.Restored || p.Short() {
		s.StepsReleased = &p.Commits
	}
	return s
}
