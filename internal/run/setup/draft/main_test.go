package draft

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// The tests' hours are far too many or too few for any machine, so one short benchmark serves all runs with the same kinds of work.
func TestMain(m *testing.M) {
	testtier.Setup(2)
	var measured sync.Map
	measureRates = func(ctx context.Context, r *runplan.Plan, _ time.Duration) (*forecast.Rates, error) {
		kinds := slices.Sorted(maps.Keys(forecast.WorkloadOf(r).Classifiers))
		for _, p := range r.Phases {
			for _, work := range p.Forecast().Work {
				kinds = append(kinds, work.Name)
			}
		}
		once, _ := measured.LoadOrStore(fmt.Sprint(kinds), sync.OnceValues(func() (*forecast.Rates, error) { return forecast.Measure(ctx, r, time.Millisecond) }))
		return once.(func() (*forecast.Rates, error))()
	}
	os.Exit(m.Run())
}
