package cpu

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device"
)

// BenchmarkSplit reports how much faster all cores run one micro-batch than one core, by the clock.
// The two alternate, so that a shared machine slows both alike.
func BenchmarkSplit(b *testing.B) {
	for _, width := range []int{32, 128} {
		for _, pass := range []string{"forward", "adapters"} {
			b.Run(fmt.Sprintf("%s/%d", pass, width), func(b *testing.B) {
				net := &benchNet{Builder: device.NewBuilder(), width: width, rank: 4}
				_, loss := net.build()
				list := net.Forward
				if pass == "adapters" {
					list = func() (*device.OpList, error) { return net.Gradient(loss, device.PerExample) }
				}
				l, err := list()
				if err != nil {
					b.Fatal(err)
				}
				s := readyStream(b, l)
				seconds := func(threads int) float64 {
					s.Split(func() int { return threads })
					start := time.Now()
					if err := s.Run(); err != nil {
						b.Fatal(err)
					}
					return time.Since(start).Seconds()
				}
				cores := runtime.GOMAXPROCS(0)
				seconds(cores) // touches the memory
				var one, all float64
				for b.Loop() {
					one, all = one+seconds(1), all+seconds(cores)
				}
				b.ReportMetric(one/all, "speedup")
			})
		}
	}
}
