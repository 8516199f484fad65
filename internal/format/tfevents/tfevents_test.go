package tfevents

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// shown are the events of testdata/golden.tfevents, which TensorBoard's own code has written.
func shown(t *testing.T) []Event {
	t.Helper()
	events, err := readAll(golden(t))
	if err != nil || len(events) != 3 || len(events[2].Pictures) != 1 {
		t.Fatal(len(events), err)
	}
	list := []Event{{Step: 1}, {Step: 2}, {Step: 300, Pictures: []Picture{{Tag: "samples", Width: 5, Height: 3, PNG: events[2].Pictures[0].PNG}}}}
	for i, loss := range []float64{0.75, -0.1, 1e-9} {
		list[i].Scalars = []Scalar{{"loss", loss}, {"ε", float64(list[i].Step) / 64}}
	}
	return list
}

func golden(t *testing.T) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "golden.tfevents"))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func readAll(b []byte) (list []Event, err error) {
	r := NewReader(bytes.NewReader(b))
	for {
		e, err := r.Next()
		if err == io.EOF {
			return list, nil
		}
		if err != nil {
			return list, err
		}
		list = append(list, e)
	}
}

// write gives a file all events, as each start of a run does, and returns what it holds then.
func write(t *testing.T, path string, events []Event) []byte {
	t.Helper()
	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events {
		if err := f.Append(e); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestSameBytesAsTensorBoards: what is written here is what TensorBoard's code writes, byte for
// byte, and is read as what it was.
func TestSameBytesAsTensorBoards(t *testing.T) {
	want := shown(t)
	written := write(t, filepath.Join(t.TempDir(), "events"), want)
	if !bytes.Equal(written, golden(t)) {
		t.Errorf("%x\nwant\n%x", written, golden(t))
	}
	got, err := readAll(written)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range want { // a file holds single precision
		for i, s := range e.Scalars {
			e.Scalars[i].Value = float64(float32(s.Value))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestAStartGoesOn: whatever a crash or another program has left, the file holds each event once
// after the next start, and keeps the bytes that a reader may have behind it.
func TestAStartGoesOn(t *testing.T) {
	events, want := shown(t), golden(t)
	path := filepath.Join(t.TempDir(), "events")
	for name, left := range map[string][]byte{
		"nothing":           nil,
		"two events":        write(t, filepath.Join(t.TempDir(), "two"), events[:2]),
		"a part of one":     want[:len(want)-3],
		"all":               want,
		"more than all":     append(bytes.Clone(want), want...),
		"other events":      write(t, filepath.Join(t.TempDir(), "other"), events[1:]),
		"no event file":     []byte("something else that lies here, longer than the first event"),
		"a damaged version": append([]byte{1}, want[1:]...),
	} {
		if err := os.WriteFile(path, left, 0o644); err != nil {
			t.Fatal(err)
		}
		if got := write(t, path, events); !bytes.Equal(got, want) {
			t.Errorf("%s: %x", name, got)
		}
	}
	// What is the same is not written again: a file system that takes nothing is no hindrance.
	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.f.Close()
	readOnly, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	f.f.Close()
	f.f = readOnly
	for _, e := range events {
		if err := f.Append(e); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Append(Event{Step: 301}); err == nil {
		t.Error("a new event was written to a file that was opened for reading")
	}
}

// TestDamage: every byte counts, and a file that ends early is told from one that is wrong.
func TestDamage(t *testing.T) {
	whole := golden(t)
	all, err := readAll(whole)
	if err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		b := bytes.Clone(whole)
		b[i] ^= 0x10
		if _, err := readAll(b); err == nil {
			t.Fatalf("byte %d may be wrong", i)
		}
		got, err := readAll(whole[:i])
		if err != nil && !errors.Is(err, ErrCutOff) || len(got) > len(all) {
			t.Fatalf("%d bytes: %d events, %v", i, len(got), err)
		}
	}
}

// FuzzRead: no file makes the reader fail in another way than by an error, or take much memory.
func FuzzRead(f *testing.F) {
	whole, err := os.ReadFile(filepath.Join("testdata", "golden.tfevents"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Add(whole[:40])
	f.Add(append(bytes.Clone(whole), frame([]byte{0x2a, 0x02, 0x0a, 0x7f})...))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = readAll(b)
		// Messages behind right checksums, which chance does not find.
		events, err := readAll(append(frame(version()), frame(b)...))
		if err != nil {
			return
		}
		if len(events) != 1 {
			t.Fatalf("%d events", len(events))
		}
		again, _, err := decode(events[0].encode())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range append(events[0].Scalars, again.Scalars...) {
			if math.IsNaN(s.Value) {
				return // equals nothing
			}
		}
		if len(again.Scalars) != len(events[0].Scalars) || len(again.Pictures) != len(events[0].Pictures) || again.Step != events[0].Step {
			t.Errorf("%v became %v", events[0], again)
		}
	})
}

// TestTensorBoardReads asks TensorBoard what it sees.
func TestTensorBoardReads(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with tensorboard to run this test")
	}
	folder := t.TempDir()
	write(t, filepath.Join(folder, "events.out.tfevents.0"), shown(t))
	out, err := exec.CommandContext(t.Context(), python, filepath.Join("..", "..", "..", "tools", "golden_events.py"), "--read", folder).Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var got struct{ Scalars, Images map[string][][]float64 }
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	single := func(v float64) float64 { return float64(float32(v)) }
	want := got
	want.Scalars = map[string][][]float64{
		"loss": {{1, 1, 0.75}, {2, 2, single(-0.1)}, {300, 300, single(1e-9)}},
		"ε":    {{1, 1, 1. / 64}, {2, 2, 2. / 64}, {300, 300, 300. / 64}},
	}
	want.Images = map[string][][]float64{"samples": {{300, 300, 5, 3}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
