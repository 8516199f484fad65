package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/tfevents"
)

// curveOf is what each line of metrics.jsonl tells of the released sums, of which
// nothing depends on workers and interruptions.
func curveOf(t *testing.T, out string) string {
	t.Helper()
	var curve strings.Builder
	for line := range bytes.Lines(read(t, out, "metrics.jsonl")) {
		var values map[string]json.RawMessage
		if err := json.Unmarshal(line, &values); err != nil {
			t.Fatalf("a line of metrics.jsonl: %v\n%s", err, line)
		}
		for _, key := range []string{"step", "update_norm", "loss", "loss_smoothed", "clipped", "clip_norm"} {
			// The norm is there with adaptive clipping, as in tiny.yaml.
			if values[key] == nil && key != "clip_norm" && string(values["phase"]) == `"finetune"` {
				t.Errorf("a line of metrics.jsonl has no %s:\n%s", key, line)
			}
			fmt.Fprintf(&curve, "%s %s ", key, values[key])
		}
		curve.WriteByte('\n')
	}
	return curve.String()
}

// checkMetrics: each line of metrics.jsonl is an object with its step, and the
// steps count up from one without a gap, whatever happened to the process.
func checkMetrics(t *testing.T, out string) {
	t.Helper()
	want := 1
	lines := bufio.NewScanner(bytes.NewReader(read(t, out, "metrics.jsonl")))
	for ; lines.Scan(); want++ {
		var line struct {
			Step  *int   `json:"step"`
			Phase string `json:"phase"`
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil || line.Step == nil || line.Phase == "" {
			t.Errorf("a line of metrics.jsonl: %v\n%s", err, lines.Text())
			return
		}
		if *line.Step != want {
			t.Errorf("metrics.jsonl goes on with step %d where %d should be:\n%s", *line.Step, want, read(t, out, "metrics.jsonl"))
			return
		}
	}
	if steps := mixtureSteps + 8; want != steps+1 {
		t.Errorf("metrics.jsonl holds %d steps of %d", want-1, steps)
	}
	checkEvents(t, out)
}

// checkEvents: TensorBoard sees each step of metrics.jsonl once, and then the samples of a run that
// is complete.
func checkEvents(t *testing.T, out string) {
	t.Helper()
	events := tfevents.NewReader(bytes.NewReader(read(t, out, "share", rundir.EventsFile)))
	for line := range bytes.Lines(read(t, out, "metrics.jsonl")) {
		var m struct {
			Step int64
			Loss *float64
		}
		if err := json.Unmarshal(line, &m); err != nil {
			t.Fatal(err)
		}
		e, err := events.Next()
		i := slices.IndexFunc(e.Scalars, func(s tfevents.Scalar) bool { return s.Tag == "finetune/loss" })
		if err != nil || e.Step != m.Step || (i < 0) != (m.Loss == nil) || i >= 0 && e.Scalars[i].Value != float64(float32(*m.Loss)) {
			t.Fatalf("TensorBoard sees %v, %v for\n%s", e, err, line)
		}
	}
	if exists(out, "share", "report.json") {
		if e, err := events.Next(); err != nil || len(e.Pictures) != 1 || !bytes.Equal(e.Pictures[0].PNG, read(t, out, "share", "samples.png")) {
			t.Errorf("TensorBoard sees no samples: %v", err)
		}
	}
	if _, err := events.Next(); err != io.EOF {
		t.Errorf("TensorBoard sees more than the run's: %v", err)
	}
}
