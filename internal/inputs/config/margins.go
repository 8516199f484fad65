package config

import (
	"slices"
	"strconv"
	"strings"
)

// Margins are percentages of an image's height and width, such as top=12,left=5.
type Margins string

// MarginsForm continues a sentence that begins with the key or flag.
const MarginsForm = "must be percentages for some of top, bottom, left and right, such as top=12,left=5, that leave some of the image"

// Percent returns the margins at the top, bottom, left and right.
func (m Margins) Percent() (sides [4]float64, ok bool) {
	for part := range strings.SplitSeq(string(m), ",") {
		name, value, _ := strings.Cut(part, "=")
		side := slices.Index([]string{"top", "bottom", "left", "right"}, strings.TrimSpace(name))
		percent, err := strconv.ParseFloat(strings.Trim(value, " %"), 64)
		if side < 0 || err != nil || !(percent >= 0) || sides[side] != 0 {
			return [4]float64{}, m == ""
		}
		sides[side] = percent
	}
	return sides, max(sides[0]+sides[1], sides[2]+sides[3]) < 100
}
