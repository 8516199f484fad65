package coordinator

import (
	"bytes"
	"io"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// sink is a snapshot in memory.
type sink struct{ bytes.Buffer }

func (*sink) ID() string    { return "test" }
func (*sink) Cancel() error { return nil }
func (*sink) Close() error  { return nil }

// everything is a machine in which each kind of state is there: what is empty
// could be forgotten unseen.
func everything(t *testing.T) *fsm {
	t.Helper()
	f := newFSM()
	apply := func(raw []byte, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		switch a := f.Apply(&raft.Log{Data: raw}).(type) {
		case jobs.Answer:
			err = a.Err
		case ledger.Answer:
			err = a.Err
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	x := newTrial(t, seed(9), 2, 3)
	x.mustRun()
	for _, raw := range x.events() {
		apply(raw, nil)
	}
	now := time.Now().Unix()
	first, second, third := jobs.ID{1}, jobs.ID{2}, jobs.ID{3}
	seed := uint64(7)
	for _, e := range []jobs.Entry{
		jobs.Submit{Job: first, Name: "over", Kind: jobs.Run, Config: "a", ConfigHash: jobs.Hash{1}, Data: "/d", TestSeed: &seed, By: "op", Time: now},
		jobs.Submit{Job: second, Name: "runs", Kind: jobs.Run, Config: "b", ConfigHash: jobs.Hash{2}, By: "op", Time: now},
		jobs.Submit{Job: third, Name: "waits", Kind: jobs.Pretrain, Public: true, Config: "c", By: "op", Time: now},
		jobs.Begin{Job: first, Run: jobs.ID{11}},
		jobs.StageDone{Job: first, Stage: "finetune", Files: []jobs.File{{Path: "share/adapter", Hash: jobs.Hash{3}, Size: 4}}},
		jobs.NameCheckpoint{Job: first, Checkpoint: jobs.Checkpoint{Phase: "finetune", Commits: 2, Charges: 3, Hash: jobs.Hash{4}, Size: 5}},
		jobs.Finish{Job: first, Outcome: jobs.Complete, Text: "done"},
		jobs.Begin{Job: second, Run: jobs.ID{12}},
		jobs.AddToken{Token: jobs.Hash{5}, Worker: "w1", By: "op", Time: now, Expires: now + 9, SamplingOnly: true},
		jobs.UseToken{Token: jobs.Hash{5}, Worker: "w1", Key: jobs.Hash{6}, Time: now},
		jobs.Meet{Worker: "w3"},
		jobs.Evict{Worker: "w2", Reason: "it lied"},
		jobs.Agree{Path: jobs.SecretPath(jobs.ID{9}), Hash: jobs.Hash{7}},
		jobs.Announce{Replica: "c1-00000000", Port: "h:1", Bus: "h:2", Routes: "h:3"},
		jobs.Destroyed{Run: jobs.ID{9}, Replica: "c1-00000000"},
		jobs.Forget{Replica: "c2-00000000", ForGood: true},
		jobs.Allow{Run: jobs.ID{9}, Relay: "ws://relay:7500", Roster: jobs.Hash{8}, By: "c1", Time: now},
		jobs.Require(2, "v1.2.3"),
	} {
		apply(jobs.Encode(e))
	}
	return f
}

// fields notes for each field below v whether a value is there that is not zero.
func fields(v reflect.Value, path string, filled map[string]bool) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			field := path + "." + v.Type().Field(i).Name
			filled[field] = filled[field] || !empty(v.Field(i))
			fields(v.Field(i), field, filled)
		}
	case reflect.Slice:
		for i := range v.Len() {
			fields(v.Index(i), path, filled)
		}
	}
}

func empty(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// A replica that starts from a snapshot, its own or the leader's, has all that
// one that applied every entry has: jobs, their files and checkpoints, tokens,
// workers' keys, evictions, agreements, addresses, what was applied, and the
// ledger. All fields are compared and none may be empty, so that one that is
// added later is not forgotten here.
func TestSnapshotKeepsBothMachines(t *testing.T) {
	f := everything(t)
	filled := map[string]bool{}
	fields(reflect.ValueOf(f.jobsView()), "View", filled)
	for path, something := range filled {
		if !something {
			t.Errorf("this test puts nothing into %s", path)
		}
	}
	s, err := f.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	var out sink
	if err := s.Persist(&out); err != nil {
		t.Fatal(err)
	}
	restored := newFSM()
	if err := restored.Restore(io.NopCloser(&out.Buffer)); err != nil {
		t.Fatal(err)
	}
	all := cmp.Exporter(func(reflect.Type) bool { return true })
	if diff := cmp.Diff(f, restored, all, cmpopts.IgnoreFields(fsm{}, "mu", "changed")); diff != "" {
		t.Error(diff)
	}
}
