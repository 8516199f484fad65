package inspect

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/logs"
	"github.com/dploda/dploda/pipeline/results"
)

// runFacts is a run folder.
type runFacts struct {
	header
	Name       string          `json:"name"`
	ConfigHash string          `json:"config_sha256"` // in test mode of the seed, too
	Admitted   bool            `json:"admitted"`      // to a ledger
	StagesDone []string        `json:"stages_done"`
	Complete   bool            `json:"complete"`
	Metrics    *metricsFacts   `json:"metrics,omitempty"`
	Report     *results.Report `json:"report,omitempty"`

	refusal error // of its superseded method, if it has one
}

func (f *runFacts) title() string {
	if f.Complete {
		return "the folder of run " + f.Name + ", which is complete"
	}
	if f.refusal != nil {
		return "the folder of run " + f.Name + ", which is not complete: " + f.refusal.Error()
	}
	return "the folder of run " + f.Name + ", which is not complete: the same command goes on with it"
}

func (f *runFacts) rows(t *terminal.Table) {
	t.Row("config", "sha256 %s", f.ConfigHash)
	t.Row("admitted to a ledger", "%s", yesNo(f.Admitted))
	t.Row("stages done", "%s", orNone(f.StagesDone))
	if f.Metrics != nil {
		t.Row("metrics", "%s, steps %d to %d", terminal.Count(f.Metrics.Lines, "line"), f.Metrics.FirstStep, f.Metrics.LastStep)
	}
	if f.Report != nil {
		t.WriteString(summaryOf(f.Report, f.Path))
	}
}

func orNone(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

func inspectRun(path string) (facts, error) {
	f := &runFacts{header: header{"run", path}, StagesDone: []string{}}
	mark, err := inspectAs[*runMarkFacts](filepath.Join(path, "run.json"), "it does not say which config the run has")
	if err != nil {
		return nil, err
	}
	f.ConfigHash = mark.ConfigHash
	spec, err := config.ReadRun(filepath.Join(path, "config.yaml"))
	if err != nil {
		return nil, err
	}
	f.Name = spec.Name
	f.refusal = stored.RefuseRun(spec)
	for _, stage := range []string{rundir.StageFit, rundir.StageSample, rundir.StageReport} {
		if disk.Exists(path, "stages", stage) {
			f.StagesDone = append(f.StagesDone, stage)
		}
	}
	f.Admitted, f.Complete = disk.Exists(path, "stages", rundir.MarkAdmitted), disk.Exists(path, "stages", rundir.StageReport)
	if disk.Exists(path, "metrics.jsonl") {
		metrics := filepath.Join(path, "metrics.jsonl")
		m, err := rundir.ReadMetrics(metrics)
		if err != nil {
			return nil, err
		}
		f.Metrics = &metricsFacts{header{"metrics", metrics}, m}
	}
	if report := filepath.Join(path, "share", "report.json"); disk.Exists(report) {
		found, err := inspectAs[*reportFacts](report, "it is not a run's report")
		if err != nil {
			return nil, err
		}
		f.Report = found.Report
	}
	return f, nil
}

// configFacts is the config of a run or of a pre-training.
type configFacts struct {
	header
	Name string `json:"name"`
	Hash string `json:"sha256"` // of the keys that say what is computed
	Base string `json:"base,omitempty"`
	// Epsilon and Delta are a run's budget.
	Epsilon  float64 `json:"epsilon,omitempty"`
	Delta    float64 `json:"delta,omitempty"`
	Resolved string  `json:"resolved"` // with every default
}

func (f *configFacts) title() string {
	if f.Kind == "run-config" {
		return "the config of run " + f.Name
	}
	return "the config of pre-training " + f.Name
}

func (f *configFacts) rows(t *terminal.Table) {
	if f.Hash == "" {
		t.Row("defaults", "tuned; 'dploda run %s --dry-run' prints all values", terminal.Quote(f.Path))
	} else {
		t.Row("sha256", "%s", f.Hash)
	}
	if f.Kind == "run-config" {
		t.Row("base", "%s", f.Base)
		t.Row("budget", "ε %g at δ %g", f.Epsilon, f.Delta)
	}
	for line := range strings.Lines(f.Resolved) {
		fmt.Fprintf(t, "    %s", line)
	}
}

// pretrainKey begins a section that only a pre-training's config has.
var pretrainKey = regexp.MustCompile(`(?m)^(unet|train|codec):`)

func inspectConfig(path string) (facts, error) {
	content, err := disk.ReadAtMost(path, config.MaxFile)
	if err != nil {
		return nil, err
	}
	if compareKey.Match(content) {
		return inspectGrid(path, content)
	}
	if pretrainKey.Match(content) {
		p, err := config.ParsePretrain(path, content, nil)
		if err != nil {
			return nil, err
		}
		return &configFacts{header: header{"pretrain-config", path}, Name: p.Name, Hash: p.Hash(), Resolved: string(p.Resolved())}, nil
	}
	r, err := config.ParseRun(path, content, nil)
	if err != nil {
		return nil, err
	}
	f := &configFacts{
		header: header{"run-config", path}, Name: r.Name, Base: r.Base, Epsilon: r.Privacy.Epsilon, Delta: r.Privacy.Delta,
	}
	if !r.NeedsTuning() { // which may take a download
		f.Hash = r.Hash()
		f.Resolved = string(r.Resolved())
	}
	return f, nil
}

// metricsFacts is metrics.jsonl.
type metricsFacts struct {
	header
	*rundir.MetricsSummary
}

func (f *metricsFacts) title() string {
	if f.Lines == 0 {
		return "metrics of no step yet"
	}
	return fmt.Sprintf("metrics of %s, steps %d to %d", terminal.Count(f.Lines, "line"), f.FirstStep, f.LastStep)
}

func (f *metricsFacts) rows(t *terminal.Table) {
	t.Row("keys", "%s", orNone(f.Keys))
	if f.CutOff {
		t.Row("last line", "cut off by a crash; the run repairs it when it goes on")
	}
}

func inspectMetrics(path string) (facts, error) {
	m, err := rundir.ReadMetrics(path)
	if err != nil {
		return nil, err
	}
	return &metricsFacts{header{"metrics", path}, m}, nil
}

// logFacts is run.log.
type logFacts struct {
	header
	Lines    int    `json:"lines"`
	From     string `json:"from"` // time of the first line
	To       string `json:"to"`
	Warnings int    `json:"warnings"`
	Errors   int    `json:"errors"`
	LastLine string `json:"last_line"`
}

func (f *logFacts) title() string {
	return fmt.Sprintf("a run's log of %s", terminal.Count(f.Lines, "line"))
}

func (f *logFacts) rows(t *terminal.Table) {
	if f.Lines == 0 {
		return
	}
	t.Row("from", "%s", f.From)
	t.Row("to", "%s", f.To)
	t.Row("warnings, errors", "%d, %d", f.Warnings, f.Errors)
	t.Row("last line", "%s", f.LastLine)
}

const maxLogLine = 1 << 20

func inspectLog(path string) (facts, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &logFacts{header: header{Kind: "log", Path: path}}
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, maxLogLine)
	for lines.Scan() {
		f.Lines++
		line, ok := logs.Parse(lines.Text())
		if !ok {
			return nil, fmt.Errorf("%s:%d: the line is not one of a run's log", path, f.Lines)
		}
		if f.Lines == 1 {
			f.From = line.Time
		}
		f.To, f.LastLine = line.Time, lines.Text()
		switch line.Level {
		case "WARN":
			f.Warnings++
		case "ERROR":
			f.Errors++
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s:%d: %w", path, f.Lines+1, err)
	}
	return f, nil
}

// statementTextFacts is PRIVACY.md.
type statementTextFacts struct {
	header
	Text string `json:"text"`
}

const statementTitle = "# Privacy statement\n"

func (f *statementTextFacts) title() string          { return "a privacy statement for people" }
func (f *statementTextFacts) rows(t *terminal.Table) { t.WriteString(f.Text) }

func inspectStatementText(path string) (facts, error) {
	content, err := disk.ReadAtMost(path, maxJSON)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(content, []byte(statementTitle)) {
		return nil, fmt.Errorf("%s is not a privacy statement of dploda: it does not begin as one", path)
	}
	return &statementTextFacts{header{"privacy-text", path}, string(content)}, nil
}
