package runner

import (
	"os"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(4)
	os.Exit(m.Run())
}
