package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// adviceConfig is a private run of a few steps.
const adviceConfig = `name: n
data: {kind: folder, folder: pictures, class_names: [basophil, platelet], nominal_size: 400, transform: {resize: [28, 28]}, skip_checks: [noise]}
privacy: {domain: pictures, epsilon: 4}
direct: {image: [3, 28, 28]}
finetune: {batch: 16, steps: 4}
score: {held_out: 0.3, epsilon: 1}
workers: {count: 1, threads: 1}
`

// TestAdviceWorksOnMachines types what a cluster advises that was started as in the manual.
func TestAdviceWorksOnMachines(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	work, first := t.TempDir(), ownLoopback(7800)
	writeTintedClasses(t, filepath.Join(work, "pictures"), 200)
	if err := os.WriteFile(filepath.Join(work, "run.yaml"), []byte(adviceConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	on := func(machine, line string) *process {
		return startProgram(t, "env", "-C", work, "XDG_STATE_HOME="+filepath.Join(work, machine), "bash", "-c", "exec env "+line)
	}
	operate := func(line string) *process {
		return on("m1", "DPLODA_CLUSTER="+first+" DPLODA_IDENTITY=m1/dploda-cluster/operator "+line)
	}
	// advised is the command in a text that begins so.
	advised := func(text, begins string) string {
		t.Helper()
		m := regexp.MustCompile(`'(dploda ` + begins + `[^']*)'`).FindStringSubmatch(text)
		if m == nil || strings.Contains(text, "--state") {
			t.Fatalf("want 'dploda %s', and no --state, in:\n%s", begins, text)
		}
		return m[1]
	}
	s := &site{t: t, whole: t, names: []string{"m1", "m2", "m3", "m4"}, running: map[string]*process{}}
	t.Cleanup(s.tell)
	status := func(what, pattern string) (text string) {
		t.Helper()
		s.waitSlowly(what, func() bool {
			p := operate("dploda status")
			p.wait()
			text = p.stdout.String()
			return regexp.MustCompile(pattern).MatchString(text)
		})
		return text
	}
	join := func(invitation, role, name string, port int, flags string) {
		line := regexp.MustCompile(`DPLODA_TOKEN=dploda-` + role + `.*`).FindString(invitation)
		s.running[name] = on(name, line+" --name "+name+" --address "+ownLoopback(port)+" "+flags)
	}
	s.running["m1"] = on("m1", "dploda cluster start "+first+" --name m1 --no-worker")
	invitation := on("m1", advised(status("it has no worker", "no worker is ready"), "cluster invite")).expect(0)

	register := advised(operate("dploda submit run.yaml").expect(1, "Nothing was queued"), "domain register")
	if planned := operate("dploda plan run.yaml --measure=false --epsilon 4").expect(0); advised(planned, "domain register") != register {
		t.Errorf("plan advises another registration:\n%s", planned)
	}
	operate(register).expect(0)
	operate("dploda plan run.yaml --measure=false --epsilon 4").expect(0, "by the cluster's ledger, this run would be admitted")
	if next := operate("dploda init pictures --nominal-size 400 --epsilon 4 --out other.yaml").expect(0, "dploda submit other.yaml", "by the cluster's ledger"); strings.Contains(next, "domain register") {
		t.Errorf("init registers the domain again:\n%s", next)
	}
	job := operate("dploda submit run.yaml --wait --out first")
	if !job.until(func() bool { return strings.Contains(job.stderr.String(), "! no worker is ready") }) {
		t.Fatal(job.stderr.String())
	}
	revise := advised(operate("dploda submit run.yaml --again").expect(1, "after 1 job ahead", "Nothing was queued"), "domain revise")
	operate(revise).expect(0)
	join(invitation, "coordinator", "m2", 7810, "--threads 1")
	join(invitation, "coordinator", "m3", 7820, "--no-worker")
	join(invitation, "worker", "m4", 7830, "--threads 1")
	job.expect(0, "does not survive the loss of one machine")
	status("all have joined", `(?s)follower.*follower.*m2-worker +ready.*m4 +ready`)
	operate("dploda submit run.yaml --again --name second --wait --out second").expect(0, "3 of the 3 coordinators are on one machine")
	status("both jobs show their score", `(?s)noisy count.*noisy count|(?s)too few held-out.*too few held-out`)

	operate("dploda ledger export --out ledger.export").expect(0)
	shown := operate("dploda ledger verify second/share/privacy.json --ledger ledger.export").expect(0, "verified") + operate("dploda domain show").expect(0, "by all runs together")
	if strings.Contains(shown, "NaN") || strings.Contains(shown, "versions") {
		t.Errorf("after a second run:\n%s", shown)
	}

	operate("dploda workers evict m2-worker").expect(0)
	operate(advised(status("it is kept out", "is kept out"), "workers readmit")).expect(0)
	s.kill("m3", "m4")
	remove := advised(status("both are missed", `(?s)replica m3 does not answer.*m4 +lost`), "replicas remove")
	on("m3", "dploda replicas readdress").expect(0, ownLoopback(7810))
	on("m3", "dploda checkpoint list --dir m3/dploda-cluster").expect(0)
	s.kill("m2")
	operate(advised(status("nobody leads", `(?s)NOBODY LEADS.*m4 +lost`), "replicas readdress")).expect(0, "--dir")
	s.kill("m1")
	s.running["m1"] = on("m1", "dploda cluster start "+first+" --no-worker")
	s.running["m2"] = on("m2", "dploda cluster join "+first+" --address "+ownLoopback(7810)+" --threads 1")
	status("the worker is still lost after a restart of all", `(?s)m[12] leads.*m4 +lost`)
	operate(remove).expect(0)
	var after api.Status
	if err := json.Unmarshal([]byte(operate("dploda status --json").expect(0)), &after); err != nil || len(after.Replicas) != 2 {
		t.Errorf("%v: %+v", err, after.Replicas)
	}
}
