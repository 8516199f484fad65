package parts

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/watch"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPartsOfTwoLeadersMakeOneSet(t *testing.T) {
	cohorts := [][]int{{0, 2, 4}, {1, 3, 5}, {6, 8}, {7, 13}, {9}, {10}, {11}, {12}, {14}}
	draw := func(indices []int) (pixels []uint8, labels []float32) {
		for _, i := range indices {
			pixels, labels = append(pixels, uint8(i)), append(labels, float32(i))
		}
		return pixels, labels
	}
	pixels, labels := draw(slices.Collect(sampler.Range(0, 15)))
	leader := func(spans ...Span) *Images {
		store, err := Open(t.TempDir())
		must(t, err)
		s := &Images{Store: store, Name: "set", Fingerprint: []byte("model"), Cohorts: slices.Values(cohorts), Size: 1, LabelSize: 1}
		must(t, s.Scan(t.Context(), watch.Quiet{}))
		for _, p := range spans {
			pixels, labels := draw(s.Indices(p))
			must(t, s.Put(t.Context(), p, pixels, labels))
		}
		return s
	}
	other, s := leader(Span{4, 5}, Span{5, 7}), leader(Span{0, 2}, Span{0, 4}, Span{1, 3}, Span{6, 8})
	s.Store.Find = func(_ context.Context, label string) (checkpoint.Ref, bool, error) {
		for _, p := range other.parts {
			if p.ref.Label == label {
				sections, err := other.Store.Local.Get(p.ref)
				must(t, err)
				ref, err := s.Store.Local.Put(label, sections)
				return ref, true, err
			}
		}
		return checkpoint.Ref{}, false, nil
	}
	must(t, s.Scan(t.Context(), watch.Quiet{}))
	if _, err := s.Each(t.Context(), nil); err == nil || !slices.Equal(s.Missing(), []Span{{8, 9}}) {
		t.Fatalf("%v are missing: %v", s.Missing(), err)
	}
	must(t, s.Put(t.Context(), Span{8, 9}, pixels[14:], labels[14:]))
	var got []uint8
	soft, err := s.Each(t.Context(), func(image []uint8) error { got = append(got, image...); return nil })
	if err != nil || !slices.Equal(got, pixels) || !slices.Equal(soft, labels) {
		t.Errorf("images %v, labels %v, %v", got, soft, err)
	}
}

func TestSaveReplaces(t *testing.T) {
	s, err := Open(t.TempDir())
	must(t, err)
	for _, value := range []string{"a1", "b1", "a2", "a3"} {
		must(t, s.Save(t.Context(), value[:1], []byte(value)))
	}
	for name, want := range map[string]string{"a": "a3", "b": "b1", "c": ""} {
		if got, err := s.Load(t.Context(), name); err != nil || string(got) != want {
			t.Errorf("%s is %q, %v", name, got, err)
		}
	}
	if refs, _ := s.Local.List(); len(refs) != 2 {
		t.Errorf("%d files hold two values", len(refs))
	}
}

// inCohorts is a set of 1,000 images of one byte.
func inCohorts(t *testing.T, size int) *Images {
	store, err := Open(t.TempDir())
	must(t, err)
	s := &Images{Store: store, Name: "set", Cohorts: slices.Chunk(slices.Collect(sampler.Range(0, 1000)), size), Size: 1, NumberedPart: 64}
	must(t, s.Scan(t.Context(), watch.Quiet{}))
	return s
}

func TestNumberedPartsOfAReleaseAreKept(t *testing.T) {
	s := inCohorts(t, 1)
	_, err := s.Store.Local.Put("images-000000010", []checkpoint.Section{{Name: "images", Data: make([]byte, 64)}})
	must(t, err)
	must(t, s.Scan(t.Context(), watch.Quiet{}))
	if !slices.Equal(s.Missing(), []Span{{0, 640}, {704, 1000}}) {
		t.Errorf("%v are missing", s.Missing())
	}
}

func TestPartsGrowWhileTheyAreQuick(t *testing.T) {
	for _, tc := range []struct {
		cohort int
		each   time.Duration // image
		want   []int
	}{
		{1, time.Millisecond, []int{32, 64, 128, 192, 192}},
		{1, 400 * time.Millisecond, []int{32, 64, 64}},
		{10, 400 * time.Millisecond, []int{20, 40, 60, 60}},
		{10, time.Minute, []int{20, 20}},
	} {
		s := inCohorts(t, tc.cohort)
		c := NewCutter(s.Missing(), s.Sizes(16, 2, 200))
		for _, want := range tc.want {
			part := c.Next()
			got := s.Count(part)
			if c.Took(part, time.Duration(got)*tc.each); got != want {
				t.Errorf("%+v: a part of %d images, not %d", tc, got, want)
			}
		}
	}
}

func TestWorkersFinishWithinACohortOfEachOther(t *testing.T) {
	s := inCohorts(t, 2)
	c, drawn := NewCutter(s.Missing(), s.Sizes(2, 1, 1000)), make([]int, 8)
	for c.More() {
		part := c.cut(c.sizes, 4*len(drawn))
		c.Took([]Span{part}, time.Second)
		drawn[0] += part.To - part.From // the first to be idle
		slices.Sort(drawn)
	}
	if drawn[0] == 0 || slices.Max(drawn) > drawn[0]+1 {
		t.Errorf("the workers drew %v cohorts", drawn)
	}
}
