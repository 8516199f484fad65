package cells

import (
	"math"
	"regexp"
	"sort"
	"strconv"
	"strings"
)

// A Notation is how a column writes numbers.
type Notation struct {
	// Decimal is "." or ",". Without it 1.234 has a decimal point, and 1,234 is not read.
	Decimal string
	Symbol  string // may stand before or behind each number, such as % or mm
}

var (
	dicomAge = regexp.MustCompile(`^\d{3}[DWMY]$`)
	perYear  = map[byte]float64{'D': 365.25, 'W': 365.25 / 7, 'M': 12, 'Y': 1}

	// With a symbol, as a currency before the number or anything without digits behind it.
	withSymbol = regexp.MustCompile(`^(-?)(\p{Sc}?) ?([-+]?[\d.,](?:[\d.,' ]*\d)?(?:[eE][-+]?\d+)?) ?([%‰°\p{Sc}\pL][\pL%°/²³. ]*)?$`)
	// The groups of thousands beside each decimal sign.
	grouped = map[string]*regexp.Regexp{
		".": regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(([,' ]\d{3})+|(,\d\d)+,\d{3})(\.\d*)?$`),
		",": regexp.MustCompile(`^[-+]?[1-9]\d{0,2}([.' ]\d{3})+(,\d*)?$`),
	}
	ungroup   = map[string]*strings.Replacer{".": strings.NewReplacer(",", "", "'", "", " ", ""), ",": strings.NewReplacer(".", "", "'", "", " ", "")}
	plainSign = strings.NewReplacer("−", "-", "–", "-", "’", "'", "≥", ">=", "≤", "<=")
)

// Number reads a finite number, or a DICOM age such as 058Y in years.
func (n Notation) Number(cell string) (float64, bool) {
	if dicomAge.MatchString(cell) {
		x, err := strconv.Atoi(cell[:3])
		return float64(x) / perYear[cell[3]], err == nil
	}
	digits, symbol := CutSymbol(cell)
	if symbol != "" && !strings.EqualFold(symbol, n.Symbol) {
		return 0, false
	}
	x, point := inNotation(digits, ".")
	y, comma := inNotation(digits, ",")
	switch {
	case !point:
		return y, comma
	case comma && n.Decimal == ",":
		return y, true
	}
	return x, n.Decimal != "" || !comma || !strings.Contains(digits, ",")
}

// CutSymbol parts a cell such as "45 %". Both parts are empty if it is no number in any notation.
func CutSymbol(cell string) (digits, symbol string) {
	m := withSymbol.FindStringSubmatch(plainSign.Replace(cell))
	if m == nil {
		return "", ""
	}
	return m[1] + m[3], m[2] + m[4]
}

// Decimals are the decimal signs with which a cell is a number: ".", "," or, where they give different numbers, both.
// It is "" where the sign makes no difference.
func Decimals(cell string) string {
	digits, _ := CutSymbol(cell)
	x, point := inNotation(digits, ".")
	y, comma := inNotation(digits, ",")
	switch {
	case point && comma && x != y:
		return ".,"
	case point == comma:
		return ""
	case point:
		return "."
	}
	return ","
}

func inNotation(digits, decimal string) (float64, bool) {
	if grouped[decimal].MatchString(digits) {
		digits = ungroup[decimal].Replace(digits)
	} else if decimal == "," && strings.Contains(digits, ".") {
		return 0, false
	}
	x, err := strconv.ParseFloat(strings.Replace(digits, decimal, ".", 1), 64)
	return x, err == nil
}

var (
	lowerBound = regexp.MustCompile(`(?i)^(?:(?:>=?|over|above) ?(.+)|(.+?) ?(?:\+|(?:or|and) (?:older|over|more|above)))$`)
	upperBound = regexp.MustCompile(`(?i)^(<=?|under|below) ?(.+)$`)
	span       = regexp.MustCompile(`^(.*\d) ?(?:-|to) ?(.*\d.*)$`)
)

// Ends are the texts of the least and the greatest number that a cell such as 58, >89 or 40-49 stands for.
// An open end is "". The greatest is excluded unless closed is set.
func Ends(cell string) (low, high string, closed bool) {
	cell = plainSign.Replace(cell)
	if digits, _ := CutSymbol(cell); digits != "" && !lowerBound.MatchString(cell) {
		return cell, cell, true
	}
	if m := lowerBound.FindStringSubmatch(cell); m != nil {
		return m[1] + m[2], "", false
	}
	if m := upperBound.FindStringSubmatch(cell); m != nil {
		return "", m[2], m[1] == "<="
	}
	if m := span.FindStringSubmatch(cell); m != nil {
		return m[1], m[2], false // as the bins are named
	}
	return cell, cell, true
}

// Range is Ends in numbers, which are infinite at an open end.
func (n Notation) Range(cell string) (low, high float64, closed, ok bool) {
	from, to, closed := Ends(cell)
	low, high, ok = math.Inf(-1), math.Inf(1), from+to != ""
	if ok && from != "" {
		low, ok = n.Number(from)
	}
	if ok && to != "" {
		high, ok = n.Number(to)
	}
	return low, high, closed, ok && low <= high
}

// bin is the one that holds all numbers that a cell stands for.
func (n Notation) bin(cell string, edges []float64) (int, bool) {
	low, high, closed, ok := n.Range(cell)
	if !ok {
		return 0, false
	}
	i := binOf(low, edges)
	return i, i == len(edges) || high < edges[i] || high == edges[i] && !closed
}

func binOf(x float64, edges []float64) int {
	return sort.Search(len(edges), func(i int) bool { return x < edges[i] })
}

// shortest undoes the widening of a float32, by which 0.7 becomes 0.699999988079071, and the 17 digits of 0.10000000000000001.
func shortest(cell string) string {
	if len(cell) < 16 || !strings.Contains(cell, ".") {
		return cell
	}
	x, err := strconv.ParseFloat(cell, 64)
	if err != nil {
		return cell
	}
	asExcel := func(x float64) string { return strconv.FormatFloat(x, 'e', 14, 64) } // which keeps 15 digits
	if asExcel(float64(float32(x))) == asExcel(x) {
		return strconv.FormatFloat(x, 'f', -1, 32)
	}
	x, _ = strconv.ParseFloat(asExcel(x), 64)
	return strconv.FormatFloat(x, 'f', -1, 64)
}
