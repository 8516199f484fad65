package runner

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/worker"
)

// subject is a method's small instance, with mechanisms that add no noise to speak of.
type subject struct {
	*phase.Run
	method     phase.Method
	mode       mode
	name       string // of its package
	owners     []phase.Phase
	mechanisms []plan.Mechanism // of the phase and of those that it may build on
	own        int              // the first of the phase's own
}

const (
	specimenImages = 12
	specimenSteps  = 3
)

func (s *subject) testdata(file string) string {
	_, folder, _ := strings.Cut(reflect.TypeOf(s.Phases[len(s.Phases)-1]).Elem().PkgPath(), "/internal/")
	return filepath.Join("..", "..", folder, "testdata", file)
}

func packageOf(p phase.Phase) string { return path.Base(reflect.TypeOf(p).Elem().PkgPath()) }

// eachMethod runs a subtest for every registered method.
func eachMethod(t *testing.T, test func(*testing.T, *subject)) {
	for _, method := range method.All {
		s := newSubject(t, method)
		t.Run(s.name, func(t *testing.T) { test(t, s) })
	}
}

// specimens holds a func() (*phase.Run, error) for the name of each attack. Tests only read these runs.
var specimens sync.Map

func newSubject(t *testing.T, method phase.Method) *subject {
	build := sync.OnceValues(func() (*phase.Run, error) { return specimen.Run(method, specimenImages, specimenSteps) })
	if name := method.Attack.Name; name != "" {
		first, _ := specimens.LoadOrStore(name, build)
		build = first.(func() (*phase.Run, error))
	}
	r, err := build()
	must(t, err)
	s := specimenOf(t, r)
	s.method = method
	return s
}

func specimenOf(t *testing.T, r *phase.Run) *subject {
	last := r.Phases[len(r.Phases)-1]
	s := &subject{Run: r, name: packageOf(last)}
	for _, p := range r.Phases {
		s.own = len(s.mechanisms)
		for _, m := range p.About().Mechanisms {
			if p.About().HeldOut() != last.About().HeldOut() {
				continue
			}
			spec := plan.Spec{Phase: m.Phase, SampleRate: 1, Nominal: specimenImages, NoiseMultiplier: 1e-3, ClipNorm: m.ClipNorm, Dim: m.Dim, Steps: m.Steps}
			if _, ok := p.(phase.NetworkTrainer); ok {
				spec.ClipNorm, spec.Steps, spec.LossBound, spec.ClipShare = 1e-3, specimenSteps, 1, true
			}
			m, err := plan.New(spec)
			must(t, err)
			s.owners, s.mechanisms = append(s.owners, p), append(s.mechanisms, m)
		}
	}
	return s
}

func (s *subject) addHeadroom() {
	for i, m := range s.mechanisms {
		s.mechanisms[i] = m.WithHeadroom()
	}
}

// population is a data set, unit by unit.
type population [][]labelled

type labelled struct {
	pixels []uint8
	class  int
}

// populate draws units of one image each or, if grouped, of one to three images of several classes.
func (s *subject) populate(t *testing.T, grouped bool) (units population) {
	data := s.mode.images(t, s.Run)
	for i := 0; i < data.Len(); {
		var unit []labelled
		for n := 0; i < data.Len() && (n == 0 || grouped && n < 3-len(units)%3); i, n = i+1, n+1 {
			unit = append(unit, labelled{data.Image(i), i % 3})
		}
		units = append(units, unit)
	}
	return units
}

// taskList has a worker's task for each mechanism, which is made when it is first asked for.
type taskList []func() worker.Task

// tasks returns the tasks of a new worker that has these units.
func (s *subject) tasks(t *testing.T, units population, dev device.Device, threads int) (all taskList) {
	var pixels []uint8
	var labels []uint16
	var unitOf []uint32
	for u, unit := range units {
		for _, image := range unit {
			pixels, labels, unitOf = append(pixels, image.pixels...), append(labels, uint16(image.class%len(s.Classes))), append(unitOf, uint32(u))
		}
	}
	shape := s.Base.Traits.Image
	data, err := dataset.NewMemory(shape[0], shape[1], shape[2], drawn.ShapeNames(), pixels, labels)
	must(t, err)
	w := phase.Worker{Data: specimen.InStudies(s.Run, data), Units: dataset.Grouped(unitOf), Device: dev, Threads: threads, Attributes: specimen.Attributes(s.Run, data), Annotation: runplan.RandomAnnotations(s.Regions, data)}
	w.Latents, err = rundata.Encoding{Plan: &runplan.Plan{Run: *s.Run}, Device: dev, Threads: threads}.Latents(t.Context(), data)
	must(t, err)
	for i, m := range s.mechanisms {
		all = append(all, sync.OnceValue(func() worker.Task {
			task, err := s.owners[i].Task(m, new(w))
			must(t, err)
			return task
		}))
	}
	return all
}

func (s *subject) learners(t *testing.T) []phase.Learner {
	var c phase.Coordinator
	if s.Classifier != nil {
		var err error
		c.Classifier, err = s.Classifier.Encode(s.Classifier.Initial(1))
		must(t, err)
	}
	for i, m := range s.mechanisms {
		l, err := s.owners[i].Learner(m, new(c))
		must(t, err)
		c.Earlier = append(c.Earlier, l)
	}
	return c.Earlier
}

// release is a step of a specimen.
type release struct {
	plan.Mechanism
	index, step int    // of the mechanism, and within it
	parameters  []byte // before it
	sum         []int32
}

func (r release) String() string { return fmt.Sprintf("%s, step %d", r.Phase, r.step) }

// of is what a worker sums for some units in this step.
func (r release) of(t *testing.T, tasks taskList, ids ...uint32) []int32 {
	t.Helper()
	sum := make([]int32, r.Dim+1)
	must(t, tasks[r.index]().SetParameters(r.parameters))
	ctx := t.Context()
	if r.step%2 == 0 { // as a worker does that shows its progress
		ctx = phase.WithProgress(ctx, func(float64) {})
	}
	must(t, tasks[r.index]().Accumulate(ctx, uint64(r.step), [32]byte{byte(r.step)}, ids, sum))
	if int(sum[r.Dim]) != len(ids) {
		t.Fatalf("%v: %d units count as %d", r, len(ids), sum[r.Dim])
	}
	return sum[:r.Dim]
}

func idsBelow(n int) (ids []uint32) {
	for id := range uint32(n) {
		ids = append(ids, id)
	}
	return ids
}

// releases takes all steps on one worker, and releases their exact sums.
func (s *subject) releases(t *testing.T, units population, dev device.Device) (all []release) {
	tasks, learners := s.tasks(t, units, dev, 1), s.learners(t)
	for i, m := range s.mechanisms {
		spare := 0
		if s.mode.collection != nil { // init's steps are for many units, and some read only a few of them
			spare = m.Steps / 4
		}
		for step := range m.Steps {
			r := release{Mechanism: m, index: i, step: step, parameters: learners[i].Parameters()}
			if r.sum = r.of(t, tasks, idsBelow(len(units))...); !slices.ContainsFunc(r.sum, func(v int32) bool { return v != 0 }) {
				if spare--; spare < 0 {
					t.Fatalf("%v: the sum is zero, and the test sees nothing", r)
				}
			}
			must(t, learners[i].Apply(uint64(step), r.sum))
			all = append(all, r)
		}
	}
	return all
}

func (s *subject) ownReleases(t *testing.T, units population, dev device.Device) []release {
	return slices.DeleteFunc(s.releases(t, units, dev), func(r release) bool { return r.index < s.own })
}

func plus(a, b []int32) []int32 {
	sum := slices.Clone(a)
	for i, v := range b {
		sum[i] += v
	}
	return sum
}

// In every step, the sum of a data set is that of a neighbour's other units plus one contribution
// of norm at most Δ. So a unit more or less moves it by Δ at most, and one exchanged by 2Δ.
func TestPhasesHaveTheirSensitivity(t *testing.T) {
	t.Parallel()
	full := testtier.Full(t)
	eachMode(t, full, func(t *testing.T, s *subject) { // CI runs the full tier, in TestConformanceReachesAllPrivateCode
		for _, grouped := range []bool{false, true} {
			units, dev := s.populate(t, grouped), s.mode.device()
			last, ids := len(units)-1, idsBelow(len(units))
			// The first unit becomes an extreme one: of another class, all white, and of other size if grouped.
			exchanged, white := slices.Clone(units), labelled{bytes.Repeat([]uint8{255}, len(units[0][0].pixels)), 1}
			if exchanged[0] = []labelled{white}; grouped {
				exchanged[0] = slices.Repeat(exchanged[0], 5)
			}
			ours, fewer, other := s.tasks(t, units, dev, 1), s.tasks(t, units[:last], dev, 1), s.tasks(t, exchanged, dev, 1)
			for _, r := range s.ownReleases(t, units, dev) {
				removed, first, extreme := r.of(t, ours, ids[last]), r.of(t, ours, 0), r.of(t, other, 0)
				for _, v := range [][]int32{removed, first, extreme} {
					if !clip.Within(v, r.DeltaSq()) {
						t.Errorf("%v, grouped %v: a contribution is longer than Δ", r, grouped)
					}
				}
				if !slices.Equal(r.sum, plus(r.of(t, fewer, ids[:last]...), removed)) {
					t.Errorf("%v, grouped %v: removing a unit changes what others contribute", r, grouped)
				}
				if !slices.Equal(plus(r.sum, extreme), plus(r.of(t, other, ids...), first)) {
					t.Errorf("%v, grouped %v: exchanging a unit changes what others contribute", r, grouped)
				}
			}
		}
	})
}

// Workers that join at any step, with other threads and their shares in another order, sum to the
// integers of one that took every step alone.
func TestPhasesSumTheSameOnAnyWorker(t *testing.T) {
	t.Parallel()
	full := testtier.Full(t)
	eachMode(t, true, func(t *testing.T, s *subject) {
		units, dev := s.populate(t, true), s.mode.device()
		ids := idsBelow(len(units))
		slices.Reverse(ids)
		for _, r := range s.ownReleases(t, units, dev) {
			if s.mode.collection != nil && r.step%7 != 0 && !full { // init takes a hundred steps
				continue
			}
			one, two := s.tasks(t, units, dev, 1), s.tasks(t, units, dev, 3)
			if !slices.Equal(r.sum, plus(plus(r.of(t, one, ids[:2]...), r.of(t, two, ids[2:]...)), r.of(t, one))) {
				t.Errorf("%v: other workers have another sum", r)
			}
		}
	})
}

// Each phase pins its sums, of images and of units, for each kind of processor arithmetic. Where
// others are right, task.Version grows: workers that compute the one and the other must not share a step.
func TestPhasesPinTheirContributions(t *testing.T) {
	t.Parallel()
	eachMethod(t, func(t *testing.T, s *subject) {
		var got strings.Builder
		for _, kind := range []string{"cpu-f32-4"} {
			dev, err := cpu.OfKind(kind)
			must(t, err)
			h := sha256.New()
			for _, grouped := range []bool{false, true} {
				for _, r := range s.ownReleases(t, s.populate(t, grouped), dev) {
					must(t, binary.Write(h, binary.LittleEndian, r.sum))
				}
			}
			fmt.Fprintf(&got, "%s, version %d: %.8x\n", kind, task.Version, h.Sum(nil))
		}
		pin := func(name string, s *subject) {
			dev, err := cpu.OfKind("cpu-f32-4")
			must(t, err)
			h := sha256.New()
			for _, r := range s.ownReleases(t, s.populate(t, true), dev) {
				must(t, binary.Write(h, binary.LittleEndian, r.sum))
			}
			fmt.Fprintf(&got, "%s, version %d: %.8x\n", name, task.Version, h.Sum(nil))
		}
		for _, m := range s.modes() {
			if !m.resident { // a GPU's bits belong to its device type
				pin(m.name, m.subject(t, s))
			}
		}
		for _, v := range s.method.Variants {
			pin(v.Attack.Name, newSubject(t, v))
		}
		want, _ := os.ReadFile(s.testdata("contributions.txt"))
		if !slices.Equal(slices.Sorted(strings.Lines(got.String())), slices.Sorted(strings.Lines(string(want)))) {
			t.Errorf("%s has\n%sand the contributions are\n%s", s.testdata("contributions.txt"), want, &got)
		}
	})
}

// A learner that is restored from the checkpoint of any step goes on to the same state, and tells
// the workers the same. It refuses a damaged checkpoint, and a sum of another length.
func TestPhasesRestoreTheirLearners(t *testing.T) {
	t.Parallel()
	eachMethod(t, func(t *testing.T, s *subject) {
		state := func(l phase.Learner) []byte {
			b, err := l.MarshalState()
			must(t, err)
			return b
		}
		all, whole := s.releases(t, s.populate(t, false), cpu.New()), s.learners(t)
		var checkpoints [][][]byte // before each step, of every learner
		for _, r := range all {
			var states [][]byte
			for _, l := range whole[:r.index+1] {
				states = append(states, state(l))
			}
			checkpoints = append(checkpoints, states)
			must(t, whole[r.index].Apply(uint64(r.step), r.sum))
		}
		for at, states := range checkpoints {
			restored := s.learners(t)
			for i, stored := range states {
				if s.learners(t)[i].UnmarshalState(stored[:len(stored)-1]) == nil {
					t.Errorf("%v: a checkpoint that is cut short is accepted", all[at])
				}
				must(t, restored[i].UnmarshalState(stored))
			}
			for _, r := range all[at:] {
				l := restored[r.index]
				if !bytes.Equal(l.Parameters(), r.parameters) {
					t.Errorf("restored before %v, the learner has other parameters for %v", all[at], r)
				}
				if l.Apply(uint64(r.step), r.sum[1:]) == nil {
					t.Fatalf("%v: a sum of another length is accepted", r)
				}
				must(t, l.Apply(uint64(r.step), r.sum))
			}
			if last := len(whole) - 1; !bytes.Equal(state(restored[last]), state(whole[last])) {
				t.Errorf("restored before %v, the learner ends in another state", all[at])
			}
		}
	})
}
