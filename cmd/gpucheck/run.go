package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// wholeRun is what a run of dploda took.
type wholeRun struct {
	Seconds float64 `json:"seconds"`
	Busy    float64 `json:"busy"` // the share of them in which the GPU had work
}

// runConfig has the methods that init chooses, on images that are drawn by code. It takes the
// numbers of training images and of synthetic ones, the side of an image, and the guide's steps.
const runConfig = `name: gpucheck
data: {kind: drawn-private, public: true, train_images: %[1]d, test_images: 60, nominal_size: %[1]d}
base: builtin:general
image: [1, 28, 28]
privacy: {epsilon: 10, delta: 1e-5}
mixture: {share: 0.3}
guide: {share: 0.5, steps: %[3]d}
adapter: {rank: 2}
finetune: {batch: %[4]d, steps: %[3]d, copies: 1}
sample: {images: %[2]d, steps: 2}
evaluate: {epochs: 1}
workers: {count: 1}
`

// busyNote is what dploda says after a run on a GPU.
var busyNote = regexp.MustCompile(`the GPU was busy for (\d+)% of the run`)

func runChecks(*options) []check { return []check{{"dploda run", (*testbed).wholeRun}} }

// findDploda looks beside this program, where the archive has it, and then in the PATH.
func findDploda() string {
	self, _ := os.Executable()
	beside, _ := exec.LookPath(filepath.Join(filepath.Dir(self), "dploda"))
	installed, _ := exec.LookPath("dploda")
	return cmp.Or(beside, installed)
}

func (s *testbed) wholeRun() (any, string, error) {
	program := cmp.Or(s.dploda, findDploda())
	if program == "" {
		return nil, "no whole run: put the GPU build of dploda beside gpucheck, or give --dploda", errNotRun
	}
	folder, err := os.MkdirTemp("", "gpucheck")
	if err != nil {
		return nil, "", err
	}
	defer os.RemoveAll(folder)
	config, lanes := fmt.Appendf(nil, runConfig, 4000, 1000, 48, 96), 256
	if s.small {
		config, lanes = fmt.Appendf(nil, runConfig, 40, 10, 5, 2), 2
	}
	path := filepath.Join(folder, "run.yaml")
	if err := os.WriteFile(path, config, 0o600); err != nil {
		return nil, "", err
	}
	device := fmt.Sprintf("cuda:%d,batch=%d,precision=%s", s.options.gpu, lanes, s.precision)
	cmd := exec.Command(program, "run", path, "--out", filepath.Join(folder, "run"), "--device", device)
	if s.driver != "" { // dploda finds its driver by this name
		library, _ := filepath.Abs(s.driver)
		if err := os.Symlink(library, filepath.Join(folder, "libcuda.so.1")); err != nil {
			return nil, "", err
		}
		cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.TrimSuffix(folder+":"+os.Getenv("LD_LIBRARY_PATH"), ":"))
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	said := busyNote.FindSubmatch(out)
	if err != nil || said == nil {
		return nil, "", fmt.Errorf("%s did not complete a run on the GPU (%v): %s", program, err, out[max(0, len(out)-600):])
	}
	percent, _ := strconv.Atoi(string(said[1])) // digits
	r := wholeRun{time.Since(began).Seconds(), float64(percent) / 100}
	return r, fmt.Sprintf("a whole run took %.0f s, GPU busy %d%%", r.Seconds, percent), nil
}
