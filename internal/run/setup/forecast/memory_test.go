package forecast

import (
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
)

func TestMemoryCountsTheGuidesCacheAndItsGarbage(t *testing.T) {
	memory := func(text string) int64 {
		spec, err := config.ParseRun("run.yaml", []byte("base: builtin:demo\nworkers: {count: 2}\n"+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := runplan.Load(spec, spec.Base)
		if err != nil {
			t.Fatal(err)
		}
		bytes, err := Memory(r, nil)
		if err != nil {
			t.Fatal(err)
		}
		return bytes
	}
	// An image has about 7,400 features of one byte. Units may have any number of images.
	for units, cache := range map[string]int64{"": 2 * 10_000 * 7400, ", units: units.csv": 2 * phase.CacheBytes} {
		want := cache * 3 / 2
		data := "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 10000" + units + "}\n"
		if got := memory(data+"guide: {format: 6}") - memory(data); got < want || got > want+want/10 {
			t.Errorf("%sthe guide adds %d bytes, want %d", data, got, want)
		}
	}
}
