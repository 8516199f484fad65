package kernel

// ArgMinMax returns the first indices of the least and of the greatest value. With a NaN in x, they are any indices.
func ArgMinMax(x []float32) (low, high int) {
	whole := len(x) / Lanes * Lanes
	if active == portable {
		whole = 0
	}
	if whole > 0 {
		var lows, highs [Lanes]float32
		assembly().flat[opMinMax].run(&flatArgs{dst: &lows[0], x: &x[0], y: &highs[0], n: whole / Lanes})
		least, greatest := lows[0], highs[0]
		for lane := range lows { // min and max are slower, for they must handle NaN
			least, greatest = choose(lows[lane] < least, lows[lane], least), choose(highs[lane] > greatest, highs[lane], greatest)
		}
		low, high = findInLanes(x[:whole], &lows, least), findInLanes(x[:whole], &highs, greatest)
	}
	for i := whole; i < len(x); i++ {
		if x[i] < x[low] {
			low = i
		} else if x[i] > x[high] {
			high = i
		}
	}
	return low, high
}

// findInLanes returns the first index of a value, and looks only in the lanes whose extreme it is.
func findInLanes(x []float32, extremes *[Lanes]float32, value float32) int {
	first := len(x) - 1
	for lane, extreme := range extremes {
		for i := lane; extreme == value && i < first; i += Lanes {
			if x[i] == value {
				first = i
			}
		}
	}
	return first
}
