package workqueue

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

const tooLong = 120

func say(actions []Action) string {
	var out []string
	for _, a := range actions {
		switch a := a.(type) {
		case Send:
			text := fmt.Sprintf("%d to %s", a.Piece, a.Worker)
			if a.Slow != "" {
				text += " beside " + a.Slow
			}
			out = append(out, text)
		case Withdraw:
			out = append(out, fmt.Sprintf("%d back from %s", a.Piece, a.Worker))
		case Settle:
			text := fmt.Sprintf("%d is over", a.Piece)
			if a.Late != "" {
				text += " without " + a.Late + "'s answer"
			}
			out = append(out, text)
		}
	}
	return strings.Join(out, ", ")
}

func TestTranscripts(t *testing.T) {
	type step struct {
		what string
		do   func(q *Queue) []Action
		want string
	}
	add := func(id uint64) func(*Queue) []Action { return func(q *Queue) []Action { return q.Add(id) } }
	ready := func(w string) func(*Queue) []Action { return func(q *Queue) []Action { return q.Ready(w) } }
	gone := func(w string) func(*Queue) []Action { return func(q *Queue) []Action { return q.Gone(w) } }
	drop := func(id uint64) func(*Queue) []Action { return func(q *Queue) []Action { return q.Drop(id) } }
	done := func(w string, id uint64) func(*Queue) []Action {
		return func(q *Queue) []Action { return q.Answer(w, id, false, true) }
	}
	fails := func(w string, id uint64) func(*Queue) []Action {
		return func(q *Queue) []Action { return q.Answer(w, id, true, true) }
	}
	round := func(q *Queue) []Action { return q.Round() }
	long := func(q *Queue) (out []Action) {
		for range tooLong {
			out = append(out, q.Round()...)
		}
		return out
	}
	for name, steps := range map[string][]step{
		"in order": {
			{"1 comes", add(1), ""}, {"2 comes", add(2), ""}, {"3 comes", add(3), ""},
			{"a", ready("a"), "1 to a"}, {"a again", ready("a"), ""}, {"b", ready("b"), "2 to b"},
			{"b is done", done("b", 2), "2 is over, 3 to b"}, {"a is done", done("a", 1), "1 is over"}, {"b is done", done("b", 3), "3 is over"},
		},
		"a loss goes to the front": {
			{"a", ready("a"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), ""}, {"3", add(3), ""},
			{"a dies", gone("a"), ""}, {"its late answer", done("a", 1), ""},
			{"b", ready("b"), "1 to b"}, {"a is back", ready("a"), "2 to a"}, {"the old answer", done("a", 1), ""},
			{"b is done", done("b", 1), "1 is over, 3 to b"}, {"twice", done("b", 1), ""},
		},
		"failures go to others": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"a fails", fails("a", 1), "1 to b"},
			{"b fails", fails("b", 1), "1 to a"}, {"a fails", fails("a", 1), "1 is over"},
		},
		"a failure waits for a busy one": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), "2 to b"}, {"a fails", fails("a", 1), ""},
			{"3", add(3), "3 to a"}, {"b is done", done("b", 2), "2 is over, 1 to b"},
		},
		"dropped": {
			{"a", ready("a"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), ""}, {"2 is dropped", drop(2), ""}, {"3", add(3), ""},
			{"1 is dropped", drop(1), "1 back from a"}, {"a answers all the same", done("a", 1), "3 to a"}, {"3 is dropped", drop(3), "3 back from a"}, {"a dies", gone("a"), ""},
		},
		"a worker that hangs": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"c", ready("c"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), "2 to b"},
			{"a round", round, ""}, {"b is done", done("b", 2), "2 is over"}, {"another", round, "1 to b beside a"}, {"and more", round, ""}, {"no third", round, ""},
			{"b dies", gone("b"), "1 to c beside a"}, {"c is done", done("c", 1), "1 is over, 1 back from a"}, {"3", add(3), "3 to c"},
			{"a answers after all", done("a", 1), ""}, {"and has nothing to do", round, ""}, {"but that", round, "3 to a beside c"},
		},
		"a worker that is slow is not given up for others' failures": {
			{"a", ready("a"), ""}, {"1", add(1), "1 to a"}, {"a round", round, ""}, {"another", round, ""},
			{"b", ready("b"), "1 to b beside a"}, {"b fails", fails("b", 1), ""}, {"c", ready("c"), "1 to c beside a"}, {"c fails", fails("c", 1), ""},
			{"d", ready("d"), "1 to d beside a"}, {"d fails", fails("d", 1), ""}, {"a is done", done("a", 1), "1 is over"},
		},
		"a worker that advances never fails": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"a fails", fails("a", 1), "1 to b"},
			{"a long time", func(q *Queue) (out []Action) {
				for range 3 * tooLong {
					q.Advanced("b")
					out = append(out, q.Round()...)
				}
				return out
			}, ""},
			{"then it hangs", long, "1 to a"},
		},
		"one hangs and the other has failed": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"a fails", fails("a", 1), "1 to b"},
			{"a long time", long, "1 to a"}, {"a is done", done("a", 1), "1 is over, 1 back from b"},
		},
		"one hangs and the other always fails": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"a fails", fails("a", 1), "1 to b"},
			{"a long time", long, "1 to a"}, {"a fails", fails("a", 1), "1 is over, 1 back from b"},
		},
		"one hangs at something else": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), "2 to b"}, {"1 is dropped", drop(1), "1 back from a"},
			{"b fails", fails("b", 2), ""}, {"a long time", long, "2 to b"}, {"b is done", done("b", 2), "2 is over"},
		},
		"all hang": {
			{"a", ready("a"), ""}, {"1", add(1), "1 to a"}, {"a long time", long, ""}, {"b", ready("b"), "1 to b"}, {"a long time", long, ""},
			{"a dies", gone("a"), ""}, {"a is back", ready("a"), "1 to a"}, {"a long time", long, "1 is over without a's answer, 1 back from a, 1 back from b"},
		},
		"one that was given up answers": {
			{"a", ready("a"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), ""}, {"a long time", long, ""}, {"a is done", done("a", 1), "1 is over, 2 to a"},
			{"a long time", long, ""}, {"b", ready("b"), "2 to b"}, {"a fails", fails("a", 2), ""}, {"b dies", gone("b"), "2 to a"}, {"a is done", done("a", 2), "2 is over"},
		},
		"what waits comes first": {
			{"a", ready("a"), ""}, {"b", ready("b"), ""}, {"1", add(1), "1 to a"}, {"2", add(2), "2 to b"}, {"3", add(3), ""},
			{"a round", round, ""}, {"another", round, ""}, {"b is done", done("b", 2), "2 is over, 3 to b"}, {"again", done("b", 3), "3 is over, 1 to b beside a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			q := New(3, tooLong)
			for i, s := range steps {
				if got := say(s.do(q)); got != s.want {
					t.Fatalf("%d, %s: %q, want %q", i, s.what, got, s.want)
				}
			}
		})
	}
}

// TestNothingIsLostOrDoneTwice drives the queue with any mix of losses, rejoins,
// failures, slow workers, late and doubled answers. A fourth failure of a piece is too
// rare here: the transcripts hold that.
func TestNothingIsLostOrDoneTwice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := New(3, tooLong)
		with := map[string]uint64{}     // what each worker has, as it knows
		open := map[uint64]bool{}       // pieces not settled
		failures := map[uint64]int{}    // of an open piece
		answered := map[uint64]string{} // by whom, for late answers
		next := uint64(0)
		rounds := map[string]int{}                   // that each has had it for
		having := func(id uint64) (names []string) { // those who may be expected to do it
			for w, has := range with {
				if has == id && rounds[w] < tooLong {
					names = append(names, w)
				}
			}
			return names
		}
		take := func(actions []Action) {
			for _, a := range actions {
				switch a := a.(type) {
				case Send:
					if _, has := with[a.Worker]; has {
						t.Fatalf("%s has two pieces", a.Worker)
					}
					if others := having(a.Piece); len(others) > 1 || len(others) == 1 && rounds[others[0]] < 2 {
						t.Fatalf("piece %d is with %v and %s", a.Piece, others, a.Worker)
					}
					if !open[a.Piece] {
						t.Fatalf("piece %d is over and is sent", a.Piece)
					}
					with[a.Worker], rounds[a.Worker] = a.Piece, 0
				case Settle:
					if !open[a.Piece] {
						t.Fatalf("piece %d is settled twice", a.Piece)
					}
					delete(open, a.Piece)
				}
			}
		}
		names := []string{"a", "b", "c"}
		name := rapid.SampledFrom(names)
		answer := func(w string, failed bool) {
			id, has := with[w]
			if !has {
				return
			}
			late := rounds[w] >= tooLong
			delete(with, w)
			answered[id] = w
			was := open[id]
			if failed && !late {
				failures[id]++
			}
			take(q.Answer(w, id, failed, true))
			if over := was && !open[id]; was && over != (!failed || !late && failures[id] >= 3 && having(id) == nil) {
				t.Fatalf("piece %d is over: %v, after %d failures, the last answer being one: %v", id, over, failures[id], failed)
			}
		}
		round := func() {
			for w := range with {
				if rounds[w]++; rounds[w] == tooLong {
					failures[with[w]]++
				}
			}
			take(q.Round())
		}
		t.Repeat(map[string]func(*rapid.T){
			"add":   func(*rapid.T) { next++; open[next] = true; take(q.Add(next)) },
			"round": func(*rapid.T) { round() },
			"long": func(*rapid.T) {
				for range tooLong {
					round()
				}
			},
			"ready": func(t *rapid.T) { take(q.Ready(name.Draw(t, "worker"))) },
			"lose": func(t *rapid.T) {
				w := name.Draw(t, "worker")
				delete(with, w)
				take(q.Gone(w))
			},
			"answer": func(t *rapid.T) { answer(name.Draw(t, "worker"), rapid.Bool().Draw(t, "failed")) },
			"late": func(t *rapid.T) {
				id := rapid.Uint64Range(0, next).Draw(t, "piece")
				if w := answered[id]; w != "" && with[w] != id {
					if got := q.Answer(w, id, false, true); got != nil {
						t.Fatalf("a late answer does %s", say(got))
					}
				}
			},
			"drop": func(t *rapid.T) {
				if len(open) > 0 {
					id := rapid.SampledFrom(slices.Sorted(maps.Keys(open))).Draw(t, "piece")
					delete(open, id)
					take(q.Drop(id))
				}
			},
		})
		// In the end whoever is there does all that is left.
		for _, w := range names {
			take(q.Ready(w))
		}
		for len(with) > 0 {
			for _, w := range names {
				answer(w, false)
			}
		}
		if len(open) > 0 {
			t.Fatalf("%d pieces were forgotten", len(open))
		}
	})
}
