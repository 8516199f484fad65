//go:build cuda && !simulated

package choice

import "github.com/dploda/dploda/internal/device/cuda/driver"

const simulated = false

var openDriver = driver.Open
