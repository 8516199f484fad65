package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/system/watch"
)

// TestPagesOfAClusterAndItsJobs: what runs, what became of the others and what is missing; of a job
// that is complete its report.
func TestPagesOfAClusterAndItsJobs(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	const text = "name: %s\ndata: {kind: drawn-private, public: true, train_images: 60, nominal_size: 60000}\nbase: builtin:demo\nprivacy: {epsilon: 8, delta: 1e-5}\n"
	propose := func(entries ...jobs.Entry) {
		t.Helper()
		for _, e := range entries {
			if _, err := n.store.ProposeJob(e); err != nil {
				t.Fatal(err)
			}
		}
	}
	write := func(id jobs.ID, name, content string) {
		t.Helper()
		path := filepath.Join(n.dir.run(id), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	n.self = jobs.Announce{Replica: string(n.store.Node().ID()), Port: "127.0.0.1:1", Bus: "127.0.0.1:2", Routes: "127.0.0.1:3"}
	propose(n.self)
	var ids []jobs.ID
	for i, name := range []string{"good", "bad", "now", "later"} {
		id := jobs.ID{byte(0xa0 + i), 1}
		ids = append(ids, id)
		propose(jobs.Submit{Job: id, Name: name, Kind: jobs.Run, Config: fmt.Sprintf(text, name), Public: true, By: "op", Time: time.Now().Unix()})
	}
	propose(jobs.Begin{Job: ids[0], Run: ids[0]}, jobs.Finish{Job: ids[0], Outcome: jobs.Complete, Text: "60 synthetic images"})
	propose(jobs.Begin{Job: ids[1], Run: ids[1]}, jobs.Finish{Job: ids[1], Outcome: jobs.Failed, Text: "the folder <b>scans</b> is not there"})
	propose(jobs.Begin{Job: ids[2], Run: ids[2]})
	write(ids[0], "share/report.html", "the report")
	write(ids[1], "run.log", "time=2026-12-23T08:50:09.556Z level=ERROR msg=failed error=gone\n")
	write(ids[2], "metrics.jsonl", `{"step":1,"epsilon_spent":2.5,"workers":3}`+"\n")
	spec, err := config.ParseRun("now", fmt.Appendf(nil, text, "now"), nil)
	if err != nil {
		t.Fatal(err)
	}
	n.launcher.observe(jobs.Job{Submit: jobs.Submit{Job: ids[2]}}, page.TrackRun(spec, n.dir.run(ids[2]), false)).
		Progress(watch.Progress{Stage: "finetune", Done: 1, Total: 40, Unit: "steps"})

	pages := page.NewSteady(n.pages.render)
	for path, wants := range map[string][]string{
		"":               {"now", "state running", "ε 2.50 <small>of 8", "1 <small>of 40 steps", "good", "60 synthetic images", "bad", "later", "number 1", "no worker is ready", "<b>c1</b> leader", `href="jobs/a0010000"`},
		"jobs/a0010000":  {"the report"},
		"jobs/a1010000":  {"state failed", "the folder &lt;b&gt;scans&lt;/b&gt; is not there", "gone", `href="../"`},
		"jobs/a3010000":  {"state queued"},
		"jobs/abcdef":    nil,
		"jobs/../../etc": nil,
		"private":        nil,
	} {
		content, err := pages.Get(path)
		if wants == nil {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v, %.100s", path, err, content)
			}
			continue
		}
		for _, want := range wants {
			if err != nil || !strings.Contains(string(content), want) {
				t.Errorf("the page %q lacks %q (%v)", path, want, err)
			}
		}
	}
}
