package parts

import (
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/pipeline/watch"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPartsOfTwoLeadersMakeOneSet(t *testing.T) {
	pixels, labels := []uint8{0, 1, 2, 3, 4, 5, 6, 7, 8}, []float32{0, 1, 2, 3, 4, 5, 6, 7, 8}
	leader := func(spans ...Span) *Images {
		store, err := Open(t.TempDir())
		must(t, err)
		s := &Images{Store: store, Name: "set", Fingerprint: []byte("model"), Len: len(pixels), Size: 1, LabelSize: 1, Stride: 1}
		must(t, s.Scan(t.Context(), watch.Quiet{}))
		for _, p := range spans {
			must(t, s.Put(t.Context(), p.From, pixels[p.From:p.To], labels[p.From:p.To]))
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
	must(t, s.Put(t.Context(), 8, pixels[8:], labels[8:]))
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
