package linalg

// Select returns what would be x[k] after sorting, by quickselect. It reorders x.
func Select(x []float32, k int) float32 {
	for {
		last, less, equal := len(x)-1, 0, 0
		x[k], x[last] = x[last], x[k]
		pivot := x[last]
		for i, v := range x[:last] { // always swapping leaves no branch to mispredict
			x[i], x[less] = x[less], v
			less += count(v < pivot)
			equal += count(v == pivot)
		}
		switch {
		case k < less:
			x = x[:less]
		case k <= less+equal:
			return pivot
		default:
			x, k = x[less:last], k-less-1
		}
	}
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
