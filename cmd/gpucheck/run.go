package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// wholeRun is what a run of dploda took.
type wholeRun struct {
	Seconds float64 `json:"seconds"`
	Busy    float64 `json:"busy"` // the share of them in which the GPU had work
}

// A scale is the size of a whole run. Its methods are whatever `dploda init` writes.
type scale struct {
	images, side, lanes int
	overrides           []string // of the config's keys
}

var (
	fullScale  = scale{2000, 64, 256, []string{"DPLODA_SAMPLE_IMAGES=1024"}}
	smallScale = scale{120, 8, 16, []string{"DPLODA_SAMPLE_IMAGES=2", "DPLODA_FINETUNE_STEPS=1", "DPLODA_FINETUNE_BATCH=2"}}
)

// busyNote is what dploda says after a run on a GPU.
var busyNote = regexp.MustCompile(`the GPU was busy for (\d+)% of the run`)

func runChecks(*options) []check {
	return []check{
		{"dploda run", func(s *testbed) (any, string, error) { return s.wholeRun(false) }},
		{"dploda run with the encoder", func(s *testbed) (any, string, error) { return s.wholeRun(true) }},
	}
}

// writeConfig has init write run.yaml into the folder, for images that it puts there.
func (s *testbed) writeConfig(program, folder string, size scale, encoded bool) error {
	data, encoder := filepath.Join(folder, "stripes"), "none"
	if encoded {
		encoder = cmp.Or(s.encoder, filepath.Join(folder, "encoder"))
	}
	if err := errors.Join(writeStripes(data, size.images, size.side), writeRandomEncoder(filepath.Join(folder, "encoder"))); err != nil {
		return err
	}
	cmd := exec.Command(program, "init", data, "--public", "--epsilon", "50", "--size", strconv.Itoa(size.side), "--encoder", encoder,
		"--out", filepath.Join(folder, "run.yaml"))
	if base := filepath.Join(folder, "base"); s.small {
		if err := writeTinyBase(base, size.side); err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, "--base", base)
	}
	cmd.Env = append(os.Environ(), "DPLODA_DEVICE=cpu")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s wrote no config (%v): %s", program, err, tail(out))
	}
	return nil
}

func tail(output []byte) []byte { return output[max(0, len(output)-600):] }

// findDploda looks beside this program, where the archive has it, and then in the PATH.
func findDploda() string {
	self, _ := os.Executable()
	beside, _ := exec.LookPath(filepath.Join(filepath.Dir(self), "dploda"))
	installed, _ := exec.LookPath("dploda")
	return cmp.Or(beside, installed)
}

func (s *testbed) wholeRun(encoded bool) (any, string, error) {
	program := cmp.Or(s.dploda, findDploda())
	if program == "" {
		return nil, "no whole run: put the GPU build of dploda beside gpucheck, or give --dploda", errNotRun
	}
	folder, err := os.MkdirTemp("", "gpucheck")
	if err != nil {
		return nil, "", err
	}
	defer os.RemoveAll(folder)
	size := fullScale
	if s.small {
		size = smallScale
	}
	if err := s.writeConfig(program, folder, size, encoded); err != nil {
		return nil, "", err
	}
	device := fmt.Sprintf("cuda:%d,batch=%d,precision=%s", s.options.gpu, size.lanes, s.precision)
	cmd := exec.Command(program, "run", filepath.Join(folder, "run.yaml"), "--out", filepath.Join(folder, "run"), "--state", filepath.Join(folder, "state"), "--workers", "1", "--device", device)
	cmd.Env = slices.Concat(os.Environ(), size.overrides, []string{"DPLODA_EVALUATE_EPOCHS=1", "DPLODA_EVALUATE_BASELINES=false"})
	if s.small && encoded {
		cmd.Env = append(cmd.Env, "DPLODA_GUIDE_ENCODER_STEPS=2")
	}
	if s.driver != "" { // dploda finds its driver by this name
		library, _ := filepath.Abs(s.driver)
		if err := os.Symlink(library, filepath.Join(folder, "libcuda.so.1")); err != nil {
			return nil, "", err
		}
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+strings.TrimSuffix(folder+":"+os.Getenv("LD_LIBRARY_PATH"), ":"))
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	said := busyNote.FindSubmatch(out)
	if err != nil || said == nil {
		return nil, "", fmt.Errorf("%s did not complete a run on the GPU (%v): %s", program, err, tail(out))
	}
	percent, _ := strconv.Atoi(string(said[1])) // digits
	r := wholeRun{time.Since(began).Seconds(), float64(percent) / 100}
	what := "a whole run"
	if encoded {
		what += " with " + cmp.Or(s.encoder, "a tiny random encoder")
	}
	return r, fmt.Sprintf("%s took %.0f s, GPU busy %d%%", what, r.Seconds, percent), nil
}
