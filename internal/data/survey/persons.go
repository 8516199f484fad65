package survey

import (
	"regexp"

	"github.com/dploda/dploda/internal/data/table"
)

// This file weighs a sign of people against units that the owner has chosen. Such a sign is minor, unless the owner
// also declares that the units are persons and the sign is hard to explain otherwise.

// surePerson matches the names of columns and arrays that hardly hold anything but persons. A column "case" may
// tell cases from controls, and "visit_no" begins anew for each patient.
var surePerson = regexp.MustCompile(`^(train|test)?(patient|subject|person|participant|donor|individual|mrn|pid)(s|id|no|nr|nummer|number|name|code|key)*(train|test)?$`)

// NamesPersons reports whether a column or an array of this name hardly holds anything but persons.
func NamesPersons(name string) bool { return surePerson.MatchString(plain(name)) }

var placeholder = regexp.MustCompile(`(?i)^(anon[^0-9]*|de-?id[^0-9]*|unknown|none|missing|removed|redacted|x+|\*+|0+|-1|[-?.])$`)

// Nobody reports whether an id is what programs write in place of one.
func Nobody(id string) bool { return id == "" || table.Missing(id) || placeholder.MatchString(id) }

// Contradicted reports whether the files contradict that the units are persons. people has each file's person by some
// sign, and sure says that the sign is named like persons.
func (g Grouping) Contradicted(people []string, sure bool) bool {
	unitsOf := map[string]map[int]struct{}{}
	for i, person := range people {
		if Nobody(person) {
			continue
		}
		if unitsOf[person] == nil {
			unitsOf[person] = map[int]struct{}{}
		}
		unitsOf[person][g.Units[i]] = struct{}{}
	}
	var named, inCrowds, divided int
	for _, person := range people {
		units := len(unitsOf[person])
		if units > 0 {
			named++
		}
		if units > 1 {
			divided++
		}
		if units >= FewOfAPerson {
			inCrowds++
		}
	}
	// One id for all is an anonymiser's. Values that mostly span many units are sites, batches or counters.
	return divided > 0 && len(unitsOf) > 1 && (sure || 2*inCrowds <= named)
}

// minor reports whether a sign that some people lie in several units only warns.
func (g Grouping) minor(people []string, sure bool) bool {
	return g.Declared && !(g.Persons && g.Contradicted(people, sure))
}
