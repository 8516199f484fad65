package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
)

// Window says which values of an image are black and white: "0..4095" for all images, or each
// one's own: percentiles such as "0.5%..99.5%", WindowDICOM or WindowMinMax (dataset.Window).
type Window string

// Each image's own window.
const (
	WindowDICOM  Window = "dicom"
	WindowMinMax Window = "minmax"
)

var windowType = reflect.TypeFor[Window]()

// maxValue bounds the values of a window: samples have 16 bits and a slope.
const maxValue = 1 << 30

// Values returns the bounds of a fixed window such as 0..4095. For dicom and minmax, where each image has its own
// window, it returns zeros and true.
func (w Window) Values() (low, high int, ok bool) {
	if w == WindowDICOM || w == WindowMinMax {
		return 0, 0, true
	}
	if n, err := fmt.Sscanf(string(w), "%d..%d", &low, &high); n != 2 || err != nil {
		return 0, 0, false
	}
	return low, high, string(w) == fmt.Sprintf("%d..%d", low, high) && low < high && low >= -maxValue && high <= maxValue
}

var percentiles = regexp.MustCompile(`^(\d{1,2}(?:\.\d\d?)?)%?\.\.(\d{1,3}(?:\.\d\d?)?)%$`)

// Percentiles returns the bounds of a window such as 0.5%..99.5%, in hundredths of a percent.
func (w Window) Percentiles() (low, high int, ok bool) {
	m := percentiles.FindStringSubmatch(string(w))
	if m == nil {
		return 0, 0, false
	}
	hundredths := func(number string) int {
		v, _ := strconv.ParseFloat(number, 64) // the pattern has checked it
		return int(math.Round(100 * v))
	}
	low, high = hundredths(m[1]), hundredths(m[2])
	return low, high, low < high && high <= 100*100
}
