package cohort_test

import (
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(4) // the tests wait for the tags to be durable
	m.Run()
}
