package cluster

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/replica/jobs"
)

// TestAJobHasOneLog, whichever coordinator is asked: the lines of all in the order of their times,
// and a word in the place of one that does not answer.
func TestAJobHasOneLog(t *testing.T) {
	t.Parallel()
	_, nodes := threeCoordinators(t)
	id, long := jobs.ID{7}, strings.Repeat("x", 1000)
	var want []string
	logs := map[string]*strings.Builder{"c1": {}, "c2": {}, "c3": {}}
	for i := range 6000 { // more than is read at once
		name := fmt.Sprint("c", (i%5+3)/4+1)
		line := fmt.Sprintf(`time=2026-01-02T%02d:%02d:%02d.000+01:00 level=INFO msg=%s step=%d`, i/3600, i/60%60, i%60, long, i)
		logs[name].WriteString(line + "\n")
		want = append(want, line+" coordinator="+name)
	}
	for name, text := range logs {
		path := nodes[name].logs.path(id)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	nodes["c3"].logs.logger(id).Warn("worker lost", "worker", "w1")
	read := func(name string) []string {
		t.Helper()
		log, err := nodes[name].logs.Log(t.Context(), id, true) // of a job that is over
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		text, err := io.ReadAll(log)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	}
	for _, name := range []string{"c1", "c2", "c3"} {
		got := read(name)
		if len(got) != len(want)+1 || strings.Join(got[:len(want)], "\n") != strings.Join(want, "\n") {
			t.Errorf("%s tells %d lines, not %d in their order", name, len(got), len(want)+1)
		}
		if last := got[len(got)-1]; !strings.HasSuffix(last, `level=WARN msg="worker lost" worker=w1 coordinator=c3`) {
			t.Errorf("%s tells last: %s", name, last)
		}
	}
	nodes["c1"].port.Close()
	got := strings.Join(read("c2"), "\n")
	if strings.Count(got, "what this coordinator has to say of the job is missing here") != 1 || !strings.Contains(got, " coordinator=c1") || strings.Count(got, "\n") != strings.Count(logs["c2"].String(), "\n")+1 {
		t.Errorf("without c1 there are %d lines", strings.Count(got, "\n")+1)
	}
}
