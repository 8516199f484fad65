package jobs

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// life is a machine and every entry that it took.
type life struct {
	t   *testing.T
	m   Machine
	all [][]byte
}

func (l *life) apply(e Entry) {
	l.t.Helper()
	raw, err := encode(named16(fmt.Sprint("entry ", len(l.all))), e)
	if err == nil {
		err = l.m.Apply(raw).Err
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.all = append(l.all, raw)
}

func (l *life) submit(name string) ID {
	job := named16(name)
	l.apply(Submit{Job: job, Name: name, Kind: Run, Config: "c", By: "op", Time: 1})
	return job
}

// run takes a waiting job, the first of the queue, to its end.
func (l *life) run(job ID, outcome Outcome) {
	run := named16("run of " + job.String())
	l.apply(Begin{Job: job, Run: run})
	l.apply(Agree{Path: run.String() + ".key", Hash: named32("k")})
	l.apply(Agree{Path: "jobs/" + job.String() + "/run.json", Hash: named32("i")})
	if outcome == Stopped {
		l.apply(StopJob{job})
	}
	l.apply(Finish{job, outcome, "over"})
}

// Jobs that ended are forgotten when KeepEnded of their kind ended after them,
// with what was agreed for them and nothing else: not what is for all, no job that
// waits or runs, none that was started again since. A machine that starts from a
// snapshot in the middle comes to the same bytes.
func TestOldJobsAreForgotten(t *testing.T) {
	l := &life{t: t}
	l.apply(Agree{Path: "site.key", Hash: named32("s")})
	again, gone := l.submit("again"), l.submit("gone")
	l.run(again, Stopped)
	l.run(gone, Stopped)
	var middle []byte
	at := 0
	for i := range KeepEnded + 1 {
		l.run(l.submit(fmt.Sprint("complete", i)), Complete)
		if i == KeepEnded/2 {
			l.apply(StartJob{again}) // and is stopped again
			l.run(again, Stopped)
			middle, at = l.m.Snapshot(), len(l.all)
		}
		if i < KeepEnded-1 {
			l.run(l.submit(fmt.Sprint("failed", i)), Failed)
		}
	}
	v := l.m.View()
	for name, known := range map[string]bool{
		"gone": false, "again": true, "complete0": false, "complete1": true, fmt.Sprint("complete", KeepEnded): true,
		"failed0": true, fmt.Sprint("failed", KeepEnded-2): true,
	} {
		job := named16(name)
		_, found := v.Job(job)
		_, key := v.AgreedOn(named16("run of "+job.String()).String() + ".key")
		_, identity := v.AgreedOn("jobs/" + job.String() + "/run.json")
		if found != known || key != known || identity != known || !v.Over(job) {
			t.Errorf("%s: known %v, its key %v, its identity %v, over %v", name, found, key, identity, v.Over(job))
		}
	}
	if _, ok := v.AgreedOn("site.key"); !ok || len(v.Jobs) != 2*KeepEnded || len(v.Agreed) != 4*KeepEnded+1 {
		t.Errorf("%d jobs and %d agreements are kept, that on what is for all: %v", len(v.Jobs), len(v.Agreed), ok)
	}
	if _, err := v.Find(gone.String()); err == nil || !strings.Contains(err.Error(), "until they are forgotten") {
		t.Error(err)
	}
	raw, err := Encode(StartJob{gone})
	if err != nil {
		t.Fatal(err)
	}
	if a := l.m.Apply(raw); a.Err == nil {
		t.Error("a forgotten job is started")
	}
	late := &Machine{}
	if err := late.Restore(middle); err != nil {
		t.Fatal(err)
	}
	for _, raw := range l.all[at:] {
		if a := late.Apply(raw); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	if !bytes.Equal(late.Snapshot(), l.m.Snapshot()) {
		t.Error("a replica that began with a snapshot comes to another state")
	}

	// Others that wait are stopped while one runs: it is the last that ends.
	running := l.submit("running")
	l.apply(Begin{Job: running, Run: named16("a run")})
	for i := range KeepEnded + 1 {
		l.apply(StopJob{l.submit(fmt.Sprint("withdrawn", i))})
	}
	if v := l.m.View(); v.Over(running) || len(v.Jobs) != 2*KeepEnded+1 {
		t.Errorf("%d jobs are kept; the running one is forgotten: %v", len(v.Jobs), v.Over(running))
	}
	l.apply(Finish{running, Failed, "over"})
	v = l.m.View()
	if _, ok := v.Job(running); !ok || len(v.Jobs) != 2*KeepEnded {
		t.Errorf("what has just ended is known: %v, among %d", ok, len(v.Jobs))
	}
	if err := v.check(); err != nil {
		t.Error(err)
	}
	waiting := l.submit("waiting")
	if l.m.View().Over(waiting) || !l.m.View().Over(named16("nobody's")) {
		t.Error("a job that waits is over, or one that nobody knows is not")
	}
}

// A full list forgets its oldest token that was used or has expired, and none that may still be
// used.
func TestTokensThatEndedMakeRoom(t *testing.T) {
	t.Parallel()
	l := &life{t: t}
	add := func(name string, now, expires int64) AddToken {
		return AddToken{Token: named32(name), By: "op", Time: now, Expires: expires}
	}
	for i := range maxTokens {
		expires := int64(2000)
		if i == 2 {
			expires = 1001
		}
		l.apply(add(fmt.Sprint(i), 1000, expires))
	}
	l.apply(UseToken{Token: named32("1"), Worker: "w1", Key: named32("k"), Time: 1000})
	for i, forgotten := range []string{"1", "2"} {
		l.apply(add(fmt.Sprint("new", i), 1500, 2000))
		if v := l.m.View(); v.KnowsToken(named32(forgotten)) || !v.KnowsToken(named32("0")) || len(v.Tokens) != maxTokens {
			t.Errorf("token %s is not forgotten, or another one is: %d are known", forgotten, len(v.Tokens))
		}
	}
	raw, err := Encode(add("one more", 1500, 2000))
	if err != nil {
		t.Fatal(err)
	}
	if a := l.m.Apply(raw); a.Err == nil || !strings.Contains(a.Err.Error(), "1000 tokens wait for their workers") {
		t.Errorf("a token more than the list holds: %v", a.Err)
	}
}
