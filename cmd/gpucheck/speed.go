package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
)

// speed is a work's rate. An image of fine-tuning counts all of its copies.
type speed struct {
	Net             string         `json:"net"`
	Work            string         `json:"work"`
	Device          string         `json:"device"` // its kind
	Precision       cuda.Precision `json:"precision"`
	MicroBatch      int            `json:"micro_batch"`
	Copies          int            `json:"copies,omitempty"`
	Images          int            `json:"images"` // of the step that was measured
	Steps           int            `json:"steps"`  // measured; the figures are of the median one
	ImagesPerSecond float64        `json:"images_per_second"`
	// WholeImages and WholeSeconds are the size and the time of the recipe's whole step. If a smaller step was
	// measured, the time is scaled.
	WholeImages   int     `json:"whole_images"`
	WholeSeconds  float64 `json:"whole_seconds"`
	Scaled        bool    `json:"scaled"`
	GFLOPPerImage float64 `json:"gflop_per_image"`
	TFLOPS        float64 `json:"tflops"` // by the direct count, of all time
	StreamBytes   int64   `json:"stream_bytes"`
	WeightBytes   int64   `json:"weight_bytes"`
	Busy          float64 `json:"busy"` // the share of the time in which the GPU ran ops
}

// speedChecks begin with one figure of each work on each network.
func speedChecks(o *options) []check {
	batches := []int{256, 128, 512}
	if o.small {
		batches = []int{2}
	}
	var checks []check
	for _, lanes := range batches {
		for _, n := range o.nets() {
			if n.lanes > 0 && lanes != batches[0] {
				continue
			}
			lanes := min(lanes, cmp.Or(n.lanes, lanes))
			for _, work := range n.works {
				checks = append(checks, check{fmt.Sprintf("%s %s %d", n.name, work, lanes), func(s *testbed) (any, string, error) {
					v, err := s.measure(n, work, lanes)
					if errors.Is(err, device.ErrNoRoom) {
						return nil, fmt.Sprintf("%s %s: micro-batches of %d do not fit the GPU's memory", n.name, work, lanes), nil
					}
					if v == nil {
						return nil, "", err
					}
					return v, v.String(), err
				}})
			}
		}
	}
	return checks
}

func (s *testbed) measure(n net, work string, lanes int) (*speed, error) {
	j, err := s.job(n, work, lanes)
	if err != nil {
		return nil, err
	}
	images, err := s.size(j, lanes)
	if err != nil {
		return nil, err
	}
	seconds, steps, err := s.median(j, images)
	if err != nil {
		return nil, err
	}
	m := j.exe.Memory()
	v := &speed{
		Net: n.name, Work: work, Device: j.device, Precision: s.precision, MicroBatch: lanes, Images: images, Steps: steps, ImagesPerSecond: float64(images) / seconds,
		WholeImages: j.whole, WholeSeconds: seconds * float64(j.whole) / float64(images), Scaled: images != j.whole,
		GFLOPPerImage: j.runs * float64(j.list.FLOPs()) / 1e9, StreamBytes: m.ArenaPerStream + m.GradientPerStream, WeightBytes: m.Weights,
	}
	if work == finetune {
		v.Copies = n.copies
	}
	v.TFLOPS = v.ImagesPerSecond * v.GFLOPPerImage / 1e3
	times, err := j.opTimes()
	if err != nil {
		return v, fmt.Errorf("the ops cannot be timed: %w", err) // the rate stands
	}
	for _, seconds := range times {
		v.Busy += seconds / float64(lanes) * j.runs * v.ImagesPerSecond
	}
	return v, nil
}

// size warms up and returns how many images a measured step has: a whole step's, unless
// that takes too long.
func (s *testbed) size(j *job, lanes int) (int, error) {
	least := min(j.whole, streams*lanes)
	if err := j.step(context.Background(), least); err != nil {
		return 0, err
	}
	began := time.Now()
	err := j.step(context.Background(), least)
	longest := 3 * s.seconds
	if groups := int(longest / time.Since(began).Seconds()); groups < j.whole/least {
		return least * max(1, groups), err
	}
	return j.whole, err
}

// median takes steps for the time of a measurement and returns the seconds of the median
// one.
func (s *testbed) median(j *job, images int) (float64, int, error) {
	var seconds []float64
	for began := time.Now(); len(seconds) == 0 || time.Since(began).Seconds() < s.seconds; {
		step := time.Now()
		if err := j.step(context.Background(), images); err != nil {
			return 0, 0, err
		}
		seconds = append(seconds, time.Since(step).Seconds())
	}
	slices.Sort(seconds)
	return seconds[len(seconds)/2], len(seconds), nil
}

func (v *speed) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s, micro-batch %d: %.0f images/s, %.1f TFLOP/s, GPU busy %.0f%%", v.Net, v.Work, v.MicroBatch, v.ImagesPerSecond, v.TFLOPS, 100*v.Busy)
	if v.Work == finetune {
		fmt.Fprintf(&b, "; a step of %d x %d copies %.2f s", v.WholeImages, v.Copies, v.WholeSeconds)
		if v.Scaled {
			fmt.Fprintf(&b, " (scaled from %d)", v.Images)
		}
	}
	return b.String()
}
