package privacy

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

func testStatement(t *testing.T) *Statement {
	s := &Statement{
		Format: Format, EpsilonGranted: 8.19999, EpsilonSpent: 7.5, EpsilonBudget: 8.2, Delta: 2.5e-6, Adjacency: "add-remove",
		Unit: "image", Accountant: "RDP", NominalSize: 60, Base: StatementBase{SHA256: "cafe", PublicData: "drawings"}, Domain: testDomain(), EarlierAdapters: []string{}, OtherUses: usesOf(ledger.RunView{}, false), ThreatModel: threatModel(false),
		RunID: "0123", LedgerHead: "feed", LedgerEntries: 12, Version: "v1",
	}
	for i, p := range []plan.Spec{
		{Phase: "prototypes", SampleRate: 1, NoiseMultiplier: 20, Steps: 2, Reserve: 1},
		{Phase: "finetune", SampleRate: 16. / 60, NoiseMultiplier: 1, Steps: 4, Reserve: 3},
	} {
		p.Nominal, p.ClipNorm, p.Dim = 60, 1, 10
		m, err := plan.New(p)
		if err != nil {
			t.Fatal(err)
		}
		s.Mechanisms = append(s.Mechanisms, DescribePhase(m, m.Steps+i))
	}
	return s
}

func testDomain() *Domain {
	return &Domain{Domain: "people", Epsilon: finite(8.2), Delta: 2.5e-6, Unit: "image", Adjacency: "add-remove", Versions: 1,
		EpsilonDeclared: finite(8.20001), EpsilonSpent: finite(7.5), Filter: &Filter{Order: "2.6", InUse: true, Used: finite(0.9), Spent: finite(0.8), Left: 0.1},
		Runs: []DomainRun{{Run: "0123", Status: "complete", Charges: 9, Declared: true}}, Revisions: []DomainRevised{{Epsilon: 8.2, Reason: "a second hospital"}}}
}

func TestStatement(t *testing.T) {
	s := testStatement(t)
	content, err := s.JSON()
	if err != nil {
		t.Fatal(err)
	}
	var back Statement
	if err := json.Unmarshal(content, &back); err != nil || !reflect.DeepEqual(&back, s) {
		t.Errorf("%+v came back as %+v (error %v)", s, back, err)
	}
	for _, field := range []string{`"epsilon_granted": 8.19999`, `"epsilon_spent": 7.5`, `"delta": 0.0000025`, `"steps_charged": 5`} {
		if !strings.Contains(string(content), field) {
			t.Errorf("privacy.json lacks %s", field)
		}
	}
	text, err := s.Markdown()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"unit of protection is one image", "ε = 8.2000", "δ = 2.5e-06", "ε = 7.5000", "add-remove", "sha256 cafe, trained on drawings", "12 entries; the last one has the hash feed", "in the base model | none |",
		"| prototypes | Gaussian, exact on an integer grid | 1 | 20 |", "| 2 | 2 | 1 |", "| finetune |", "| 5 | 4 | 3 |", "| data domain | the domain named \"people\", with a total budget of ε = 8.2 at δ = 2.5e-06 |", "including this one | 1 |", "| revised | to ε 8.2: a second hospital |",
		"All these runs together stay within the domain's ε = 8.2",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("PRIVACY.md lacks %q:\n%s", want, text)
		}
	}
	if strings.Contains(string(text), "<no value>") || strings.Contains(string(text), "{{") {
		t.Error("the template was not carried out")
	}
}

// TestStatementIsAtTheRunsDelta: what a run was granted is stated at its own δ, which may be
// smaller than its domain's, and for the domain's unit and adjacency.
func TestStatementIsAtTheRunsDelta(t *testing.T) {
	var m ledger.Machine
	apply := func(e ledger.Entry) {
		t.Helper()
		if err := domain.Try(&m, e); err != nil {
			t.Fatal(err)
		}
	}
	budget := ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}
	apply(domain.Register("people", budget, ledger.UnitGroup, ledger.ReplaceOne))
	apply(ledger.Attach{Prev: m.Head(), Domain: "people", Version: ledger.VersionID{1}})
	budget.DeltaExponent = 7
	admit, err := domain.Fill(ledger.Admit{Run: domaintest.Run, Prev: m.Head(), Domain: "people", Version: ledger.VersionID{1}, Unit: ledger.UnitGroup,
		Budget: budget, Phases: []plan.Mechanism{domaintest.Mechanism(t)}}, m.View())
	if err != nil {
		t.Fatal(err)
	}
	apply(admit)
	s, err := NewStatement(m.View(), domaintest.Run)
	if err != nil {
		t.Fatal(err)
	}
	want, err := account.Epsilon(domain.Granted(admit.Phases), 1e-7, account.ReplaceOne)
	if err != nil || s.EpsilonGranted != want.Epsilon || s.RDPEpsilonGranted != want.RDPEpsilon || s.Delta != 1e-7 || s.Unit != "group" || s.Adjacency != "replace-one" {
		t.Errorf("ε %v (by Rényi DP %v) at δ %v for one %s, %s; want %+v (%v)", s.EpsilonGranted, s.RDPEpsilonGranted, s.Delta, s.Unit, s.Adjacency, want, err)
	}
}

// TestStatementOfUnits: a reader who is told of a group thinks of several people.
func TestStatementOfUnits(t *testing.T) {
	s := testStatement(t)
	s.Unit = ledger.UnitGroup.String()
	text, err := s.Markdown()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"all images of one unit", "adding or removing any single unit", "every sampled unit contributes"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("PRIVACY.md lacks %q:\n%s", want, text)
		}
	}
}

func TestStatementSaysWhatTheBestTestFinds(t *testing.T) {
	s := testStatement(t)
	var err error
	// μ = 2: Φ(2 - 2.326) = 0.3721 and Φ(2 - 3.090) = 0.1378.
	if s.Membership, err = NewMembership([]account.Event{{SampleRate: 1, NoiseMultiplier: 1, Steps: 4}}, account.AddRemove); err != nil {
		t.Fatal(err)
	}
	text, err := s.Markdown()
	const want = "1 % has a true-positive rate of at most 37.3 %. A test with a false-positive rate of 0.1 % has a true-positive rate of at most 13.8 %"
	if err != nil || !strings.Contains(string(text), want) || !strings.Contains(string(text), "only by its exact pixels") {
		t.Errorf("%v\n%s", err, text)
	}
	if card := s.InShort(); !strings.Contains(card, want) || !strings.Contains(card, "one image, not one person") {
		t.Error(card)
	}
}

// A run on several kinds of device says so, and what follows; others say nothing.
func TestStatementNamesSeveralKinds(t *testing.T) {
	const said = "Workers with 2 kinds of device could take part (cpu-f32-2, cuda-sm90-bf16-256)"
	for _, kinds := range [][]string{nil, {"cpu-f32-2", "cuda-sm90-bf16-256"}} {
		s := testStatement(t)
		s.Kinds = kinds
		text, err := s.Markdown()
		if err != nil || strings.Contains(string(text), said) != (kinds != nil) || strings.Contains(string(text), "so the guarantee is the same") != (kinds != nil) {
			t.Errorf("%v: %v\n%s", kinds, err, text)
		}
	}
}

// What a statement rounds, it rounds against itself; what it does not cover,
// it names.
func TestStatementClaimsNoMoreThanHolds(t *testing.T) {
	for _, c := range []struct {
		decimals int
		epsilon  float64
		want     string
	}{{4, 9.91231, "9.9124"}, {2, 0.2201, "0.23"}, {2, 1.1, "1.10"}, {6, 8.2, "8.200000"}, {3, 0, "0.000"}} {
		if got := UpTo(c.decimals, c.epsilon); got != c.want { // 100·1.1 is above 110 in float64
			t.Errorf("ε %v is stated as %s, want %s", c.epsilon, got, c.want)
		}
	}
	s := testStatement(t)
	for _, public := range []bool{false, true} {
		s.DataPublic, s.Domain.Public = public, public
		text, err := s.Markdown()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "Those figures are not covered") != public || strings.Contains(string(text), "All these runs together stay within") == public {
			t.Errorf("data declared public %v:\n%s", public, text)
		}
	}
}

// docs/privacy.schema.json names every field of a statement, and no other.
func TestSchemaHasTheStatementsFields(t *testing.T) {
	content, err := os.ReadFile(filepath.Join("..", "..", "docs", "privacy.schema.json"))
	if err != nil {
		t.Fatal(err)
	}
	type object struct {
		Properties map[string]struct {
			Const      any
			Properties map[string]any
			Items      struct{ Properties map[string]any }
		}
		Required []string
	}
	var schema object
	if err := json.Unmarshal(content, &schema); err != nil {
		t.Fatal(err)
	}
	if got := schema.Properties["format"].Const; got != float64(Format) {
		t.Errorf("the schema is of format %v", got)
	}
	compare := func(of string, fields reflect.Type, properties []string) {
		t.Helper()
		var names []string
		for i := range fields.NumField() {
			name, _, _ := strings.Cut(fields.Field(i).Tag.Get("json"), ",")
			if name != "-" && fields.Field(i).IsExported() {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		slices.Sort(properties)
		if !slices.Equal(names, properties) {
			t.Errorf("%s has the fields\n%v, the schema\n%v", of, names, properties)
		}
	}
	keys := func(m map[string]any) []string { return slices.Collect(maps.Keys(m)) }
	compare("a statement", reflect.TypeFor[Statement](), slices.Collect(maps.Keys(schema.Properties)))
	compare("a statement that is complete", reflect.TypeFor[Statement](), append(schema.Required, "declared_size", "unit_rule", "unit_declared", "file_list", "kinds_of_device", "membership_inference", "epsilon_of_several_units", "files_sha256", "settings_declared_public", "input_checks", "sites")) // which are optional
	compare("a phase", reflect.TypeFor[StatementPhase](), keys(schema.Properties["mechanisms"].Items.Properties))
	domain := schema.Properties["domain"].Properties
	compare("a domain", reflect.TypeFor[Domain](), keys(domain))
	for name, fields := range map[string]reflect.Type{"filter": reflect.TypeFor[Filter](), "runs": reflect.TypeFor[DomainRun](), "revisions": reflect.TypeFor[DomainRevised]()} {
		of := domain[name].(map[string]any)
		if items, ok := of["items"].(map[string]any); ok {
			of = items
		}
		compare("a domain's "+name, fields, keys(of["properties"].(map[string]any)))
	}
	compare("the settings", reflect.TypeFor[Settings](), keys(schema.Properties["settings_declared_public"].Properties))
	compare("the sites", reflect.TypeFor[Sites](), keys(schema.Properties["sites"].Properties))
	compare("a base", reflect.TypeFor[StatementBase](), keys(schema.Properties["base"].Properties))
}
