package privacy

import (
	"bytes"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/dploda/dploda/internal/system/disk"
)

// CombinedFormat is the version of a Combined statement.
const CombinedFormat = 1

// Combined is the statement of images that were drawn from several runs. It follows from their own
// statements alone: docs/mechanism.md, "Several shares".
type Combined struct {
	Format int `json:"combined_format"`
	// Guarantee holds for every unit, also one that is in all sources.
	Guarantee
	// IfDisjoint holds for a unit that is in one source only.
	IfDisjoint Guarantee `json:"if_disjoint"`
	Unit       string    `json:"unit"`
	Adjacency  string    `json:"adjacency"`
	Sources    []Source  `json:"sources"`
	FileList   *FileList `json:"file_list,omitempty"`
}

// Guarantee is an (ε, δ).
type Guarantee struct {
	Epsilon float64 `json:"epsilon"`
	Delta   float64 `json:"delta"`
}

func (g Guarantee) plus(other Guarantee) Guarantee {
	return Guarantee{g.Epsilon + other.Epsilon, g.Delta + other.Delta}
}

func (g Guarantee) or(other Guarantee) Guarantee {
	return Guarantee{max(g.Epsilon, other.Epsilon), max(g.Delta, other.Delta)}
}

func (g Guarantee) String() string {
	return fmt.Sprintf("ε = %s at δ = %.3g", Up(g.Epsilon), g.Delta)
}

// Source is a data domain of one ledger, or a joint run. Its Guarantee is the weakest of its cohorts'.
type Source struct {
	Guarantee
	Cohorts []SourceCohort `json:"cohorts"`
}

// SourceCohort holds the runs on one cohort. Its Guarantee is their sum, or the cohort's budget if that is less.
type SourceCohort struct {
	Guarantee
	Domain string   `json:"domain"`
	Runs   []string `json:"run_ids"`
}

// Combine returns the statement of all that several runs have released.
func Combine(statements []*Statement) (*Combined, error) {
	first := statements[0]
	c := &Combined{Format: CombinedFormat, Unit: first.Unit, Adjacency: first.Adjacency, FileList: NewFileList(false)}
	var sources [][]*Statement
	for i, s := range statements {
		switch {
		case s.Domain == nil:
			return nil, fmt.Errorf("the statement of run %s names no data domain", s.RunID)
		case slices.ContainsFunc(statements[:i], func(other *Statement) bool { return other.RunID == s.RunID }):
			return nil, fmt.Errorf("run %s is given twice", s.RunID)
		case s.Unit != c.Unit || s.Adjacency != c.Adjacency:
			return nil, fmt.Errorf("run %s protects one %s (%s) and run %s one %s (%s), so that no one statement covers both: "+
				"draw from each by itself", first.RunID, c.Unit, c.Adjacency, s.RunID, s.Unit, s.Adjacency)
		}
		joined := []*Statement{}
		sources = slices.DeleteFunc(sources, func(source []*Statement) bool {
			related := slices.ContainsFunc(source, s.sharesDomainWith)
			if related {
				joined = append(joined, source...)
			}
			return related
		})
		sources = append(sources, append(joined, s))
	}
	for _, runs := range sources {
		source := newSource(runs)
		c.Sources = append(c.Sources, source)
		c.Guarantee = c.plus(source.Guarantee)
		c.IfDisjoint = c.IfDisjoint.or(source.Guarantee)
	}
	return c, nil
}

// sharesDomainWith reports whether one ledger has both runs in cohorts of one domain. Equal names do
// not show that. Nor does a ledger know the other sites' units in a joint run.
func (s *Statement) sharesDomainWith(other *Statement) bool {
	lists := func(d *Domain, id string) bool {
		return slices.Contains(d.OtherCohorts, id) || slices.ContainsFunc(d.Runs, func(r DomainRun) bool { return r.Run == id })
	}
	return s.Sites == nil && other.Sites == nil && (lists(s.Domain, other.RunID) || lists(other.Domain, s.RunID))
}

func newSource(runs []*Statement) (source Source) {
	var names []string
	for _, s := range runs {
		names = append(names, s.Domain.Domain)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		cohort := SourceCohort{Domain: name}
		var budget Guarantee
		overdrawn := false
		for _, s := range runs {
			if s.Domain.Domain == name {
				cohort.Runs = append(cohort.Runs, s.RunID)
				cohort.Guarantee = cohort.plus(Guarantee{s.EpsilonGranted, s.Delta})
				budget = budget.or(Guarantee{s.Domain.Limit(), s.Domain.Delta})
				overdrawn = overdrawn || s.Domain.Overdrawn
			}
		}
		if len(cohort.Runs) > 1 && !overdrawn && budget.Epsilon < cohort.Epsilon {
			cohort.Guarantee = budget
		}
		source.Cohorts = append(source.Cohorts, cohort)
		source.Guarantee = source.or(cohort.Guarantee)
	}
	return source
}

// Summary states the guarantee in a sentence or two.
func (c *Combined) Summary() string {
	if len(c.Sources) > 1 {
		return fmt.Sprintf("No one ledger has all these runs, so their ε add up for any %s that several have read: %s. "+
			"For one that only one data domain has: %s.", c.Unit, c.Guarantee, c.IfDisjoint)
	}
	if len(c.Sources[0].Cohorts) > 1 {
		return fmt.Sprintf("The ledger keeps each %s in one cohort, so the cohorts' ε do not add up: %s.", c.Unit, c.Guarantee)
	}
	return fmt.Sprintf("These runs may have read the same %ss, so their ε add up, to at most their data domain's budget: %s.",
		c.Unit, c.Guarantee)
}

var combinedText = template.Must(template.New("").Funcs(template.FuncMap{
	"ordinal": func(i int) int { return i + 1 },
}).Parse(`# Privacy statement of images from several runs

These images are differentially private with **{{.Guarantee}}** for one {{.Unit}} ({{.Adjacency}}).

{{.Summary}}

| source | data domain or cohort | runs | guarantee |
|---|---|---|---|
{{range $i, $source := .Sources}}{{range .Cohorts}}| {{ordinal $i}} | {{.Domain}} | {{range .Runs}}{{.}} {{end}}| {{.Guarantee}} |
{{end}}{{end}}
- **Runs on one cohort add up**, but to no more than the budget to which their ledger holds them.
- **Cohorts of one source do not add up.** Their ledger has admitted no {{.Unit}} to two of them. It knows one by its
  images' pixels and by the name that the data give it, so a person under a new name with only new images counts as another.
- **Sources add up**, since nothing shows that they have different people. If their owners know that, the weakest
  one holds for all: {{.IfDisjoint}}.

The runs were weighed by their released counts, which costs no privacy. Each run's own statement says what it assumes
and what it does not cover, and all of that applies here. This command checks those statements, this one,
and the files against their list, SHA256SUMS. Repeat --ledger if the runs are in several ledgers.

    dploda ledger verify privacy.json --ledger ledger.export
`))

// Text returns the content of PRIVACY.md.
func (c *Combined) Text() ([]byte, error) {
	var b bytes.Buffer
	err := combinedText.Execute(&b, c)
	return b.Bytes(), err
}

func isCombined(path string) bool {
	var c Combined
	peek(path, &c)
	return c.Format != 0
}

// verifyCombined verifies each run's statement, in shares/N beside the combined one, and combines them again.
func verifyCombined(path string, ledgers []string) (*Verification, error) {
	stated := new(Combined)
	if _, err := readUnambiguous(path, stated); err != nil {
		return nil, err
	}
	if len(ledgers) == 0 {
		beside, err := findExport(path)
		if err != nil {
			return nil, err
		}
		ledgers = []string{beside}
	}
	v := &Verification{Statement: path, Ledger: strings.Join(ledgers, ", ")}
	var statements []*Statement
	for n := 1; n == 1 || disk.Exists(filepath.Dir(path), "shares", strconv.Itoa(n)); n++ {
		name := "shares/" + strconv.Itoa(n)
		own, s := filepath.Join(filepath.Dir(path), name, statementFile), new(Statement)
		part, err := Verify(own, ledgerOf(own, ledgers))
		if part == nil {
			return nil, fmt.Errorf("%w (give --ledger once for each ledger that has some of the runs)", err)
		}
		v.include(name, part)
		peek(own, s)
		statements = append(statements, s)
	}
	found, err := Combine(statements)
	if err != nil {
		return nil, err
	}
	found.FileList = stated.FileList
	v.Checks = append(v.Checks, Check{"all runs together", stated.figures(), found.figures(), reflect.DeepEqual(stated, found)})
	if err := v.compareList(filepath.Dir(path), declared{list: stated.FileList}); err != nil {
		return nil, err
	}
	return v, v.conclude()
}

// include adds the verification of one run: a line if it holds, and else the checks that do not.
func (v *Verification) include(name string, part *Verification) {
	if part.Verified {
		v.words(name, "run "+part.Run, "run "+part.Run)
	}
	for _, c := range part.Checks {
		if c.What = name + ": " + c.What; !c.Holds {
			v.Checks = append(v.Checks, c)
		}
	}
	v.Later = append(v.Later, part.Later...)
	v.mishaps = append(v.mishaps, part.mishaps...)
	v.altered = v.altered || part.altered
	for _, what := range part.Unchecked {
		if !slices.Contains(v.Unchecked, what) {
			v.Unchecked = append(v.Unchecked, what)
		}
	}
}

func (c *Combined) figures() string {
	return fmt.Sprintf("%s for one %s (%s), from %v", c.Guarantee, c.Unit, c.Adjacency, c.runs())
}

func (c *Combined) runs() (ids []string) {
	for _, source := range c.Sources {
		for _, cohort := range source.Cohorts {
			ids = append(ids, cohort.Runs...)
		}
	}
	return ids
}
