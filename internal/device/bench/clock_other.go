//go:build !linux

package bench

import "time"

// processorTime says that ProcessTime is not the processors' time.
const processorTime = false

var epoch = time.Now()

// ProcessTime is the wall clock.
func ProcessTime() time.Duration { return time.Since(epoch) }
