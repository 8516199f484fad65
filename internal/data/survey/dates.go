package survey

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
)

// Many images share a year or a month, and that does not make them one person's. But a patient may have the number 2007
// too, so only the names of a whole collection can tell dates from ids.

const (
	year      = `(?:19[5-9]|20[0-3])\d`
	month     = `(?:0[1-9]|1[0-2]|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})`
	day       = `(?:0[1-9]|[12]\d|3[01])`
	separator = `[-_./ ]?`
)

// date matches a day, a month or a year as its first group.
var date = regexp.MustCompile(`(?i)(?:^|[^0-9])(` +
	year + separator + month + `(?:` + separator + day + `)?|` +
	`(?:` + day + separator + `)?` + month + separator + `(?:` + day + separator + `)?` + year + `|` +
	year + `)(?:[^0-9]|$)`)

// nearlyAll reports whether nine in ten names have some property.
func nearlyAll(names []string, has func(string) bool) bool {
	return 10*len(slices.DeleteFunc(slices.Clone(names), has)) <= len(names)
}

// areDates reports whether folders are named after dates. A date may begin in the folders above, as in 2019/03.
func areDates(folders []string) bool {
	return nearlyAll(folders, func(folder string) bool {
		all := date.FindAllStringSubmatchIndex(folder, -1)
		if all == nil || personName.MatchString(path.Base(folder)) {
			return false
		}
		start, end := all[len(all)-1][2], all[len(all)-1][3]
		return end == len(folder) && (start == 0 || folder[start-1] == '/')
	})
}

// withoutDates replaces the date in each file's name by letters, if nine in ten names have a date.
func withoutDates(files []datadir.File) []datadir.File {
	masked, dated := slices.Clone(files), 0
	for i, f := range files {
		folder, name := path.Split(f.Path)
		at := date.FindStringSubmatchIndex(name)
		if at == nil || namesPerson(name, at[2]) {
			continue
		}
		dated++
		masked[i].Path = folder + name[:at[2]] + strings.Map(maskLetter, name[at[2]:at[3]]) + name[at[3]:]
	}
	if 10*dated < 9*len(files) {
		return files
	}
	return masked
}

// namesPerson reports whether the number at the index place in a name is marked as a person's, as in patient2007.
func namesPerson(name string, place int) bool {
	at := personInName.FindStringIndex(name)
	return at != nil && at[0] <= place && place < at[1]
}

func maskLetter(r rune) rune {
	if strings.ContainsRune("-_. ", r) {
		return r
	}
	return 'x'
}
