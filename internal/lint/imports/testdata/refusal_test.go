package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// door_test.go adds this file to package pipeline, once it has removed the superseded methods.

func TestWithoutSupersededMethodsInitsConfigRuns(t *testing.T) {
	o := RunOptions{Out: t.TempDir(), State: t.TempDir(), TestSeed: new(uint64(1))}
	_, err := Run(t.Context(), initSpec(t, withEverything), o, nil)
	must(t, err)
	_, err = sampling.Sample(t.Context(), sampling.SampleOptions{Files: sampling.SharedFiles{Run: o.Out}, Out: t.TempDir(), Images: new(2), Formats: []string{sampling.FormatNPZ}}, nil)
	must(t, err)
}

func TestWithoutSupersededMethodsTheirConfigsAreRefused(t *testing.T) {
	for section, want := range map[string]string{
		"prototypes: {size: 8}": "the section prototypes",
		"teacher: {epsilon: 1}": "the section teacher",
		"mixture: {format: 4}":  "mixture.format 4",
		"guide: {}":             "guide.format 3",
		"guide: {format: 5}":    "guide.format 5",
	} {
		want = "the config has " + want + ", and this dploda was built without the superseded methods"
		if _, err := runplan.Resolve(tinySpec(t, tinyMixture, section)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", section, err)
		}
	}
}

func TestWithoutSupersededMethodsTheirFilesAreRefused(t *testing.T) {
	for kind, version := range map[string]string{"mixture": "4", "guide": "5"} {
		file, err := sampler.Container{Kind: kind, Version: version}.Encode(nil, nil)
		must(t, err)
		err = new(sampler.Generator).Attach(runplan.Formats(), new(results.Recipe), map[string][]byte{kind + ".safetensors": file})
		if err == nil || !strings.Contains(err.Error(), "which this dploda does not read: use the one that wrote it") {
			t.Errorf("%s: %v", kind, err)
		}
	}
	share := t.TempDir()
	must(t, os.WriteFile(filepath.Join(share, "teacher.safetensors"), nil, 0o600))
	_, err := sampling.ReadTeaching(share, &results.Recipe{Teacher: &results.Teaching{Hash: "00"}}, nil)
	if err == nil || !strings.Contains(err.Error(), "which this dploda cannot read: use the one that wrote it") {
		t.Errorf("teacher: %v", err)
	}
}
