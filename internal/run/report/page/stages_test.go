package page

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method"
)

func TestEveryPhaseHasAStage(t *testing.T) {
	all := config.RunSpec{Data: config.Data{Attributes: make(attributes.Columns, 1)}}
	for _, section := range reflect.ValueOf(&all).Elem().Fields() {
		if section.Kind() == reflect.Pointer && section.CanSet() {
			section.Set(reflect.New(section.Type().Elem()))
		}
	}
	phases := map[string]bool{}
	generator := config.RunSpec{Data: all.Data} // a direct run has no phase for labels
	for _, s := range append(planStages(&all), planStages(&generator)...) {
		phases[s.phase] = true
	}
	if delete(phases, ""); len(phases) < len(method.All)-2 { // the mixtures share a stage
		t.Errorf("the bar has %v for %d methods: add the new one to planStages", phases, len(method.All))
	}
}

func TestTheBarFollowsThePhases(t *testing.T) {
	tracker := TrackRun(&config.RunSpec{Mixture: &config.Mixture{}, Score: &config.Score{}}, t.TempDir(), false)
	for phase, want := range map[string]string{
		"mixture":  "[{mixture now} {fine-tune next} {sample next} {score next} {evaluate and report next}]",
		"finetune": "[{mixture done} {fine-tune now} {sample next} {score next} {evaluate and report next}]",
		"score":    "[{mixture done} {fine-tune done} {sample done} {score now} {evaluate and report next}]",
	} {
		tracker.Stage(phase)
		if got := fmt.Sprint(tracker.stages()); got != want {
			t.Errorf("in %s the bar is %s", phase, got)
		}
	}
}
