package privacy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
)

// Verification is a privacy statement held against the ledger that it names.
type Verification struct {
	Statement string `json:"statement"` // paths
	Ledger    string `json:"ledger"`
	Run       string `json:"run_id"`
	// List is the hash of the list of files, if the folder has one.
	List string `json:"list_sha256,omitempty"`
	// ListInLedger says that the ledger has that hash, and so vouches for every file.
	ListInLedger bool `json:"list_in_ledger"`
	// MadeBy is "sample" or "export" for a folder that this command made from a share. No ledger has its list.
	MadeBy string `json:"made_by,omitempty"`
	// Journey are sentences on what git, the Hub or a file manager has done to the folder without harm.
	Journey []string `json:"journey,omitempty"`
	// LaterEntries is by how many entries the ledger has grown since, apart from the record of that list.
	LaterEntries int `json:"later_entries"`
	// Later are sentences on what was true when the statement was made and is not now:
	// what the runs of its data domain may spend together.
	Later    []string `json:"later,omitempty"`
	Verified bool     `json:"verified"` // every check holds
	Checks   []Check  `json:"checks"`
	// Unchecked are the statement's fields that the ledger says nothing of.
	Unchecked []string `json:"unchecked"`

	mishaps []string // see func mishaps
	altered bool     // a file was changed or added in a way that no mishap explains
	alone   bool     // the statement declares a list, and neither that nor any of its files is beside it
}

// unchecked are the fields whose words are the statement's own.
var unchecked = []string{"base", "earlier_private_adapters", "other_uses_of_the_private_images", "threat_model", "version"}

// Check is one figure of a statement beside the same figure from the ledger.
type Check struct {
	What   string `json:"what"`
	Stated string `json:"stated"`
	Ledger string `json:"ledger"` // computed from the ledger alone
	Holds  bool   `json:"holds"`
}

// ErrNotVerified is Verify's error where a statement and its ledger
// disagree; the Verification comes with it.
var ErrNotVerified = errors.New("the statement does not hold")

// sameEpsilon is the relative difference that other machines' logarithms may
// make.
const sameEpsilon = 1e-9

// Verify computes everything that a privacy.json claims again, from an
// exported ledger, and checks the files beside it. An empty ledgerPath means ledger.export
// beside the statement, or in the private folder beside its own.
func Verify(path, ledgerPath string) (*Verification, error) {
	stated := new(Statement)
	err := readStrict(path, Format, stated)
	if err == nil && ledgerPath == "" {
		ledgerPath, err = findExport(path)
	}
	if err != nil {
		return nil, err
	}
	then, now, err := replayTo(path, ledgerPath, stated.LedgerEntries, stated.LedgerHead)
	if err != nil {
		return nil, err
	}
	id, err := ledger.ParseRunID(stated.RunID)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	found, err := NewStatement(then, id)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ledgerPath, err)
	}
	v := &Verification{Statement: path, Ledger: ledgerPath, Run: stated.RunID, LaterEntries: now.Entries - then.Entries, Unchecked: slices.Clone(unchecked)}
	if stated.UnitRule != "" {
		v.Unchecked = append(v.Unchecked, "unit_rule")
	}
	if stated.UnitDeclared != "" {
		v.Unchecked = append(v.Unchecked, "unit_declared")
	}
	if stated.Checks != nil {
		v.Unchecked = append(v.Unchecked, "input_checks")
	}
	if stated.DeclaredSize != 0 {
		v.Unchecked = append(v.Unchecked, "declared_size")
	}
	if stated.Settings != nil {
		v.Unchecked = append(v.Unchecked, "settings_declared_public")
	}
	v.passInherited(stated.FileList, found.Domain)
	v.compare(stated, found)
	if err := v.compareSeveral(stated.Several, found); err != nil {
		return nil, err
	}
	run, _ := then.Run(id)
	v.compareKinds(stated.Kinds, run.Kinds)
	if err := v.compareParts(stated, run); err != nil {
		return nil, err
	}
	if err := v.compareLater(then, now, id); err != nil {
		return nil, err
	}
	after, _ := now.Run(id)
	v.LaterEntries -= len(after.Published) - len(run.Published)
	if err := v.compareList(filepath.Dir(path), declared{stated.FileList, after.Published, stated}); err != nil {
		return nil, err
	}
	if err := v.compareFiles(filepath.Dir(path), stated.Files); err != nil {
		return nil, err
	}
	return v, v.conclude()
}

// OfRun holds the statement against the run that made the adapter beside it.
func (v *Verification) OfRun(id string) error {
	v.words("run of the adapter beside it", v.Run, id)
	return v.conclude()
}

// conclude says whether every check holds.
func (v *Verification) conclude() error {
	v.Verified = !slices.ContainsFunc(v.Checks, func(c Check) bool { return !c.Holds })
	switch {
	case v.Verified:
		return nil
	case v.onlyMishaps():
		return &IncompleteCopyError{Causes: slices.Compact(slices.Sorted(slices.Values(v.mishaps)))}
	case v.onlyFilesDiffer():
		return &AlteredFolderError{FiguresChecked: v.Ledger != ""}
	case v.Ledger == "":
		return fmt.Errorf("%w: the files in %s are not those of its list", ErrNotVerified, v.Statement)
	}
	return fmt.Errorf("%w: %s does not say what the ledger %s says, or is not of the files beside it", ErrNotVerified, v.Statement, v.Ledger)
}

// maxStatementBytes bounds a privacy.json.
const maxStatementBytes = 1 << 24

// readStrict reads a statement of this format into v.
func readStrict(path string, format int, v any) error {
	content, err := readUnambiguous(path, v)
	if err != nil {
		return err
	}
	return jsonfile.DecodeFormat(path, content, format, v)
}

// readUnambiguous reads a statement's file into v. It refuses unknown and repeated keys.
func readUnambiguous(path string, v any) ([]byte, error) {
	content, err := disk.ReadAtMost(path, maxStatementBytes)
	if err != nil {
		return nil, err
	}
	if sums.IsPointer(content) {
		return nil, fmt.Errorf("%s %w", path, sums.ErrPointer)
	}
	if err := jsonfile.DecodeStrict(content, v); err != nil {
		return nil, fmt.Errorf("%s is not a privacy statement: %w", path, err)
	}
	if err := noKeyTwice(json.NewDecoder(bytes.NewReader(content))); err != nil {
		return nil, fmt.Errorf("%s is damaged or was edited: %w", path, err)
	}
	return content, nil
}

// noKeyTwice refuses a value with an object that has a key twice, in whatever case: Go takes
// the last of them, other readers another one.
func noKeyTwice(d *json.Decoder) error {
	begin, err := d.Token()
	if err != nil || begin != json.Delim('{') && begin != json.Delim('[') {
		return err
	}
	var keys []string
	for d.More() {
		if begin == json.Delim('{') {
			token, err := d.Token()
			if err != nil {
				return err
			}
			key, _ := token.(string)
			if slices.ContainsFunc(keys, func(k string) bool { return strings.EqualFold(k, key) }) {
				return fmt.Errorf("it has the key %q twice", key)
			}
			keys = append(keys, key)
		}
		if err := noKeyTwice(d); err != nil {
			return err
		}
	}
	_, err = d.Token() // its end
	return err
}

// LedgerFile is the copy of the ledger in a run's private folder.
const LedgerFile = "ledger.export"

// findExport looks where a run folder keeps its copy of the ledger.
func findExport(statement string) (string, error) {
	folder := filepath.Dir(statement)
	for _, path := range []string{filepath.Join(folder, LedgerFile), filepath.Join(folder, "..", "private", LedgerFile)} {
		if _, err := os.Stat(path); err == nil {
			return path, nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return "", fmt.Errorf("there is no %s beside %s: give the exported ledger with --ledger ('dploda ledger export' makes one), "+
		"or name the folder to check its files alone", LedgerFile, statement)
}

// maxLedgerBytes bounds an export: more than a million steps.
const maxLedgerBytes = 1 << 30

// ReadLedger reads an exported ledger: its entries, which are not verified yet.
func ReadLedger(path string) ([][]byte, error) {
	content, err := disk.ReadAtMost(path, maxLedgerBytes)
	if err != nil {
		return nil, err
	}
	events, err := ledger.Import(content)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return events, nil
}

// compare holds what is stated against what the ledger gives.
func (v *Verification) compare(stated, found *Statement) {
	type figure struct {
		what          string
		stated, found float64
	}
	figures := []figure{
		{"ε granted", stated.EpsilonGranted, found.EpsilonGranted},
		{"ε spent", stated.EpsilonSpent, found.EpsilonSpent},
		{"ε budget of the run", stated.EpsilonBudget, found.EpsilonBudget},
		{"δ", stated.Delta, found.Delta},
		{"ε granted by Rényi DP", stated.RDPEpsilonGranted, found.RDPEpsilonGranted},
		{"ε spent by Rényi DP", stated.RDPEpsilonSpent, found.RDPEpsilonSpent},
	}
	if s, f := stated.Domain, found.Domain; s != nil { // else the domain's own check says so
		figures = append(figures,
			figure{"ε declared in the domain", s.EpsilonDeclared.number(), f.EpsilonDeclared.number()},
			figure{"ε spent in the domain", s.EpsilonSpent.number(), f.EpsilonSpent.number()})
	}
	for _, e := range figures {
		v.epsilon(e.what, e.stated, e.found)
	}
	v.compareMembership(stated.Membership, found.Membership)
	v.compareSites(stated.Sites, found.Sites)
	v.words("accountant", stated.Accountant, found.Accountant)
	v.words("adjacency", stated.Adjacency, found.Adjacency)
	v.words("unit", stated.Unit, found.Unit)
	v.words("images declared public", fmt.Sprint(stated.DataPublic), fmt.Sprint(found.DataPublic))
	v.words("phases", phaseNames(stated.Mechanisms), phaseNames(found.Mechanisms))
	for i := range min(len(stated.Mechanisms), len(found.Mechanisms)) {
		s, f := stated.Mechanisms[i], found.Mechanisms[i]
		v.Checks = append(v.Checks, Check{f.Phase, s.figures(), f.figures(), reflect.DeepEqual(s, f)})
	}
	v.words("data domain", domainFigures(stated.Domain), domainFigures(found.Domain))
	if s, f := stated.Domain, found.Domain; s != nil {
		v.words("budget of the domain", s.budget(), f.budget())
		v.compareFilter(s, f)
	}
	v.words("nominal number of units", fmt.Sprint(stated.NominalSize), fmt.Sprint(found.NominalSize))
}

// passInherited tells of the raises that a cohort began with, and takes them out of found, if the statement is a stored
// one from before lists of files. Those did not show them.
func (v *Verification) passInherited(list *FileList, found *Domain) {
	if list != nil {
		return
	}
	for _, r := range found.Revisions[:found.inherited] {
		v.Later = append(v.Later, fmt.Sprintf("the statement does not say that the budget of %s had been raised to ε %g (%s)", found.Domain, r.Epsilon, r.Reason))
	}
	found.Revisions = found.Revisions[found.inherited:]
}

// compareFilter checks a domain's Rényi filter, if it has one or the statement says so.
func (v *Verification) compareFilter(stated, found *Domain) {
	switch {
	case stated.Filter != nil:
		v.words("filter of the domain", stated.Filter.figures(), found.filter.figures())
	case found.Filter != nil:
		v.words("filter of the domain", "none", found.Filter.figures())
	}
	if stated.Left != nil {
		v.words("left of the domain", stated.Left.String(), "a statement does not say")
	}
}

// compareParts shows the steps of a parallel composition. The ledger admits one only under add-remove.
func (v *Verification) compareParts(stated *Statement, run ledger.RunView) error {
	if !run.Admit.Parallel() {
		return nil
	}
	for i, events := range domain.CasesGrantedTo(run) {
		epsilon, _, err := epsilons(domain.Cases{events}, run.Admit.Budget.Delta(), ledger.AddRemove)
		if err != nil {
			return err
		}
		v.Checks = append(v.Checks, Check{[]string{"ε of a unit in training", "ε of a held-out unit"}[i], "at most " + Up(stated.EpsilonGranted),
			Up(epsilon) + ", since adding or removing it leaves the other part as it is", epsilon <= stated.EpsilonGranted*(1+sameEpsilon)})
	}
	v.Unchecked = append(v.Unchecked, "which units each part read")
	return nil
}

// compareKinds holds the kinds of device against those that the ledger's Plans name. There may
// be more, of which the ledger says nothing: on which a step was computed that was planned for
// another.
func (v *Verification) compareKinds(stated, planned []string) {
	if len(stated) == 0 && len(planned) < 2 {
		return
	}
	unsaid := func(kind string) bool { return !slices.Contains(stated, kind) }
	found := strings.Join(planned, ", ")
	if more := slices.DeleteFunc(slices.Clone(stated), func(kind string) bool { return slices.Contains(planned, kind) }); len(more) > 0 {
		found += "; not in a ledger: " + strings.Join(more, ", ")
	}
	v.Checks = append(v.Checks, Check{"kinds of device", strings.Join(stated, ", "), found, !slices.ContainsFunc(planned, unsaid)})
}

func (v *Verification) words(what, stated, found string) {
	v.Checks = append(v.Checks, Check{what, stated, found, stated == found})
}

// compareLater finds charges of the run after its statement, and says what became of the
// promise of its data domain.
func (v *Verification) compareLater(then, now ledger.View, id ledger.RunID) error {
	before, _ := then.Run(id)
	after, _ := now.Run(id)
	v.words("charges up to the ledger's end", fmt.Sprint(charges(before)), fmt.Sprint(charges(after)))
	name := before.Admit.Domain
	was, _ := then.Domain(name)
	is, _ := now.Domain(name)
	for _, r := range is.Revisions[len(was.Revisions):] {
		v.Later = append(v.Later, fmt.Sprintf("the budget of data domain %s was raised to ε %g (%s)", name, r.Budget.Epsilon(), r.Reason))
	}
	spentThen, err := domain.Spend(then, was)
	if err != nil {
		return err
	}
	spentNow, err := domain.Spend(now, is)
	if err == nil && spentNow.Overdrawn && !spentThen.Overdrawn {
		v.Later = append(v.Later, fmt.Sprintf("data domain %s was overdrawn, by charges counted after a restore", name))
	}
	return err
}

func charges(run ledger.RunView) int {
	n := 0
	for _, p := range run.Phases {
		n += p.Charges
	}
	return n
}

func phaseNames(phases []StatementPhase) string {
	var names []string
	for _, p := range phases {
		names = append(names, p.Phase)
	}
	return strings.Join(names, ", ")
}

// figures is the phase in one line, every digit of it.
func (p StatementPhase) figures() string {
	side := ""
	if p.GradientDeltaGrid != p.DeltaGrid || p.LossDeltaGrid != 0 || p.LossBound != 0 || p.ClipDeltaGrid != 0 {
		side = fmt.Sprintf(" (gradient %d, loss %d up to %v, clip indicator %d)", p.GradientDeltaGrid, p.LossDeltaGrid, p.LossBound, p.ClipDeltaGrid)
	}
	remarks := ""
	if p.Parallel {
		remarks = "; in parallel with the others"
	}
	if p.ShareSigmaGrid != 0 {
		remarks += fmt.Sprintf("; each site draws σ %d", p.ShareSigmaGrid)
	}
	if r := p.Restoration(); r != "" {
		remarks += "; " + r
	}
	return fmt.Sprintf("%s: q %v, σ/Δ %v = %d/%d%s, clip norm %v, %d coordinates, %d charged of %d + %d%s",
		p.Mechanism, p.SampleRate, p.NoiseMultiplier, p.SigmaGrid, p.DeltaGrid, side,
		p.ClipNorm, p.Coordinates, p.StepsCharged, p.StepsPlanned, p.StepsReserved, remarks)
}

// number is NaN where JSON has null.
func (b *bounded) number() float64 {
	if b == nil {
		return math.NaN()
	}
	return float64(*b)
}

// budget is what the domain promises, every digit of it.
func (f *Domain) budget() string {
	return fmt.Sprintf("ε %v at δ %v for one %s, %s", f.Epsilon.number(), f.Delta, f.Unit, f.Adjacency)
}

// figures is the filter in one line. Its parts are quotients of the ledger's integers.
func (f Filter) figures() string {
	return fmt.Sprintf("order %s, in use %t, full %t, %s used, %s spent, %v left", f.Order, f.InUse, f.Full,
		orNull("%v", f.Used.number(), "more than all"), orNull("%v", f.Spent.number(), "more than all"), f.Left)
}

// domainFigures is a domain with its runs in one line, but for the ε spent,
// which machines may compute differently in the last digits.
func domainFigures(f *Domain) string {
	if f == nil {
		return "none"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s, images attached %s", f.Summary(), terminal.Count(f.Versions, "time")) // by each run, changed or not
	for _, r := range f.Revisions {
		fmt.Fprintf(&b, ", revised to ε %v (%s)", r.Epsilon, r.Reason)
	}
	for _, r := range f.Runs {
		fmt.Fprintf(&b, ", run %s: %s, %s", r.Run, r.Status, terminal.Count(r.Charges, "charge"))
		if r.Declared {
			b.WriteString(", declared first")
		}
	}
	for _, run := range f.OtherCohorts {
		fmt.Fprintf(&b, ", run %s of another cohort", run)
	}
	return b.String()
}

// Text is the verification for people.
func (v *Verification) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s against %s\n", v.Statement, cmp.Or(v.Ledger, "its list of files, without a ledger"))
	for _, c := range v.Checks {
		verdict := "ok"
		if !c.Holds {
			verdict = "NOT SO"
		}
		fmt.Fprintf(&b, "  %-7s %-32s %s\n", verdict, c.What, c.Ledger)
		if !c.Holds {
			fmt.Fprintf(&b, "          %-32s %s\n", "but stated", c.Stated)
		}
	}
	if v.LaterEntries > 0 {
		fmt.Fprintf(&b, "  the ledger has grown by %d entries since\n", v.LaterEntries)
	}
	for _, l := range v.Later {
		fmt.Fprintf(&b, "  SINCE   %s\n", l)
	}
	for _, sentence := range v.Journey {
		fmt.Fprintf(&b, "  %s\n", sentence)
	}
	if len(v.Unchecked) > 0 {
		fmt.Fprintf(&b, "  not in a ledger, and not checked: %s\n", strings.Join(v.Unchecked, ", "))
	}
	if v.List == "" {
		b.WriteString("  not read: PRIVACY.md and report.html, which tell people the same; hold their figures against these\n")
	}
	switch {
	case !v.Verified:
	case v.Ledger == "":
		b.WriteString("the files are those of the list; to verify the list and the statement, give the exported ledger with --ledger\n")
	case v.ListInLedger:
		b.WriteString("verified: the statement says what the ledger says, and the files are those that the run wrote\n")
	case v.MadeBy != "":
		fmt.Fprintf(&b, "verified: the statement says what the ledger says. The ledger vouches for no other file here, not even "+
			"PRIVACY.md: this is not the run's share, but a folder that the command %s made\n", v.MadeBy)
	default:
		b.WriteString("verified: the statement says what the ledger says. The ledger vouches for no other file here\n")
	}
	return terminal.Harmless(b.String())
}
