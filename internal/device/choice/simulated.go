//go:build simulated

package choice

import (
	"fmt"
	"os"

	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
)

// simulated GPUs take no self-check, which they would fail, and serve no cluster.
const simulated = true

// simulationVariable is read only by a build with the tag simulated: the number of its GPUs, and their time for a lane, as in 8,1ms.
const simulationVariable = "DPLODA_SIMULATION"

func openDriver(string) (*driver.Table, error) {
	m, err := simulation.Parse(os.Getenv(simulationVariable))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", simulationVariable, err)
	}
	return m.Driver(), nil
}
