package inspect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/command/audit"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// maxJSON bounds a file that is read whole, in bytes.
const maxJSON = 1 << 24

// jsonKinds are the JSON files by keys that no other has. One that is private
// comes first.
var jsonKinds = []struct {
	keys []string
	read func(path string, content []byte) (facts, error)
}{
	{[]string{"data_key"}, inspectIdentity},
	{[]string{"epsilon_granted", "mechanisms"}, inspectStatement},
	{[]string{"epsilon_budget", "trained_parameters"}, inspectReport},
	{[]string{"prediction_type", "unshuffle"}, inspectTraits},
	{[]string{"latent_channels"}, inspectAutoencoderConfig},
	{[]string{"block_out_channels"}, inspectNetwork},
	{[]string{"_class_name", "num_res_blocks"}, inspectNetwork}, // MONAI's
	{[]string{"adapter_sha256", "turn"}, inspectSampled},
	{[]string{"format", "config_hash"}, inspectRunMark},
	{[]string{"seconds"}, inspectTimings},
	{[]string{"false_alarms", "rows"}, inspectAudit},
	{[]string{"rows", "cells_left"}, inspectComparison},
	{[]string{"results_sha256", "cells"}, jsonNote("comparison-statement", "the privacy statement of a comparison; check it with 'dploda ledger verify'")},
	{[]string{"format", "sample", "evaluate"}, jsonNote("devices", "the device types that drew a stage's images and trained its classifiers")},
	{[]string{"_class_name", "scheduler"}, jsonNote("pipeline-index", "the parts and settings by which diffusers draws images from this folder")},
	{[]string{"_class_name", "num_train_timesteps"}, jsonNote("scheduler", "the noise schedule of the network beside it, for diffusers")},
	{[]string{"peft_type", "target_modules"}, jsonNote("peft-config", "how PEFT attaches the adapter beside it")},
}

func jsonNote(kind, about string) func(string, []byte) (facts, error) {
	return func(path string, _ []byte) (facts, error) { return note(kind, about)(path) }
}

// inspectJSON errors without a word of the content: a file that is damaged may
// be a private one.
func inspectJSON(path string) (facts, error) {
	content, err := disk.ReadAtMost(path, maxJSON)
	if err != nil {
		return nil, err
	}
	var object map[string]json.RawMessage
	if err := json.Unmarshal(content, &object); err != nil {
		return nil, fmt.Errorf("%s is damaged: it is not one whole JSON object", path)
	}
	for _, k := range jsonKinds {
		if !slices.ContainsFunc(k.keys, func(key string) bool { return object[key] == nil }) {
			return k.read(path, content)
		}
	}
	return nil, fmt.Errorf("%s is JSON in no known format: %w", path, errUnknown)
}

// secretFacts is a file whose content is never shown.
type secretFacts struct {
	header
	Run string `json:"run"`
}

func (f *secretFacts) title() string {
	if f.Kind == "run-secret" {
		return "the secret of run " + f.Run + ", from which its samples follow; it is not shown"
	}
	return "the identity of run " + f.Run + ": its id and the keyed fingerprint of its images, which is not shown"
}

func inspectIdentity(path string, content []byte) (facts, error) {
	var id rundir.Identity
	if err := json.Unmarshal(content, &id); err != nil {
		return nil, fmt.Errorf("%s is damaged: it is not a run's identity", path)
	}
	return &secretFacts{header{"run-identity", path}, ledger.RunID(id.RunID).String()}, nil
}

// statementFacts is privacy.json.
type statementFacts struct {
	header
	Statement privacy.Statement `json:"statement"`
}

func (f *statementFacts) title() string {
	return fmt.Sprintf("a privacy statement: ε %s granted at δ %g", privacy.Up(f.Statement.EpsilonGranted), f.Statement.Delta)
}

func (f *statementFacts) rows(t *terminal.Table) {
	s := f.Statement
	t.Row("spent", "ε %s of %g", privacy.Up(s.EpsilonSpent), s.EpsilonBudget)
	t.Row("adjacency", "%s", s.Adjacency)
	t.Row("unit", "%s", s.Unit)
	t.Row("accountant", "%s", s.Accountant)
	t.Row("nominal size", "%d", s.NominalSize)
	for _, p := range s.Mechanisms {
		t.Row(p.Phase, "%s: q %.6g, noise multiplier %.6g, %d coordinates, %d steps charged of %d + %d",
			p.Mechanism, p.SampleRate, p.NoiseMultiplier, p.Coordinates, p.StepsCharged, p.StepsPlanned, p.StepsReserved)
	}
	t.Row("base", "sha256 %s", s.Base.SHA256)
	t.Row("run", "%s", s.RunID)
	t.Row("ledger head", "%s", s.LedgerHead)
	t.Row("made by", "dploda %s", s.Version)
}

func inspectStatement(path string, content []byte) (facts, error) {
	f := &statementFacts{header: header{"privacy-statement", path}}
	return f, jsonfile.DecodeFormat(path, content, privacy.Format, &f.Statement)
}

// reportFacts is report.json.
type reportFacts struct {
	header
	Report *results.Report `json:"report"`
}

func (f *reportFacts) title() string { return "the report of run " + f.Report.Name }

func (f *reportFacts) rows(t *terminal.Table) {
	t.WriteString(summaryOf(f.Report, reportsRun(f.Path)))
	if content, err := f.Report.JSON(); err == nil { // it was decoded: always
		t.Write(content)
	}
}

// reportsRun is the run folder that a report lies in.
func reportsRun(path string) string {
	folder := filepath.Dir(path)
	if filepath.Base(folder) == "share" {
		return filepath.Dir(folder)
	}
	return folder
}

func inspectReport(path string, content []byte) (facts, error) {
	f := &reportFacts{header{"report", path}, &results.Report{}}
	return f, jsonfile.Decode(path, content, f.Report)
}

// auditFacts is what 'dploda audit --json' prints.
type auditFacts struct {
	header
	Audit *audit.Report `json:"audit"`
}

func (f *auditFacts) title() string {
	if f.Audit.Pass {
		return "an audit of the privacy claims, which passes"
	}
	return "an audit of the privacy claims, which FAILS"
}

func (f *auditFacts) rows(t *terminal.Table) { t.WriteString(f.Audit.Text()) }

func inspectAudit(path string, content []byte) (facts, error) {
	f := &auditFacts{header{"audit", path}, &audit.Report{}}
	return f, jsonfile.DecodeFormat(path, content, 1, f.Audit)
}

// pageTitle begins report.html: its name in words.
var pageTitle = regexp.MustCompile(`<title>([^<]*)</title>`)

func inspectPage(path string) (facts, error) {
	content, err := disk.ReadAtMost(path, maxJSON)
	if err != nil {
		return nil, err
	}
	title := pageTitle.FindSubmatch(content)
	if title == nil || !bytes.HasSuffix(content, []byte("</html>\n")) {
		return nil, fmt.Errorf("%s is damaged: it is not a whole page", path)
	}
	if filepath.Base(path) == "comparison.html" {
		return note("comparison-page", "a comparison as a page: "+html.UnescapeString(string(title[1]))+"; results.json beside it has its figures")(path)
	}
	if filepath.Base(path) == "nearest.html" {
		return note("nearest-page", "the page of 'dploda nearest': it shows real images, and must stay private")(path)
	}
	about := "the report as a page: " + html.UnescapeString(string(title[1])) + "; report.json beside it has its figures"
	return note("report-page", about)(path)
}

// inspectAs is inspectJSON of a file that must be of one kind; else its error says so in these words.
func inspectAs[F facts](path, otherwise string) (F, error) {
	found, err := inspectJSON(path)
	f, ok := found.(F)
	if err == nil && !ok {
		err = fmt.Errorf("%s is damaged: %s", path, otherwise)
	}
	return f, err
}

// runMarkFacts is run.json: which config a run folder belongs to.
type runMarkFacts struct {
	header
	Format     int    `json:"format"`
	ConfigHash string `json:"config_hash"`
}

func (f *runMarkFacts) title() string { return "the mark of a run folder" }

func (f *runMarkFacts) rows(t *terminal.Table) {
	t.Row("format", "%d", f.Format)
	t.Row("config", "sha256 %s", f.ConfigHash)
}

func inspectRunMark(path string, content []byte) (facts, error) {
	hash, err := rundir.ConfigHash(path, content)
	if err != nil {
		return nil, err
	}
	return &runMarkFacts{header{"run-mark", path}, 1, hash}, nil
}

// timingsFacts is private/timings.json.
type timingsFacts struct {
	header
	Seconds map[string]float64 `json:"seconds"`
}

func (f *timingsFacts) title() string { return "the wall times of a run's stages" }

func (f *timingsFacts) rows(t *terminal.Table) {
	for _, stage := range slices.Sorted(maps.Keys(f.Seconds)) {
		t.Row(stage, "%.1f s", f.Seconds[stage])
	}
}

func inspectTimings(path string, content []byte) (facts, error) {
	var times rundir.Timings
	err := jsonfile.Decode(path, content, &times)
	return &timingsFacts{header{"timings", path}, times.Seconds}, err
}
