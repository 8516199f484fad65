package stored

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestOnlySupersededMethodsAreRefused(t *testing.T) {
	for sections, want := range map[string]string{
		"":                     "",
		"mixture: {format: 3}": "",
		"mixture: {format: 6}\nguide: {format: 6}": "",
		"prototypes: {}":                               "the section prototypes",
		"teacher: {epsilon: 1}":                        "the section teacher",
		"teacher: {epsilon: 1}\ndistill: {epsilon: 1}": "the section teacher",
		"mixture: {format: 4}":                         "mixture.format 4",
		"mixture: {format: 5}\nguide: {format: 6}":     "mixture.format 5",
		"guide: {format: 4}":                           "guide.format 4",
		"guide: {format: 5}":                           "guide.format 5",
	} {
		spec, err := config.ParseRun("run.yaml", []byte("data: {kind: drawn-private, public: true}\n"+sections), nil)
		if err != nil {
			t.Fatalf("%q does not parse: %v", sections, err)
		}
		checkRefusal(t, RefuseRun(spec), want)
	}
	checkRefusal(t, RefuseRun(&config.RunSpec{Guide: new(config.Guide)}), "format 3")
	checkRefusal(t, RefuseComparison(&config.CompareSpec{Methods: []string{"direct", "loda+mixture"}}), "")
	for _, method := range []string{"loda+prototypes", "full+mixture+teacher", "lora+prototypes+public-images"} {
		checkRefusal(t, RefuseComparison(&config.CompareSpec{Methods: []string{"direct", method}}), method)
	}
	checkRefusal(t, RefusePretraining(new(config.PretrainSpec)), "")
	checkRefusal(t, RefusePretraining(&config.PretrainSpec{Knowledge: new(config.Knowledge)}), "knowledge")
}

// checkRefusal wants no error if cause is empty, and else one that names it and the release that can go on.
func checkRefusal(t *testing.T, err error, cause string) {
	t.Helper()
	text := fmt.Sprint(err)
	if (err == nil) != (cause == "") || err != nil && !(strings.Contains(text, cause) && strings.Contains(text, "0.8.0")) {
		t.Errorf("error %v, want the cause %q", err, cause)
	}
}
