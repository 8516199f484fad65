package sampling

import (
	"os"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(2)
	os.Exit(m.Run())
}
