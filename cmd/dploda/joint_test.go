package main

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/results"
)

// A hospital is one site of a joint run, with a folder of its own.
type hospital struct {
	t      *testing.T
	name   string
	folder string
}

func (h hospital) path(parts ...string) string {
	return filepath.Join(append([]string{h.folder}, parts...)...)
}

func (h hospital) with(args ...string) []string { return append(args, "--state", h.path("state")) }

func (h hospital) runs() []string {
	return h.with("run", h.path("run.yaml"), "--out", h.path("run"), "--page", "off")
}

func (h hospital) steps() int {
	b, _ := os.ReadFile(h.path("run", "metrics.jsonl"))
	return bytes.Count(b, []byte("\n"))
}

// says waits until a process has printed a match of the pattern, and returns its last group.
func (p *process) says(pattern string) string {
	p.t.Helper()
	var match []string
	search := regexp.MustCompile(pattern)
	if !p.until(func() bool {
		match = search.FindStringSubmatch(p.stdout.String() + p.stderr.String())
		return match != nil
	}) {
		p.t.Fatalf("%v ends without %q:\n%s%s", p.cmd.Args, pattern, &p.stdout, &p.stderr)
	}
	return match[len(match)-1]
}

// endsWith waits for the exit code, and a match of the pattern.
func (p *process) endsWith(code int, pattern string) string {
	p.t.Helper()
	if got := p.wait(); got != code {
		p.t.Fatalf("%v ends with %d:\n%s%s", p.cmd.Args, got, &p.stdout, &p.stderr)
	}
	return p.says(pattern)
}

// twoClasses writes a site's images, and returns its flags. The site south spells its classes otherwise.
func twoClasses(h hospital) []string {
	writeTintedClasses(h.t, h.path("cells"), 150)
	flags := []string{"--base", "testdata/base", "--channels", "grey"}
	switch h.name {
	case "north":
		return append(flags, shortRun...)
	case "south":
		for old, own := range map[string]string{"basophil": "Basophil", "platelet": "a_thrombocyte"} {
			if err := os.Rename(h.path("cells", old), h.path("cells", own)); err != nil {
				h.t.Fatal(err)
			}
		}
		flags = append(flags, "--map", "a_thrombocyte=platelet")
	}
	return flags
}

// tinyClasses is twoClasses on a base of the least size, where the guide costs least.
func tinyClasses(h hospital) []string {
	flags := append(twoClasses(h), "--base", randomBase(h.t, 1, 8, 8))
	if h.name == "north" {
		flags = append(flags, "--size", "8")
	}
	return flags
}

var shortRun = []string{
	"--set=finetune.steps=4", "--set=finetune.batch=32", "--set=sample.images=16", "--set=sample.steps=2", "--set=evaluate.epochs=1",
	"--set=mixture.components=1", "--set=guide.steps=5",
}

// proposeJointRun returns the sites, of which the first hosts, and their agreement's code. prepare fills a site's folder cells.
func proposeJointRun(t *testing.T, prepare func(hospital) (flags []string), names ...string) (all []hospital, code string) {
	t.Helper()
	relay := start(t, "relay", "--listen", "127.0.0.1:0").says(`(ws://\S+)\n`)
	verb := []string{"sites", "host", "--relay", relay, "--sites", strconv.Itoa(len(names))}
	var proposing []*process
	for _, name := range names {
		h := hospital{t, name, t.TempDir()}
		args := slices.Concat(verb, []string{h.path("cells"), "--site", name, "--nominal-size", "300", "--skip-checks", "noise", "--out", h.path("run.yaml")}, prepare(h))
		if !slices.Contains(args, "--cluster") {
			args = h.with(args...)
		}
		all, proposing = append(all, h), append(proposing, start(t, args...))
		verb = []string{"sites", "join", "--invitation", proposing[0].says(`--invitation (\S+)\n`)}
	}
	slices.Reverse(proposing) // the host would wait for a guest that has failed
	for _, p := range proposing {
		own := p.endsWith(0, `code +(\S+) \(not approved yet\)`)
		if code != "" && own != code {
			t.Fatalf("the sites have the codes %s and %s", code, own)
		}
		code = own
	}
	return all, code
}

func TestTwoMachinesAndAClusterTrainOneModel(t *testing.T) {
	t.Parallel()
	cluster := newSite(t, 1, 2, false)
	cluster.ready(1, 2)
	operator := []string{"--cluster", cluster.address, "--identity", filepath.Join(cluster.folder, "op")}
	operate := func(args ...string) *process { return start(t, append(args, operator...)...) }
	all, code := proposeJointRun(t, func(h hospital) []string {
		if h.name == "east" {
			return append(tinyClasses(h), operator...)
		}
		return tinyClasses(h)
	}, "north", "south", "east")
	north, south, east := all[0], all[1], all[2]

	start(t, north.runs()...).endsWith(1, "has not approved the joint run")
	start(t, north.with("sites", "approve", north.path("run.yaml"), "AAAA"+code[4:])...).endsWith(1, "Nothing is approved")
	for _, h := range all[:2] {
		start(t, h.with("sites", "approve", h.path("run.yaml"), strings.ToLower(code))...).endsWith(0, "now registered")
	}
	plan := start(t, south.with("plan", south.path("run.yaml"))...)
	for _, want := range []string{"relay together with any one other site", `Joining gives 2\.4 times`, "this run would be admitted"} {
		plan.endsWith(0, want)
	}
	changed := bytes.Replace(read(t, north.path("run.yaml")), []byte("trusted: 2"), []byte("trusted: 3"), 1)
	if err := os.WriteFile(north.path("changed.yaml"), changed, 0o600); err != nil {
		t.Fatal(err)
	}
	start(t, north.with("run", north.path("changed.yaml"), "--out", north.path("changed"))...).endsWith(1, "has approved the agreement "+code)

	first, second := start(t, north.runs()...), start(t, south.runs()...)
	first.says("waiting for .*east")

	keys, _ := filepath.Glob(filepath.Join(cluster.state("c1"), strings.Repeat("?", 32)+".key"))
	secret := read(t, keys[0])
	operate("sites", "approve", east.path("run.yaml"), code).endsWith(0, "dploda sites allow")
	submit := []string{"submit", east.path("run.yaml"), "--wait", "--out", east.path("run")}
	operate(submit...).endsWith(1, "is not allowed to take part")
	operate("sites", "allow", east.path("run.yaml"), code).endsWith(1, "takes the certificate of a coordinator")
	allow := []string{"sites", "allow", "--cluster", cluster.address, "--identity", filepath.Join(cluster.folder, "c1")}
	start(t, append(allow, east.path("run.yaml"), "AAAA"+code[4:])...).endsWith(1, "Nothing is allowed")
	start(t, append(allow, north.path("run.yaml"), code)...).endsWith(0, "may take part")
	operate(submit...).endsWith(1, "are not those that were allowed") // as another site
	start(t, append(allow, east.path("run.yaml"), code)...).endsWith(0, "may take part")
	job := operate(submit...)

	if !job.until(func() bool { return south.steps() >= 3 }) {
		t.Fatal(&job.stderr)
	}
	second.strike(syscall.SIGKILL)
	first.says("waiting for .*south")
	operate("stop", strings.TrimSuffix(filepath.Base(keys[0]), ".key")).endsWith(0, "")
	job.endsWith(1, "stopped")
	job = operate(submit...)
	for _, p := range []*process{start(t, south.runs()...), first, job} {
		p.endsWith(0, "privacy spent")
	}
	first.says("from noisy counts at 3 sites")
	operate("ledger", "export", "--out", east.path("run", "share", "ledger.export")).endsWith(0, "")
	operate("ledger", "verify").endsWith(0, "north, .*of which this is east; h = 2 .*noise alone, the granted ε is")
	for _, h := range all {
		for _, file := range []string{"adapter.safetensors", "mixture.safetensors", "guide.safetensors"} {
			if !bytes.Equal(read(t, h.path("run", "share", file)), read(t, north.path("run", "share", file))) {
				t.Errorf("%s has another %s than north", h.name, file)
			}
		}
		start(t, "ledger", "verify", h.path("run", "share", "privacy.json")).endsWith(0, "(?s)ok +SHA256SUMS .*as the ledger has it.*verified")
		if text := string(read(t, h.path("run", "share", "PRIVACY.md"))); !strings.Contains(text, "statement of site "+h.name) || !strings.Contains(text, code) {
			t.Errorf("the statement of %s does not name it and the code:\n%s", h.name, text)
		}
	}
	start(t, north.with("run", north.path("run.yaml"), "--out", north.path("again"))...).endsWith(0, "privacy spent")
	cluster.end()
	err := filepath.WalkDir(cluster.folder, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if b := read(t, path); bytes.Contains(b, secret) || bytes.Contains(b, hex.AppendEncode(nil, secret)) {
				t.Errorf("%s holds the site's key after the run", path)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Alone, neither site would get a score. Their classifiers differ, as on unlike devices.
func TestSitesHaveOneScore(t *testing.T) {
	t.Parallel()
	all, code := proposeJointRun(t, lodaAlone, "north", "south", "east")
	own := all[1].config()
	own.Evaluate.LearningRate *= 2
	all[1].write(own.Resolved(), "run.yaml")
	var running []*process
	for _, h := range all {
		start(t, h.with("sites", "approve", h.path("run.yaml"), code)...).endsWith(0, "one over all sites.*holds out 5 %")
		running = append(running, start(t, h.runs()...))
	}
	var scores []*section.Score
	for i, h := range all {
		running[i].endsWith(0, "from noisy counts at 3 sites")
		start(t, "ledger", "verify", h.path("run", "share", "privacy.json")).endsWith(0, "in parallel with the others; each site draws")
		var report results.Report
		if err := json.Unmarshal(read(t, h.path("run", "share", "report.json")), &report); err != nil {
			t.Fatal(err)
		}
		scores = append(scores, report.Score)
	}
	classifier := func(h hospital) []byte { return read(t, h.path("run", "share", section.ClassifierFile)) }
	if bytes.Equal(classifier(all[0]), classifier(all[1])) {
		t.Error("the test needs unlike classifiers")
	}
	if !reflect.DeepEqual(scores[0], scores[1]) || !reflect.DeepEqual(scores[0], scores[2]) {
		t.Errorf("the scores differ: %+v, %+v, %+v", scores[0], scores[1], scores[2])
	}
}
