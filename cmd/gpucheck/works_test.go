package main

import (
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/model/denoiser"
)

// TestOpsAreTimedOnNumbers: the stream whose ops are timed has worked, also where a step
// needs fewer than there are.
func TestOpsAreTimedOnNumbers(t *testing.T) {
	s := &testbed{options: &options{}, made: map[string]*trained{}}
	n, err := s.trained(tiny())
	if err != nil {
		t.Fatal(err)
	}
	j, err := n.job(pretrain, conformance.AsResident(cpu.New()))
	if err != nil {
		t.Fatal(err)
	}
	if err := j.step(context.Background(), 1); err != nil {
		t.Fatal(err)
	}
	gradient := make([]float32, j.list.Trainable())
	if err := j.exe.stream.AddGradient(gradient); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(gradient, func(v float32) bool { return v != 0 }) {
		t.Error("the ops of a stream are timed that has no images")
	}
}

func TestStableDiffusionHasThePublishedSize(t *testing.T) {
	params, err := denoiser.Parameters(stableDiffusion().network())
	must(t, err)
	size := 0
	for _, p := range params {
		size += p.Len()
	}
	if size != 859_520_964 {
		t.Errorf("it has %d parameters", size)
	}
}
