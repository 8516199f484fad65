//go:build !amd64

package clip

import "github.com/dploda/dploda/internal/device/cpu/kernel"

func roundedSquares(x []float32) [kernel.Lanes]uint64 { return roundedSquaresPortable(x) }
