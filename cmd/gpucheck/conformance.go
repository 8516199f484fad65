package main

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cuda"
)

// conformanceLanes are few: the reference computes each of them in float64.
const conformanceLanes = 4

func conformanceChecks(o *options) []check {
	cases, float32s := append(conformance.Cases(), conformance.GPUCases()...), append(conformance.Float32Cases(), conformance.Denoising())
	if o.small {
		cases, float32s = cases[:12], float32s[len(float32s)-2:]
	}
	var checks []check
	for _, p := range precisions {
		within := conformance.Float32
		if p == cuda.BFloat16 {
			within = conformance.BFloat16
		}
		add := func(name string, f func(conformance.T, device.Device, conformance.Tolerances)) {
			checks = append(checks, inPrecision(p, name, func(s *testbed) (any, string, error) {
				dev, err := s.device(p, conformanceLanes)
				if err != nil {
					return nil, "", err
				}
				return nil, "", judge(func(t conformance.T) { f(t, dev, within) })
			}))
		}
		for _, c := range cases {
			add(c.Name, func(t conformance.T, dev device.Device, within conformance.Tolerances) {
				conformance.Check(t, dev, c, within)
			})
		}
		for _, c := range float32s {
			add(c.Name, c.Check)
		}
	}
	return checks
}

// verdict is a conformance.T outside of tests.
type verdict struct{ err error }

func (*verdict) Helper()    {}
func (*verdict) Log(...any) {}

func (v *verdict) Fatal(args ...any) {
	v.err = errors.New(fmt.Sprint(args...))
	runtime.Goexit()
}

func (v *verdict) Fatalf(format string, args ...any) { v.Fatal(fmt.Sprintf(format, args...)) }

// judge returns why a check failed.
func judge(f func(conformance.T)) error {
	v := &verdict{}
	done := make(chan struct{})
	go func() { // which Fatal ends
		defer close(done)
		f(v)
	}()
	<-done
	return v.err
}
