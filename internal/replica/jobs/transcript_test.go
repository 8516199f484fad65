package jobs

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/google/go-cmp/cmp"
)

func named16(s string) (id ID) {
	h := sha256.Sum256([]byte(s))
	copy(id[:], h[:])
	return id
}

func named32(s string) Hash { return sha256.Sum256([]byte(s)) }

// world gives the transcripts names for ids and hashes.
type world struct {
	t     *testing.T
	m     *Machine
	names map[string]string // of ids, as they are printed
	last  []byte
	count int
}

func TestTranscripts(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		w := &world{t: t, m: &Machine{}, names: map[string]string{}}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			for _, line := range strings.Split(strings.TrimSpace(d.Input), "\n") {
				if line != "" {
					fmt.Fprintln(&out, w.readable(w.do(strings.Fields(line))))
				}
			}
			return out.String()
		})
	})
}

func (w *world) id(name string) ID {
	id := named16(name)
	w.names[id.String()], w.names[id.Short()] = name, name
	return id
}

// readable puts names in the place of ids, long ones first.
func (w *world) readable(s string) string {
	for _, long := range []bool{true, false} {
		for id, name := range w.names {
			if (len(id) > shortID) == long {
				s = strings.ReplaceAll(s, id, name)
			}
		}
	}
	return s
}

func (w *world) do(f []string) string {
	arg := map[string]string{"job": "j", "run": "r", "kind": "run", "config": "steps: 1", "by": "op", "time": "1000", "stage": "sample",
		"phase": "finetune", "commits": "0", "charges": "0", "worker": "", "token": "t", "expires": "2000", "key": "k", "outcome": "complete",
		"text": "over", "name": "demo", "files": "", "replica": ""}
	for _, kv := range f[1:] {
		k, v, _ := strings.Cut(kv, "=")
		arg[k] = v
	}
	num := func(k string) (n int64) {
		if _, err := fmt.Sscan(arg[k], &n); err != nil {
			w.t.Fatalf("%v: %v", f, err)
		}
		return n
	}
	job := w.id(arg["job"])
	var e Entry
	switch f[0] {
	case "submit":
		e = Submit{Job: job, Name: arg["name"], Kind: Kind(arg["kind"]), Public: arg["public"] == "true", Config: arg["config"], ConfigHash: named32(arg["config"]), By: arg["by"], Time: num("time")}
	case "begin":
		b := Begin{Job: job}
		if arg["run"] != "" {
			b.Run = w.id(arg["run"])
		}
		e = b
	case "stage":
		s := StageDone{Job: job, Stage: arg["stage"], Files: []File{}}
		for _, p := range strings.Split(arg["files"], ",") {
			if path, content, ok := strings.Cut(p, ":"); ok {
				s.Files = append(s.Files, File{path, named32(content), int64(len(content))})
			}
		}
		e = s
	case "checkpoint":
		e = NameCheckpoint{job, Checkpoint{arg["phase"], uint64(num("commits")), uint64(num("charges")), named32(arg["state"]), 7}}
	case "finish":
		e = Finish{job, Outcome(arg["outcome"]), arg["text"]}
	case "stop":
		e = StopJob{job}
	case "start":
		e = StartJob{job}
	case "token":
		e = AddToken{named32(arg["token"]), arg["worker"], arg["by"], num("time"), num("expires"), false}
	case "join":
		e = UseToken{named32(arg["token"]), arg["worker"], named32(arg["key"]), num("time")}
	case "meet":
		e = Meet{arg["worker"]}
	case "evict":
		e = Evict{arg["worker"], arg["text"]}
	case "readmit":
		e = Readmit{arg["worker"]}
	case "agree":
		if arg["path"] == "" {
			arg["path"] = SecretPath(w.id(arg["run"]))
		}
		e = Agree{arg["path"], named32(arg["content"])}
	case "announce":
		e = Announce{arg["replica"], arg["port"], "c:2", "c:3"}
	case "forget":
		e = Forget{arg["replica"], arg["good"] == "true"}
	case "destroyed":
		e = Destroyed{w.id(arg["run"]), arg["replica"]}
	case "again":
		return w.apply(w.last)
	case "restart":
		return w.restart()
	case "view":
		return w.view()
	default:
		w.t.Fatalf("unknown command %v", f)
	}
	w.count++
	raw, err := encode(named16(fmt.Sprint("entry ", w.count)), e)
	if err != nil {
		return "invalid: " + err.Error()
	}
	w.last = raw
	return w.apply(raw)
}

func (w *world) apply(raw []byte) string {
	before := w.m.View()
	a := w.m.Apply(raw)
	after := w.m.View()
	if diff := cmp.Diff(before, after); a.Err != nil && diff != "" {
		w.t.Errorf("a refusal changed the state: %s", diff)
	}
	if a.Err != nil {
		return a.Err.Error()
	}
	if same := before.Entries == after.Entries; same {
		before.Applied, after.Applied = nil, nil
		if diff := cmp.Diff(before, after); diff != "" {
			w.t.Error(diff)
		}
		return "is so already"
	}
	out := "accepted"
	for _, now := range after.Jobs {
		then, _ := before.Job(now.Job)
		for _, c := range then.Checkpoints {
			if !slices.Contains(now.Checkpoints, c) {
				out += fmt.Sprintf("; the checkpoint of %s after %d commits is superseded", c.Phase, c.Commits)
			}
		}
	}
	return out
}

// restart begins from the snapshot, as recovery does.
func (w *world) restart() string {
	old := w.m
	w.m = &Machine{}
	if err := w.m.Restore(old.Snapshot()); err != nil {
		w.t.Fatal(err)
	}
	if diff := cmp.Diff(old.View(), w.m.View()); diff != "" {
		w.t.Error(diff)
	}
	return "restarted"
}

func (w *world) view() string {
	v := w.m.View()
	var out []string
	for _, j := range v.Jobs {
		line := fmt.Sprintf("%s: %s", j.Job, j.State)
		if j.Text != "" {
			line += ", " + j.Text
		}
		for _, s := range j.Stages {
			line += ", has done " + s
		}
		for _, f := range j.Files {
			line += fmt.Sprintf(", file %s of %d bytes", f.Path, f.Size)
		}
		for _, c := range j.Checkpoints {
			line += fmt.Sprintf(", checkpoint of %s after %d", c.Phase, c.Commits)
		}
		out = append(out, line)
	}
	for i, id := range v.Queue {
		out = append(out, fmt.Sprintf("queue %d: %s", i+1, id))
	}
	for _, t := range v.Tokens {
		out = append(out, fmt.Sprintf("a token for %q, used by %q", t.Worker, t.UsedBy))
	}
	for _, name := range slices.Sorted(maps.Keys(v.Evicted)) {
		out = append(out, fmt.Sprintf("worker %s is out: %s", name, v.Evicted[name]))
	}
	for _, a := range v.Agreed {
		out = append(out, "agreed on "+a.Path)
	}
	for _, d := range v.Destroyed {
		out = append(out, fmt.Sprintf("replica %s has the secret of %s no more", d.Replica, d.Run))
	}
	for _, r := range v.Replicas {
		out = append(out, fmt.Sprintf("replica %s at %s", r.Replica, r.Port))
	}
	for _, id := range v.Removed {
		out = append(out, fmt.Sprintf("replica %s is out", id))
	}
	return strings.Join(append(out, fmt.Sprintf("%d entries", v.Entries)), "\n")
}
