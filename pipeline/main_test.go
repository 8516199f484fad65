package pipeline

import (
	"flag"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "4") // a short run waits for fsync about as long as it computes
	os.Exit(m.Run())
}
