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
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/unet"
)

// comparison is a work here and in PyTorch, measured in turn; the rates are medians, in images a second.
type comparison struct {
	Net        string             `json:"net"`
	Work       string             `json:"work"`
	MicroBatch int                `json:"micro_batch"`       // of dploda
	TorchBatch int                `json:"torch_micro_batch"` // noised images that PyTorch computes at once
	Copies     int                `json:"copies,omitempty"`
	Dploda     float64            `json:"dploda_images_per_second"`
	PyTorch    float64            `json:"torch_images_per_second"` // of its fastest way
	Ratio      float64            `json:"ratio"`
	Version    string             `json:"torch"`
	Ways       map[string]float64 `json:"ways"`
	Failed     map[string]string  `json:"failed,omitempty"` // ways, with the reason
}

// A peer is a process of PyTorch that has prepared a work, or why there is none.
type peer struct {
	net
	work    string
	process *pytorch
	failed  map[string]string
	err     error
}

// peers are the works that are compared: fine-tuning and sampling, on the networks that users adapt.
func (o *options) peers() (peers []*peer) {
	for _, n := range o.nets() {
		for _, work := range []string{finetune, sample} {
			if n.torchBatch > 0 {
				peers = append(peers, &peer{net: n, work: work})
			}
		}
	}
	return peers
}

func torchChecks(o *options) (checks []check) {
	peers := o.peers()
	for i, p := range peers {
		checks = append(checks, check{p.name + " " + p.work, func(s *testbed) (any, string, error) {
			if p.process == nil && p.err == nil {
				s.prepare(peers[i:])
			}
			if p.process == nil {
				return nil, "not compared: " + p.err.Error(), errNotRun
			}
			defer p.process.end()
			c, err := s.compare(p)
			if err != nil {
				return nil, "", err
			}
			return c, fmt.Sprintf("%s %s: dploda %.0f images/s, PyTorch %s %.0f, ratio %.2f", p.name, p.work, c.Dploda, c.Version, c.PyTorch, c.Ratio), nil
		}})
	}
	return checks
}

// prepare has all peers compile at once, which takes each of them minutes of one core.
func (s *testbed) prepare(peers []*peer) {
	var all sync.WaitGroup
	for _, p := range peers {
		all.Go(func() {
			if p.process, p.err = s.startTorch(); p.err != nil {
				return
			}
			config := p.config
			config.InChannels = config.OutChannels // prototypes are a hundredth of the work
			p.err = p.process.ask(torchTask{Work: p.work, Config: &config, Images: p.torchBatch, Copies: p.copies, Rank: p.rank, Evaluations: evaluations(p.work)}, &p.failed)
		})
	}
	all.Wait()
}

func (s *testbed) compare(p *peer) (*comparison, error) {
	if p.err != nil {
		return nil, p.err
	}
	lanes := s.usualLanes()
	j, err := s.job(p.net, p.work, lanes)
	if err != nil {
		return nil, err
	}
	defer device.Close(j.exe.Executable)
	images, err := s.size(j, lanes)
	if err != nil {
		return nil, err
	}
	const rounds = 3
	ours, theirs := []float64{}, map[string][]float64{}
	for range rounds {
		seconds, _, err := s.median(j, images)
		if err != nil {
			return nil, err
		}
		var rates map[string]float64
		if err := p.process.ask(torchTask{Seconds: s.seconds}, &rates); err != nil {
			return nil, err
		}
		ours = append(ours, float64(images)/seconds)
		for way, rate := range rates {
			theirs[way] = append(theirs[way], rate)
		}
	}
	if len(theirs) == 0 {
		return nil, fmt.Errorf("no way of PyTorch works: %v", p.failed)
	}
	median := func(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[rounds/2] }
	c := &comparison{
		Net: p.name, Work: p.work, MicroBatch: lanes, TorchBatch: p.torchBatch, Dploda: median(ours), Version: p.process.version,
		Ways: map[string]float64{}, Failed: p.failed,
	}
	if p.work == finetune {
		c.Copies = p.copies
	}
	for way, rates := range theirs {
		c.Ways[way] = median(rates)
		c.PyTorch = max(c.PyTorch, c.Ways[way])
	}
	c.Ratio = c.Dploda / c.PyTorch
	return c, nil
}

func evaluations(work string) int {
	if work == sample {
		return solverSteps
	}
	return 1
}

// torchScripts are PyTorch's side of the comparison: torch_gpu.py is started, the others are imported.
//
//go:embed torch_*.py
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
	Seconds     float64      `json:"seconds,omitempty"`
}

func (s *testbed) startTorch() (*pytorch, error) {
	folder, err := os.MkdirTemp("", "gpucheck")
	if err != nil {
		return nil, err
	}
	p := &pytorch{folder: folder, cmd: exec.Command(s.python, "torch_gpu.py")}
	if err := os.CopyFS(folder, torchScripts); err != nil {
		return nil, err
	}
	p.cmd.Dir, p.cmd.Stderr = folder, &p.said
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.out = bufio.NewReader(out)
	if err := p.cmd.Start(); err != nil {
		return nil, err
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
		return nil, err
	}
	p.version = hello.Torch
	return p, nil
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

func (p *pytorch) end() {
	_ = p.in.Close() // which ends it
	_ = p.cmd.Wait()
	_ = os.RemoveAll(p.folder)
}
