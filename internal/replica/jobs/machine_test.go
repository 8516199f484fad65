package jobs

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// draw proposes a mostly sensible entry: small name spaces make collisions,
// repeats and entries out of turn common.
func draw(t *rapid.T) Entry {
	small := func(name string, n int) int { return rapid.IntRange(0, n).Draw(t, name) }
	job := named16(fmt.Sprint("job", small("job", 4)))
	kind := Run
	if job == named16("job0") {
		kind = Pretrain
	}
	worker := fmt.Sprint("w", small("worker", 2))
	now := int64(1000 + small("time", 10))
	switch small("kind", 16) {
	case 0, 1:
		return Submit{Job: job, Name: "n", Kind: kind, Public: kind == Pretrain, Config: fmt.Sprint("c", small("config", 20)/20), By: "op", Time: now}
	case 2, 3, 4:
		b := Begin{Job: job, Run: named16("run of " + job.String())}
		if kind == Pretrain {
			b.Run = ID{}
		}
		if small("odd", 10) == 0 {
			b.Run = named16("run of " + named16("job1").String())
		}
		return b
	case 5:
		files := []File{}
		for _, p := range []string{"a", "b/c", "d"} {
			if small(p, 1) == 0 {
				files = append(files, File{p, named32(fmt.Sprint(small("content", 2))), 1})
			}
		}
		return StageDone{job, fmt.Sprint("s", small("stage", 2)), files}
	case 6, 7:
		n := uint64(small("commits", 8))
		return NameCheckpoint{job, Checkpoint{fmt.Sprint("p", small("phase", 1)), n, n + uint64(small("extra", 2)), named32(fmt.Sprint("c", small("state", 1))), 5}}
	case 8, 9:
		return Finish{job, rapid.SampledFrom([]Outcome{Complete, Failed, Stopped}).Draw(t, "outcome"), "it ended"}
	case 10:
		return StopJob{job}
	case 11:
		return StartJob{job}
	case 12:
		bound := ""
		if small("bound", 1) == 0 {
			bound = worker
		}
		return AddToken{named32(fmt.Sprint("t", small("token", 3))), bound, "op", now, now + 5, false}
	case 13:
		return UseToken{named32(fmt.Sprint("t", small("token", 3))), worker, named32(fmt.Sprint("k", small("key", 2))), now}
	}
	replica := fmt.Sprint("c", small("replica", 2))
	switch small("other", 6) {
	case 6:
		return Meet{worker}
	case 5:
		return Destroyed{named16(fmt.Sprint("run", small("run", 2))), replica}
	case 0:
		return Evict{worker, "it did"}
	case 1:
		return Readmit{worker}
	case 2:
		path := fmt.Sprint("f", small("file", 3))
		if small("secret", 1) == 0 {
			path = SecretPath(named16(fmt.Sprint("run", small("run", 2))))
		}
		return Agree{path, named32(fmt.Sprint(small("content", 2)))}
	case 3:
		return Announce{replica, "c:1", "c:2", fmt.Sprint("c:", small("port", 2))}
	}
	return Forget{replica, small("for good", 1) == 1}
}

// Whatever is proposed, in whatever order and however often: a refusal changes
// nothing, the same bytes again change nothing, every reachable state passes
// check (one job runs, the queue holds exactly those that wait, two checkpoints
// of a phase are named), a token's key never changes, and replays and snapshots
// lead to the same state.
func TestRandomProposals(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m, other := &Machine{}, &Machine{}
		var all [][]byte
		keys := map[Hash]Hash{}
		for i := range rapid.IntRange(1, 60).Draw(rt, "proposals") {
			raw, err := encode(named16(fmt.Sprint("entry", i)), draw(rt))
			if err != nil {
				rt.Fatal(err)
			}
			if len(all) > 0 && rapid.IntRange(0, 9).Draw(rt, "again") == 0 {
				raw = rapid.SampledFrom(all).Draw(rt, "repeated")
			}
			all = append(all, raw)
			view, before := m.View(), m.Snapshot()
			kept := fmt.Sprint(view)
			if a := m.Apply(raw); a.Err != nil && !bytes.Equal(before, m.Snapshot()) {
				rt.Fatalf("a refusal changed the state: %v", a.Err)
			} else if a.Err == nil {
				settled := m.Snapshot()
				if again := m.Apply(raw); again.Err != nil || !bytes.Equal(settled, m.Snapshot()) {
					rt.Fatalf("the same bytes again: %v", again.Err)
				}
			}
			if fmt.Sprint(view) != kept {
				rt.Fatal("a View changed")
			}
			if err := m.View().check(); err != nil {
				rt.Fatal(err)
			}
			for _, tok := range m.View().Tokens {
				if before, ok := keys[tok.Token]; tok.UsedBy != "" && ok && before != tok.Key {
					rt.Fatal("a token was used by two keys")
				} else if tok.UsedBy != "" {
					keys[tok.Token] = tok.Key
				}
			}
			if rapid.IntRange(0, 9).Draw(rt, "snapshot") == 0 {
				restored := &Machine{}
				if err := restored.Restore(m.Snapshot()); err != nil {
					rt.Fatal(err)
				}
				m = restored
			}
		}
		for _, raw := range all {
			other.Apply(raw)
		}
		if diff := cmp.Diff(m.View(), other.View()); diff != "" {
			rt.Fatal(diff)
		}
	})
}

// Of the replicas that were removed for good the last ones are known.
func TestRemovedReplicasAreBounded(t *testing.T) {
	m := &Machine{}
	id := func(i int) string { return fmt.Sprint("c1-", i) }
	for i := range maxRemoved + 3 {
		raw, err := Encode(Forget{id(i), true})
		if err == nil {
			err = m.Apply(raw).Err
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if out := m.View().Removed; len(out) != maxRemoved || out[0] != id(3) || out[maxRemoved-1] != id(maxRemoved+2) {
		t.Errorf("%d are known, from %s to %s", len(out), out[0], out[len(out)-1])
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	m := &Machine{}
	apply := func(e Entry) error {
		t.Helper()
		raw, err := Encode(e)
		if err != nil {
			return err
		}
		return m.Apply(raw).Err
	}
	submit := func(i int) error {
		return apply(Submit{Job: named16(fmt.Sprint(i)), Name: "n", Kind: Run, Config: "c", By: "op", Time: 1})
	}
	for i := range MaxWaiting {
		if err := submit(i); err != nil {
			t.Fatal(err)
		}
	}
	if err := submit(MaxWaiting); err == nil || !strings.Contains(err.Error(), "100 jobs wait already") {
		t.Error(err)
	}
	for i := range 3 * keepApplied { // a stop that is taken back, over and over
		job := named16("0")
		if i%2 == 0 {
			if err := apply(StopJob{job}); err != nil {
				t.Fatal(err)
			}
		} else if err := apply(StartJob{job}); err != nil {
			t.Fatal(err)
		}
	}
	if v := m.View(); len(v.Applied) != keepApplied || len(m.applied) != keepApplied || v.Entries != uint64(MaxWaiting+3*keepApplied) {
		t.Errorf("%d of %d entries are remembered", len(v.Applied), v.Entries)
	}
	config := Submit{Job: named16("large"), Name: "n", Kind: Run, Config: strings.Repeat("é\n", MaxConfig/3), By: "op", Time: 1}
	if _, err := Encode(config); err != nil {
		t.Error(err)
	}
	config.Config += "more"
	if _, err := Encode(config); err == nil {
		t.Error("a config above the limit is taken")
	}
	files := []File{}
	for i := range MaxFiles {
		files = append(files, File{fmt.Sprintf("share/images/%06d/%s.png", i, strings.Repeat("x", 70)), named32("x"), 1})
	}
	if _, err := Encode(StageDone{named16("0"), "sample", files}); err != nil {
		t.Error(err)
	}
	if _, err := Encode(StageDone{named16("0"), "sample", append(files, File{Path: "z"})}); err == nil {
		t.Error("more files than the limit are taken")
	}
}

func TestSnapshotsThatAreNone(t *testing.T) {
	m := &Machine{}
	raw, err := Encode(Submit{Job: named16("j"), Name: "n", Kind: Run, Config: "c", By: "op", Time: 1})
	if err != nil {
		t.Fatal(err)
	}
	if a := m.Apply(raw); a.Err != nil {
		t.Fatal(a.Err)
	}
	good := m.Snapshot()
	for name, bad := range map[string][]byte{
		"empty":         {},
		"cut":           good[:len(good)-1],
		"longer":        append(slices.Clone(good), ' '),
		"another magic": bytes.Replace(good, []byte("state 1"), []byte("state 2"), 1),
		"not queued":    bytes.Replace(good, []byte(`"state":"queued"`), []byte(`"state":"complete"`), 1),
		"unknown state": bytes.Replace(good, []byte(`"state":"queued"`), []byte(`"state":"lost"`), 1),
		"a null list":   bytes.Replace(good, []byte(`"tokens":[]`), []byte(`"tokens":null`), 1),
		"two running":   bytes.Replace(good, []byte(`"running":"00000000000000000000000000000000"`), []byte(`"running":"`+named16("j").String()+`"`), 1),
	} {
		if bytes.Equal(bad, good) {
			t.Fatalf("%s: the snapshot is unchanged", name)
		}
		if err := m.Restore(bad); err == nil {
			t.Errorf("%s: restored", name)
		}
	}
	if !bytes.Equal(m.Snapshot(), good) {
		t.Error("a refused snapshot changed the state")
	}
	if err := (&Machine{}).Restore(good); err != nil {
		t.Error(err)
	}
}

// TestFind holds how people name jobs.
func TestFind(t *testing.T) {
	job := func(n byte, name string, s State) Job {
		return Job{Submit: Submit{Job: ID{0xab, 0xcd, n}, Name: name}, State: s}
	}
	v := View{Jobs: []Job{job(1, "x", FailedEnd), job(2, "x", Running), job(3, "y", FailedEnd), job(4, "y", Completed), job(5, "abcd02", Completed), job(6, "z", StoppedAt)}}
	v.Jobs = append(v.Jobs, job(7, "w", Completed), job(8, "w", FailedEnd))
	for text, want := range map[string]string{
		"abcd01": "1", "ABCD03": "3", "x": "2", "y": "4", "z": "6",
		"abcd": "8 jobs fit abcd", "ab": "there is no job ab", "1234": "there is no job 1234",
		"w":      "2 jobs fit w: abcd0700 (w, complete), abcd0800 (w, failed); give the id of one",
		"abcd02": "2 jobs fit abcd02", // a name that looks like another one's id
	} {
		if j, err := v.Find(text); err != nil && !strings.Contains(err.Error(), want) || err == nil && want != fmt.Sprint(j.Job[2]) {
			t.Errorf("%s: %v %v, want %s", text, j.Job, err, want)
		}
	}
}

// FuzzDecode: no bytes make it fail in another way than with an error, and what
// it reads it writes again as it was.
func FuzzDecode(f *testing.F) {
	for _, e := range []Entry{
		Submit{Job: named16("j"), Name: "n", Kind: Run, Config: "a: <b>\n\u2028", By: "op", Time: 1},
		StageDone{named16("j"), "s", []File{{"a", Hash{}, 1}}}, NameCheckpoint{named16("j"), Checkpoint{Phase: "p"}},
		AddToken{Token: named32("t"), By: "op", Time: 1, Expires: 2}, Evict{"w", "r"},
	} {
		raw, err := Encode(e)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Add([]byte(entryMagic + `{"id":"00000000000000000000000000000000","kind":"stop","entry":{"JOB":"01000000000000000000000000000000"}}`))
	f.Add([]byte("dploda ledger 2\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		id, e, err := Decode(raw)
		if err == nil {
			if again, err := encode(id, e); err != nil || !bytes.Equal(raw, again) {
				t.Fatalf("%q is read as %v, which is written as %q: %v", raw, e, again, err)
			}
		}
		m := &Machine{}
		m.Apply(raw)
		if err := m.Restore(append([]byte(stateMagic), raw...)); err == nil {
			if err := m.View().check(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
