package cells

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
)

type rows = map[string]attributes.Row

var cases = []struct {
	column attributes.Column
	want   rows
}{
	{attributes.Column{Kind: attributes.Binary, Values: []string{"0", "1"}}, rows{"1.0": {1}, " No": {0}, "-1.0": {-1}, "": {-1}, "NaN": {-1}, "2": nil}},
	{attributes.Column{Kind: attributes.Binary, Values: []string{"0", "1"}, Empty: "no", Uncertain: "1"}, rows{"-1": {1}, "": {0}}},
	{attributes.Column{Kind: attributes.Binary, Values: []string{"-1", "1"}}, rows{"-1.0": {0}, "1": {1}, "": {-1}}},
	{attributes.Column{Kind: attributes.Category, Values: []string{"NA", "é"}}, rows{"NA": {0}, "e\u0301": {1}, "n/a": {-1}, "nil": nil}},
	{attributes.Column{Kind: attributes.Category, Values: []string{"a", "rest"}, Other: "rest"}, rows{"b": {1}, "": {-1}}},
	{attributes.Column{Kind: attributes.Binned, Bins: []float64{40, 60}}, rows{"39,5": {0}, "40": {1}, "060Y": {2}, "060M": {0}, "40-60": {1}, "inf": nil, "1,000": nil}},
	{attributes.Column{Kind: attributes.Items, Values: []string{"a", "b"}, Separator: "|", None: "No Finding"}, rows{"b | a": {1, 1}, "No Finding": {0, 0}, "": {-1, -1}, "a|c": nil}},
	{attributes.Column{Kind: attributes.Items, Values: []string{"a", "b"}, Separator: ",", Empty: "no", Other: "unknown"}, rows{"['c', 'b']": {0, 1}, "[]": {0, 0}, "": {0, 0}}},
}

// Version 2 reads these, too.
var later = []struct {
	column      attributes.Column
	want, first rows
}{
	{attributes.Column{Kind: attributes.Binned, Bins: []float64{0.7, 40, 60}, Missing: []string{"-1"}},
		rows{">89": {3}, "≥ 60": {3}, "90+": {3}, "90 or older": {3}, "<0.7": {0}, "<=0.7": nil, ">50": nil, "40–49": {2}, "30-50": nil, "-1.0": {-1}, "-2": {0}, "0,143": {0}, "1 250": {3}, "0.699999988079071": {1}, "5 mm": nil},
		rows{">89": nil, "0,143": nil, "0.699999988079071": {0}}},
	{attributes.Column{Kind: attributes.Binned, Bins: []float64{2, 1000}, Decimal: ",", Symbol: "€"}, rows{"1,250": {0}, "1.250": {2}, "1.250,50 €": {2}, "€3": {1}, "3 $": nil}, nil},
	{attributes.Column{Kind: attributes.Binned, Bins: []float64{2, 50}, Decimal: ".", Symbol: "%"}, rows{"1,250": {2}, "1.250": {0}, "12,34,567": {2}, "45 %": {1}, ">99%": {2}}, nil},
	{attributes.Column{Kind: attributes.Category, Values: []string{"ER+", "ER-", "Aa", "AA", "cold weld"}}, rows{"er-": {1}, "AA": {3}, "aa": nil, "Cold_Weld": {4}, "cold\nweld": {4}}, rows{"er-": nil}},
	{attributes.Column{Kind: attributes.Items, Values: []string{"Mass", "pleural effusion"}, Separator: ",", None: "No Finding", Other: "unknown"},
		rows{"mass": {1, 0}, "no finding": {0, 0}, "('Mass',)": {1, 0}, "()": {0, 0}, "['Mass' 'pleural effusion']": {1, 1}, `{Mass,"pleural effusion"}`: {1, 1}, `c("Mass", "x")`: {1, 0},
			"array(['Mass'], dtype=object)": {1, 0}, "[np.str_('Mass')]": {1, 0}, "pleural effusion\r\nMass": {1, 1}, `["\u004dass"]`: {1, 0}, "['x, Mass']": {0, 0}},
		rows{"mass": {0, 0}, "('Mass',)": {0, 0}, "['x, Mass']": {1, 0}}},
}

func TestParse(t *testing.T) {
	check := func(c attributes.Column, version int, want rows) {
		for cell, want := range want {
			if got := NewParser(c, version).Parse(cell); !slices.Equal(got, want) {
				t.Errorf("%q in %+v is %v in version %d, want %v", cell, c, got, version, want)
			}
		}
	}
	for _, c := range cases {
		check(c.column, 0, c.want)
		check(c.column, 2, c.want)
	}
	for _, c := range later {
		check(c.column, 0, c.first)
		check(c.column, 2, c.want)
	}
}

// A row fits its schema, and depends on no cell before it.
func FuzzParse(f *testing.F) {
	var columns []attributes.Column
	add := func(c attributes.Column, seeds rows) {
		columns = append(columns, c)
		for cell := range seeds {
			f.Add(cell, "a|b")
		}
	}
	for _, c := range cases {
		add(c.column, c.want)
	}
	for _, c := range later {
		add(c.column, c.want)
	}
	f.Fuzz(func(t *testing.T, cell, before string) {
		for _, c := range columns {
			for _, version := range []int{0, 2} {
				p, schema := NewParser(c, version), attributes.Columns{c}.Schema()
				p.Parse(before)
				row := p.Parse(cell)
				fits := slices.EqualFunc(row, schema, func(level int16, a attributes.Attribute) bool {
					return level >= attributes.Unknown && int(level) < len(a.Values)
				})
				if !fits && (row != nil || c.Other != "") || !slices.Equal(row, NewParser(c, version).Parse(cell)) {
					t.Errorf("%+v gives %v", c, row)
				}
			}
		}
	})
}

func TestRoundingErrorsAreNoDigits(t *testing.T) {
	for cell, want := range map[string]string{"0.10000000000000001": "0.1", "0.30000000000000004": "0.3", "0.100000001490116": "0.1", "17.9999999999999": "17.9999999999999"} {
		if got := Clean(cell); got != want {
			t.Errorf("%s is read as %s", cell, got)
		}
	}
}
