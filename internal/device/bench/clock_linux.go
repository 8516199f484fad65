package bench

import (
	"time"

	"golang.org/x/sys/unix"
)

// processorTime says that ProcessTime is the processors' time.
const processorTime = true

// ProcessTime is the processor time of all threads.
func ProcessTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t); err != nil {
		panic(err) // this clock always exists
	}
	return time.Duration(t.Nano())
}
