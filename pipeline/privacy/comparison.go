package privacy

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"text/template"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// ComparisonFormat is the version of a comparison's privacy.json.
const ComparisonFormat = 1

// ComparisonResults is the file beside a comparison's statement that holds all of its figures.
const ComparisonResults = "results.json"

// Comparison is the statement of a comparison on private images: which runs its figures come
// from, and the one budget that covers them together.
type Comparison struct {
	Format int              `json:"format"`
	Domain *Domain          `json:"domain"`
	Cells  []ComparisonCell `json:"cells"`
	// EarlierAdapters lists the adapters that the base holds already. What they spent adds to the budget.
	EarlierAdapters []string  `json:"earlier_private_adapters"`
	ThreatModel     []string  `json:"threat_model"`
	ResultsSHA256   string    `json:"results_sha256"`
	FileList        *FileList `json:"file_list,omitempty"`
	LedgerHead      string    `json:"ledger_head"`
	LedgerEntries   int       `json:"ledger_entries"`
	Version         string    `json:"version"`
}

// ComparisonCell is one run of a comparison.
type ComparisonCell struct {
	Cell          string  `json:"cell"`
	RunID         string  `json:"run_id"`
	Spec          string  `json:"spec_sha256"`
	Charges       int     `json:"charges"`
	EpsilonBudget float64 `json:"epsilon_budget"`
	EpsilonSpent  float64 `json:"epsilon_spent"`
	Delta         float64 `json:"delta"`
}

// NewComparison says what the ledger has of cells, of which it reads Cell and RunID. Each must be
// a complete or closed run with real noise, charged to the domain named.
func NewComparison(view ledger.View, name string, cells []ComparisonCell) (*Comparison, error) {
	d, known := view.Domain(name)
	if !known {
		return nil, fmt.Errorf("the ledger does not know data domain %s", name)
	}
	c := &Comparison{
		Format: ComparisonFormat, EarlierAdapters: []string{}, FileList: NewFileList(false),
		LedgerHead: view.Head.String(), LedgerEntries: view.Entries,
	}
	var err error
	if c.Domain, err = DescribeDomain(view, d); err != nil {
		return nil, err
	}
	var runs []ledger.RunView
	for _, cell := range cells {
		id, err := ledger.ParseRunID(cell.RunID)
		run, known := view.Run(id)
		if err != nil || !known || !run.Ended() || run.Admit.TestMode || run.Admit.Domain != name {
			return nil, fmt.Errorf("cell %q is no complete or closed run of data domain %s in this ledger", cell.Cell, name)
		}
		a := run.Admit
		cell.Spec, cell.Charges, cell.EpsilonBudget, cell.Delta = a.Spec.String(), charges(run), a.Budget.Epsilon(), a.Budget.Delta()
		if cell.EpsilonSpent, err = Spent(view, run); err != nil {
			return nil, err
		}
		c.Cells, runs = append(c.Cells, cell), append(runs, run)
	}
	c.ThreatModel = threatModel(d.Register.Public, runs...)
	return c, nil
}

// Cover ties the statement to the content of ComparisonResults.
func (c *Comparison) Cover(results []byte) {
	c.ResultsSHA256 = fmt.Sprintf("%x", sha256.Sum256(results))
}

// JSON is the statement as privacy.json.
func (c *Comparison) JSON() ([]byte, error) { return jsonfile.Encode(c) }

var comparisonMarkdown = template.Must(template.New("PRIVACY.md").Funcs(template.FuncMap{"up": Up}).Parse(`# Privacy statement

This folder compares {{len .Cells}} runs on the same private images. Every figure in it is computed from their
configs and from what they released.

{{with .Domain}}{{if .Overdrawn}}**Data domain {{.Domain}} is overdrawn: its budget of ε = {{printf "%g" .Limit}} does not cover these runs.** A
cluster was restored from a checkpoint, and the charges that may have been lost with its ledger are
more than the budget allowed.
{{else}}Together, and with all other runs of data domain {{.Domain}}, they are (ε, δ)-differentially private with
**ε = {{printf "%g" .Limit}}** at **δ = {{printf "%g" .Delta}}** for one {{.Unit}} ({{.Adjacency}}).
{{end}}{{range .Revisions}}
The budget was raised to ε {{printf "%g" .Epsilon}}: {{.Reason}}
{{end}}{{end}}{{with .EarlierAdapters}}
The base holds adapters that were trained on private images: {{range $i, $a := .}}{{if $i}}; {{end}}{{$a}}{{end}}.
**What those runs spent adds to this ε**, for the images that they were trained on.
{{end}}
| cell | run | charges | ε spent | ε budget | δ |
|---|---|---|---|---|---|
{{range .Cells}}| {{.Cell}} | {{.RunID}} | {{.Charges}} | {{up .EpsilonSpent}} | {{printf "%g" .EpsilonBudget}} | {{printf "%g" .Delta}} |
{{end}}
Each run's own statement, in its cell's share/, has its mechanisms and its base. The guarantee has this scope:

{{range .ThreatModel}}- It {{.}}.
{{end}}
## Check it

    dploda ledger verify privacy.json --ledger ledger.export

checks the files against their list, SHA256SUMS, and computes the figures above again from the exported ledger, which is in the comparison's folder private/
({{.LedgerEntries}} entries, head {{.LedgerHead}}). Made by dploda {{.Version}}.
`))

// Markdown is the statement as PRIVACY.md.
func (c *Comparison) Markdown() ([]byte, error) {
	var b bytes.Buffer
	err := comparisonMarkdown.Execute(&b, c)
	return b.Bytes(), err
}

// IsComparison reports whether a file is a comparison's statement rather than a run's.
func IsComparison(path string) bool {
	var keys struct{ Cells json.RawMessage }
	peek(path, &keys)
	return keys.Cells != nil
}

// VerifyComparison is Verify for a comparison's statement.
func VerifyComparison(path, ledgerPath string) (*Verification, error) {
	stated := new(Comparison)
	err := readStrict(path, ComparisonFormat, stated)
	if err == nil && (stated.Domain == nil || len(stated.Cells) == 0) {
		err = fmt.Errorf("%s is damaged or was edited: it names no data domain or no cell", path)
	}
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
	found, err := NewComparison(then, stated.Domain.Domain, stated.Cells)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrNotVerified, ledgerPath, err)
	}
	v := &Verification{
		Statement: path, Ledger: ledgerPath, LaterEntries: now.Entries - then.Entries,
		Unchecked: []string{"earlier_private_adapters", "threat_model", "version"},
	}
	s, f := stated.Domain, found.Domain
	v.passInherited(stated.FileList, f)
	v.words("data domain", domainFigures(s), domainFigures(f))
	v.words("budget of the domain", s.budget(), f.budget())
	v.compareFilter(s, f)
	v.epsilon("ε declared in the domain", s.EpsilonDeclared.number(), f.EpsilonDeclared.number())
	v.epsilon("ε spent in the domain", s.EpsilonSpent.number(), f.EpsilonSpent.number())
	for i, f := range found.Cells {
		v.words(f.Cell, stated.Cells[i].figures(), f.figures())
		v.epsilon("  ε spent", stated.Cells[i].EpsilonSpent, f.EpsilonSpent)
	}
	last, _ := ledger.ParseRunID(found.Cells[len(found.Cells)-1].RunID) // any run tells of the domain
	if err := v.compareLater(then, now, last); err != nil {
		return nil, err
	}
	if err := v.compareList(filepath.Dir(path), declared{list: stated.FileList}); err != nil {
		return nil, err
	}
	switch results, err := disk.ReadAtMost(filepath.Join(filepath.Dir(path), ComparisonResults), maxLedgerBytes); {
	case errors.Is(err, fs.ErrNotExist):
		v.Unchecked = append(v.Unchecked, "results_sha256")
	case err != nil:
		return nil, err
	default:
		found.Cover(sums.UnixLines(results))
		v.words(ComparisonResults+" beside it", stated.ResultsSHA256, found.ResultsSHA256)
	}
	return v, v.conclude()
}

// replayTo verifies an exported ledger, and returns it as it was when a statement was made and as
// it is now.
func replayTo(statement, ledgerPath string, entries int, head string) (then, now ledger.View, err error) {
	events, err := ReadLedger(ledgerPath)
	if err != nil {
		return then, now, err
	}
	if now, err = domain.Verify(events); err != nil {
		return then, now, fmt.Errorf("%s is damaged or was edited: %w", ledgerPath, err)
	}
	if !hasEntry(events, entries, head) {
		return then, now, fmt.Errorf("%s is not the ledger of %s, or was cut off or edited: it has no entry %d with the hash %s", ledgerPath, statement, entries, head)
	}
	then, err = domain.Verify(events[:entries])
	return then, now, err
}

// epsilon checks a figure that other machines may compute with other last digits.
func (v *Verification) epsilon(what string, stated, found float64) {
	v.Checks = append(v.Checks, Check{what, orNull("%.9g", stated, noFigure), orNull("%.9g", found, noFigure), sameFigure(stated, found)})
}

func sameFigure(stated, found float64) bool {
	return stated == found || math.IsNaN(stated) && math.IsNaN(found) || !math.IsInf(found, 0) && math.Abs(stated-found) <= sameEpsilon*math.Abs(found)
}

const noFigure = "none: with runs after the first charge, only the budget is promised"

// orNull formats x, which is NaN where a statement has null.
func orNull(format string, x float64, null string) string {
	if math.IsNaN(x) {
		return null
	}
	return fmt.Sprintf(format, x)
}

func (c ComparisonCell) figures() string {
	return fmt.Sprintf("run %s, config %s, %d charges within ε %v at δ %v", c.RunID, c.Spec, c.Charges, c.EpsilonBudget, c.Delta)
}
