package layout

import (
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// UnitPattern finds the name of a unit in the name of a file.
type UnitPattern struct{ path *regexp.Regexp }

// ParseUnitPattern reads data.unit_pattern. UNIT and * match as little as they can within one
// name, and a pattern with slashes matches the end of a path.
func ParseUnitPattern(pattern string) (UnitPattern, error) {
	if !strings.Contains(pattern, "UNIT") || strings.Contains(pattern, "UNITUNIT") || strings.Contains(pattern, "UNIT*") || strings.Contains(pattern, "*UNIT") {
		return UnitPattern{}, fmt.Errorf("data.unit_pattern must hold UNIT, and not next to a * or another UNIT, as in UNIT_slice*, unlike %q", pattern)
	}
	expression := strings.NewReplacer(`\*`, `[^/]*?`, "UNIT", `([^/]+?)`).Replace(regexp.QuoteMeta(norm.NFC.String(pattern)))
	path, err := regexp.Compile(`(?i)(?:^|/)` + expression + `$`)
	return UnitPattern{path}, err
}

// Match is the unit in a path, or "" if the path does not match. Slashes join the parts of several UNITs.
func (p UnitPattern) Match(at string) string {
	if found := p.path.FindStringSubmatch(norm.NFC.String(at)); found != nil {
		return strings.Join(found[1:], "/")
	}
	return ""
}
