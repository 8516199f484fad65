package main

import (
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
)

// gpuShare returns what tells for which share of the time from now on a GPU has had work, on average; nil without a GPU.
func gpuShare() func() float64 {
	gpu, ok := choice.Current().(device.Timed)
	if !ok {
		return nil
	}
	began, before := time.Now(), gpu.Busy()
	return func() float64 { return float64(gpu.Busy()-before) / float64(time.Since(began)) }
}
