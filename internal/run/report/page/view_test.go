package page

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/watch"
)

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(t, err)
	_, err = f.WriteString(text)
	must(t, err)
	must(t, f.Close())
}

// TestMetricsAreReadAsTheyGrow: whole lines once each, also when one is cut in the middle, the file
// is another one, or there are more steps than a chart has room for.
func TestMetricsAreReadAsTheyGrow(t *testing.T) {
	path := filepath.Join(t.TempDir(), "metrics.jsonl")
	m := &metrics{path: path}
	steps := func() (list []int) {
		must(t, m.read())
		for _, p := range m.points {
			list = append(list, int(p.Step))
		}
		return list
	}
	if got := steps(); got != nil {
		t.Errorf("a file that is not there has the steps %v", got)
	}
	appendTo(t, path, "{\"step\":1,\"workers\":2}\n{\"step\":2,\"lo")
	if got := steps(); !slices.Equal(got, []int{1}) {
		t.Errorf("steps %v", got)
	}
	appendTo(t, path, "ss\":0.5}\ndamaged\n{\"step\":3}\n")
	if got := steps(); !slices.Equal(got, []int{1, 2, 3}) || *m.points[1].Loss != 0.5 || m.points[2].Loss != nil {
		t.Errorf("steps %v", got)
	}
	must(t, os.WriteFile(path, []byte("{\"step\":1}\n"), 0o600))
	if got := steps(); !slices.Equal(got, []int{1}) {
		t.Errorf("another file has the steps %v", got)
	}
	var many strings.Builder
	for i := 2; i <= 10*mostPoints; i++ {
		fmt.Fprintf(&many, "{\"step\":%d}\n", i)
	}
	appendTo(t, path, many.String())
	got := steps()
	if len(got) < mostPoints/2 || len(got) >= mostPoints || !slices.IsSorted(got) || got[len(got)-1] < 10*mostPoints-m.every || int(m.last.Step) != 10*mostPoints {
		t.Errorf("of %d steps %d are kept, from %d to %d", 10*mostPoints, len(got), got[0], got[len(got)-1])
	}
	for i := 1; i < len(got); i++ {
		if got[i]-got[i-1] != m.every {
			t.Fatalf("steps %d and %d follow each other, %d apart", got[i-1], got[i], m.every)
		}
	}
}

func TestLogEnd(t *testing.T) {
	lines := LogEnd("time=2026-12-23T08:50:09.5Z level=WARN msg=\"a \\\"b\\\"\" worker=w1\nnot of slog \x1b[31m\ntime=2026-12-23T08:50:10.5Z level=INFO msg=complete\n")
	want := []LogLine{{"08:50:09", "warn", `a "b"  worker=w1`}, {Text: "not of slog \ufffd[31m"}, {"08:50:10", "info", "complete"}}
	if !slices.Equal(lines, want) {
		t.Errorf("%q", lines)
	}
	if lines := LogEnd(strings.Repeat("x\n", 500) + "last"); len(lines) != mostLines || lines[mostLines-1].Text != "last" {
		t.Errorf("%d lines", len(lines))
	}
	tracker := &Tracker{folder: t.TempDir()}
	if lines := tracker.Log(); lines != nil {
		t.Errorf("a log that is not there ends in %q", lines)
	}
	long := strings.Repeat("x", mostLog/4)
	appendTo(t, filepath.Join(tracker.folder, "run.log"), strings.Repeat(long+"\n", 9))
	if lines := tracker.Log(); len(lines) != 3 || lines[0].Text != long {
		t.Errorf("a long log ends in %d lines, and 3 whole ones fit", len(lines))
	}
}

// TestSamplesAreTheFirstOfEachClass, however the workers deliver them, and few of many classes.
func TestSamplesAreTheFirstOfEachClass(t *testing.T) {
	tracker := TrackRun(&config.RunSpec{Name: "tiny"}, t.TempDir(), false)
	classes := make([]string, 2*mostClasses)
	for k := range classes {
		classes[k] = fmt.Sprint("class ", k)
	}
	labels := make([]uint16, 3*mostOfClass*len(classes))
	for i := range labels {
		labels[i] = uint16(i % len(classes))
	}
	for range 2 {
		some, err := dataset.NewMemory(1, 1, 1, classes, make([]uint8, len(labels)), labels)
		must(t, err)
		tracker.Drawn(some)
	}
	run, err := tracker.Look()
	must(t, err)
	if len(run.Samples) != mostClasses {
		t.Errorf("%d classes are shown", len(run.Samples))
	}
	for k, row := range run.Samples {
		if row.Class != classes[k] || row.Images != mostOfClass {
			t.Errorf("%q has %d images", row.Class, row.Images)
		}
	}
}

func TestTimeLeft(t *testing.T) {
	for left, want := range map[time.Duration]string{
		32400 * time.Millisecond: "32 s", 59900 * time.Millisecond: "1 min 0 s", 5*time.Hour + 90*time.Second: "5 h 1 min",
	} {
		v := View{Run: &Run{Progress: watch.Progress{Left: left}}}
		if got := v.Left(); got != want {
			t.Errorf("%v is written %s, want %s", left, got, want)
		}
	}
}
