package survey

import (
	"fmt"
	"slices"
	"strings"
)

// judgeLists asks about cells that list several labels, each of which also stands alone or in other lists.
func (p *Proposal) judgeLists(classes []string) {
	for _, separator := range []string{"|", ";", ",", "+", " "} {
		lists, uses, alone := make([][]string, len(classes)), map[string]int{}, map[string]bool{}
		for i, class := range classes {
			for part := range strings.SplitSeq(class, separator) {
				part = strings.Trim(part, ` []'"`)
				lists[i] = append(lists[i], part)
				uses[part]++
			}
			if len(lists[i]) == 1 {
				alone[lists[i][0]] = true
			}
		}
		unique := func(part string) bool { return !alone[part] && (separator != "|" || uses[part] == 1) }
		if i := slices.IndexFunc(lists, func(parts []string) bool { return len(parts) > 1 && !slices.ContainsFunc(parts, unique) }); i >= 0 {
			p.OfClasses = fmt.Sprintf("the column %q of %s has several labels in a cell, such as %q, but an image has one class, so each of the %d combinations would be a class. "+
				"Add a column with one class for each image, such as whether it has one finding, and name that with --label; or name the combinations to train on with --class NAME, and data.unusable: leave_out skips the rest",
				p.Layout.Table.Label, p.Layout.Table.File, classes[i], len(classes))
			return
		}
	}
}
