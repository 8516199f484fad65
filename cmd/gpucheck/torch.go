package main

import (
	"bufio"
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/dploda/dploda/model/unet"
)

// comparison is a work here and in PyTorch, measured in turn; the rates are medians.
type comparison struct {
	Net        string         `json:"net"`
	Work       string         `json:"work"`
	MicroBatch int            `json:"micro_batch"` // of dploda
	Dploda     float64        `json:"dploda_images_per_second"`
	PyTorch    float64        `json:"torch_images_per_second"`
	Ratio      float64        `json:"ratio"`
	Version    string         `json:"torch"`
	Ways       map[string]any `json:"ways"` // PyTorch's: images a second, or why not
}

func torchChecks(o *options) []check {
	return o.eachWork(func(s *testbed, n net, work string, lanes int) (any, string, error) {
		if s.noTorch {
			return nil, "", errNotRun
		}
		if s.torch == nil {
			if err := s.startTorch(); err != nil {
				s.noTorch = true
				return nil, "not compared: " + err.Error(), errNotRun
			}
		}
		c, err := s.compare(n, work, lanes)
		if err != nil {
			return nil, "", err
		}
		return c, fmt.Sprintf("%s %s: dploda %.0f images/s, PyTorch %s %.0f (%s), ratio %.2f", n.name, work, c.Dploda, c.Version, c.PyTorch, c.fastest(), c.Ratio), nil
	})
}

func (s *testbed) compare(n net, work string, lanes int) (*comparison, error) {
	t, err := s.trained(n)
	if err != nil {
		return nil, err
	}
	c := &comparison{Net: n.name, Work: work, MicroBatch: lanes, Version: s.torch.version}
	config := t.config
	config.InChannels = config.OutChannels // prototypes are a hundredth of the work
	err = s.ask(torchTask{Work: work, Config: &config, Images: streams * lanes, Copies: n.copies, Rank: n.rank, Evaluations: evaluations(work), Trial: 10 * s.seconds}, c)
	if err != nil {
		return nil, err
	}
	if c.fastest() == "" {
		return nil, fmt.Errorf("no way of PyTorch works: %v", c.Ways)
	}
	// Only now, for PyTorch has taken what memory its fastest way needs.
	j, err := s.job(n, work, lanes)
	if err != nil {
		return nil, err
	}
	images, err := s.size(j, lanes)
	if err != nil {
		return nil, err
	}
	var ours, theirs []float64
	for range 3 {
		seconds, _, err := s.median(j, images)
		if err != nil {
			return nil, err
		}
		var answer struct {
			Rate float64 `json:"images_per_second"`
		}
		if err := s.ask(torchTask{Seconds: s.seconds}, &answer); err != nil {
			return nil, err
		}
		ours, theirs = append(ours, float64(images)/seconds), append(theirs, answer.Rate)
	}
	slices.Sort(ours)
	slices.Sort(theirs)
	c.Dploda, c.PyTorch, c.Ratio = ours[1], theirs[1], ours[1]/theirs[1]
	return c, nil
}

func evaluations(work string) int {
	if work == sample {
		return solverSteps
	}
	return 1
}

// fastest is the name of PyTorch's way that was taken.
func (c *comparison) fastest() string {
	best, name := 0.0, ""
	for way, rate := range c.Ways {
		if v, ok := rate.(float64); ok && v > best {
			best, name = v, way
		}
	}
	return name
}

// torchScripts are PyTorch's side of the comparison: torch_gpu.py is started, the other imported.
//
//go:embed torch_gpu.py torch_peer.py
var torchScripts embed.FS

// pytorch is a process of torch_gpu.py.
type pytorch struct {
	version string
	cmd     *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Reader
	said    bytes.Buffer
	folder  string
}

// torchTask prepares a work or, without a config, measures the one prepared.
type torchTask struct {
	Work        string       `json:"work,omitempty"`
	Config      *unet.Config `json:"config,omitempty"`
	Images      int          `json:"images,omitempty"`
	Copies      int          `json:"copies,omitempty"`
	Rank        int          `json:"rank,omitempty"`
	Evaluations int          `json:"evaluations,omitempty"`
	Trial       float64      `json:"trial_seconds,omitempty"`
	Seconds     float64      `json:"seconds,omitempty"`
}

func (s *testbed) startTorch() error {
	folder, err := os.MkdirTemp("", "gpucheck")
	if err != nil {
		return err
	}
	p := &pytorch{folder: folder, cmd: exec.Command(s.python, "torch_gpu.py")}
	if err := os.CopyFS(folder, torchScripts); err != nil {
		return err
	}
	p.cmd.Dir, p.cmd.Stderr = folder, &p.said
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	p.out = bufio.NewReader(out)
	if err := p.cmd.Start(); err != nil {
		return err
	}
	var hello struct {
		Torch string
		CUDA  bool
	}
	if err = p.answer(&hello); err == nil && !hello.CUDA && !s.small {
		err = fmt.Errorf("torch %s of %s sees no GPU", hello.Torch, s.python)
	}
	if err != nil {
		p.end()
		return err
	}
	p.version, s.torch = hello.Torch, p
	return nil
}

// ask ends a process that fails, so that the next check starts another.
func (s *testbed) ask(task torchTask, answer any) error {
	err := s.torch.ask(task, answer)
	if err != nil {
		s.torch.end()
		s.torch = nil
	}
	return err
}

func (p *pytorch) ask(task torchTask, answer any) error {
	if err := json.NewEncoder(p.in).Encode(task); err != nil {
		return err
	}
	return p.answer(answer)
}

func (p *pytorch) answer(answer any) error {
	line, err := p.out.ReadBytes('\n')
	if err != nil {
		_ = p.cmd.Wait() // what it said is told below
		said := strings.Split(strings.TrimSpace(p.said.String()), "\n")
		return fmt.Errorf("%s: %s", p.cmd.Path, said[len(said)-1])
	}
	return json.Unmarshal(line, answer)
}

// end may be called twice.
func (p *pytorch) end() {
	_ = p.in.Close() // which ends it
	_ = p.cmd.Wait()
	_ = os.RemoveAll(p.folder)
}
