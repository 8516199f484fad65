package attributes

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/problem"
)

// Items is the kind of a Column whose cells are lists. Each of its values is an attribute of kind Item.
const Items Kind = "list"

// A Column declares how a column of the owner's table gives attributes. All of it is public.
type Column struct {
	Name      string    `yaml:"column" json:"column"`
	Kind      Kind      `yaml:"kind" json:"kind"`
	Values    []string  `yaml:"values,omitempty" json:"values,omitempty"` // of Binary: no, then yes
	Bins      []float64 `yaml:"bins,omitempty" json:"bins,omitempty"`     // the edges; each belongs to the bin above it
	Separator string    `yaml:"separator,omitempty" json:"separator,omitempty"`
	None      string    `yaml:"none,omitempty" json:"none,omitempty"`
	// Empty, Uncertain and Other say what such cells mean: UnknownWord or a value. By default the
	// first two are unknown, and an undeclared value makes its image unusable.
	Empty     string `yaml:"empty,omitempty" json:"empty,omitempty"`
	Uncertain string `yaml:"uncertain,omitempty" json:"uncertain,omitempty"`
	Other     string `yaml:"other,omitempty" json:"other,omitempty"`
	// Missing are cells that count as empty, such as -1 among ages.
	Missing []string `yaml:"missing,omitempty" json:"missing,omitempty"`
	// Decimal and Symbol say how the numbers of a Binned column are written: with "." or ",", and beside what, such as %.
	Decimal string `yaml:"decimal,omitempty" json:"decimal,omitempty"`
	Symbol  string `yaml:"symbol,omitempty" json:"symbol,omitempty"`
}

// UnknownWord is how owners write Unknown.
const UnknownWord = "unknown"

// Columns lists the columns of a table that give attributes.
type Columns []Column

// Schema is nil without columns.
func (all Columns) Schema() (s Schema) {
	for _, c := range all {
		if c.Kind != Items {
			s = append(s, Attribute{Name: c.Name, Kind: c.Kind, Values: c.Levels()})
			continue
		}
		list := &List{Column: c.Name, Separator: c.Separator, None: c.None}
		for _, item := range c.Values {
			s = append(s, Attribute{Name: item, Kind: Item, Values: c.Levels(), List: list})
		}
	}
	return s
}

// Levels are the values of each attribute that the column gives.
func (c Column) Levels() []string {
	if c.Kind == Items {
		return []string{"0", "1"}
	}
	if len(c.Bins) == 0 {
		return c.Values
	}
	edge := func(i int) string { return strconv.FormatFloat(c.Bins[i], 'f', -1, 64) }
	names, to := []string{"<" + edge(0)}, "-"
	if c.Bins[0] < 0 {
		to = " to "
	}
	for i := range c.Bins[1:] {
		names = append(names, edge(i)+to+edge(i+1))
	}
	return append(names, edge(len(c.Bins)-1)+"+")
}

// Spellings are the usual words for no and yes.
var Spellings = [][2]string{{"0", "1"}, {"no", "yes"}, {"false", "true"}, {"n", "y"}}

// Level is the index of a value among Levels, or Unknown. Yes and no may have any of their Spellings.
func (c Column) Level(value string) int16 {
	value = norm.NFC.String(value)
	i := slices.IndexFunc(c.Levels(), func(level string) bool { return norm.NFC.String(level) == value })
	for _, pair := range Spellings {
		if i < 0 && (c.Kind == Binary || c.Kind == Items) {
			i = slices.Index(pair[:], strings.ToLower(value))
		}
	}
	return int16(i)
}

// Check finds an impossible declaration. class is the column of the classes, if there is one.
func (all Columns) Check(class string) error {
	var names []string
	if class != "" {
		names = []string{class}
	}
	schema := all.Schema()
	if n := len(names) + len(schema); n > MaxLabels {
		return problem.ManyLabels.Errorf("there are %d labels, counting each item of a list, and at most %d are possible: leave some out", n, MaxLabels)
	}
	if n := schema.Indicators(); n > MaxIndicators {
		return problem.ManyLabels.Errorf("the labels have %d values in all, and at most %d are possible beside the classes: leave some out, or join rare ones", n, MaxIndicators)
	}
	for _, c := range all {
		if fault := c.problem(); fault != "" {
			return problem.BadDeclaration.Errorf("the column %q %s", c.Name, fault)
		}
		if names = append(names, c.Name); c.Kind == Items {
			names = append(names, c.Values...)
		}
	}
	if name, ok := repeated(names); ok {
		return problem.SameName.Errorf("%q names two labels: leave one out, or rename it in the table", name)
	}
	return nil
}

func (c Column) problem() string {
	list, binned := c.Kind == Items, c.Kind == Binned
	unprintable := func(name string) bool { return name == "" || strings.ContainsFunc(name, unicode.IsControl) }
	value, twice := repeated(append([]string{c.None}, c.Values...))
	switch {
	case unprintable(c.Name) || slices.ContainsFunc(c.Values, unprintable):
		return "needs a name and values that are not empty and have no control characters"
	case c.Kind != Category && c.Kind != Binary && !list && !binned:
		return fmt.Sprintf("must be of the kind category, binary, list or binned, not %q", c.Kind)
	case binned != (len(c.Bins) > 0) || binned == (len(c.Values) > 0):
		return "needs bins if it is binned, and values otherwise"
	case c.Kind == Binary && len(c.Values) != 2:
		return "needs two values: that for no, then that for yes"
	case c.Kind == Category && len(c.Values) < 2:
		return "has one value, so it tells no images apart: leave it out"
	case twice:
		return fmt.Sprintf("has the value %q twice", value)
	case list != (c.Separator != "") || !list && c.None != "":
		return "needs a separator if it is a list, and takes neither separator nor none otherwise"
	case !slices.Contains([]string{"", ".", ","}, c.Decimal):
		return fmt.Sprintf(`must have "." or "," as its decimal sign, not %q`, c.Decimal)
	case !binned && c.Decimal+c.Symbol != "":
		return "takes a decimal sign or a symbol only if it is binned"
	case list && slices.ContainsFunc(c.Values, func(item string) bool { return strings.Contains(item, c.Separator) }):
		return "has its separator within a value"
	}
	for i, edge := range c.Bins {
		if math.IsNaN(edge) || math.IsInf(edge, 0) || i > 0 && edge <= c.Bins[i-1] {
			return "needs finite, ascending edges as its bins, such as 40, 60"
		}
	}
	for _, meaning := range []string{c.Empty, c.Uncertain, c.Other} {
		switch level := c.Level(meaning); {
		case meaning == "" || meaning == UnknownWord:
		case list && level != 0:
			return fmt.Sprintf("is a list, so its empty, uncertain or other cells mean unknown or no, not %q", meaning)
		case level == Unknown:
			return fmt.Sprintf("has no value %q for its empty, uncertain or other cells: say unknown, or one of its values", meaning)
		}
	}
	return ""
}

func repeated(names []string) (string, bool) {
	seen := map[string]bool{}
	for _, name := range names {
		if name = norm.NFC.String(name); seen[name] {
			return name, true
		}
		seen[name] = true
	}
	return "", false
}
