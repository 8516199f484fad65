package cells

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/attributes"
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

func TestParse(t *testing.T) {
	for _, c := range cases {
		for cell, want := range c.want {
			if got := NewParser(c.column).Parse(cell); !slices.Equal(got, want) {
				t.Errorf("%q in %+v is %v, want %v", cell, c.column, got, want)
			}
		}
	}
}

// A row fits its schema, and depends on no cell before it.
func FuzzParse(f *testing.F) {
	for _, c := range cases {
		for cell := range c.want {
			f.Add(cell, "a|b")
		}
	}
	f.Fuzz(func(t *testing.T, cell, before string) {
		for _, c := range cases {
			p, schema := NewParser(c.column), attributes.Columns{c.column}.Schema()
			p.Parse(before)
			row := p.Parse(cell)
			fits := slices.EqualFunc(row, schema, func(level int16, a attributes.Attribute) bool {
				return level >= attributes.Unknown && int(level) < len(a.Values)
			})
			if !fits && (row != nil || c.column.Other != "") || !slices.Equal(row, NewParser(c.column).Parse(cell)) {
				t.Errorf("%+v gives %v", c.column, row)
			}
		}
	})
}
