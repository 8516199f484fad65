package survey

import (
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/cells"
)

// separatorOf finds cells that list several labels, each of which also stands alone or in other lists. Without any it is "".
func separatorOf(values []string) string {
	for _, separator := range []string{"|", ";", ",", "+", " "} {
		lists, uses, alone := make([][]string, len(values)), map[string]int{}, map[string]bool{}
		for i, value := range values {
			lists[i] = cells.Split(value, separator)
			for _, part := range lists[i] {
				uses[part]++
			}
			if len(lists[i]) == 1 && !strings.Contains(value, separator) {
				alone[lists[i][0]] = true
			}
		}
		unique := func(part string) bool { return !alone[part] && (separator != "|" || uses[part] == 1) }
		if slices.ContainsFunc(lists, func(parts []string) bool { return len(parts) > 1 && !slices.ContainsFunc(parts, unique) }) {
			return separator
		}
	}
	return ""
}
