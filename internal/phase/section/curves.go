package section

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Curves say how well the direct classifier's probabilities tell each value of each label from the label's other values.
type Curves struct {
	Specificity float64 `json:"specificity"` // at which the sensitivities hold
	Rows        []Curve `json:"rows"`
	// Exact says that the counts have no noise.
	Exact bool `json:"exact,omitempty"`
}

// A Curve has the figures of one value. They are absent where too few units have the value, or lack it.
type Curve struct {
	Label string `json:"label"`
	Value string `json:"value"`
	// With and Without count the tested units. In a report they include noise, but are at least 0.
	With        float64 `json:"with"`
	Without     float64 `json:"without"`
	AUC         *Figure `json:"auc,omitempty"`
	Sensitivity *Figure `json:"sensitivity,omitempty"`
	// Threshold is the least probability of the value that counts as a finding at the specificity. Only exact figures have one.
	Threshold *float32 `json:"threshold,omitempty"`
}

// A Figure is a fraction with its interval.
type Figure struct {
	Value    float64  `json:"value"`
	Interval Interval `json:"interval"`
}

// Decimal formats the interval with two decimals, rounded outward.
func (i Interval) Decimal() string {
	return fmt.Sprintf("%.2f to %.2f", math.Floor(100*i[0])/100, math.Ceil(100*i[1])/100)
}

// Decimal writes the figure as AUCs are written.
func (f Figure) Decimal() string { return fmt.Sprintf("%.2f (%s)", f.Value, f.Interval.Decimal()) }

// Whole writes the value in whole percent.
func (f Figure) Whole() string { return fmt.Sprintf("%.0f %%", 100*f.Value) }

// Percent writes the figure as sensitivities are written.
func (f Figure) Percent() string { return fmt.Sprintf("%s (%s)", f.Whole(), f.Interval) }

// AtSpecificity names the specificity.
func (c *Curves) AtSpecificity() string {
	return fmt.Sprintf("at %.4g %% specificity", 100*c.Specificity)
}

// Measured reports whether some value has figures.
func (c *Curves) Measured() bool {
	return c != nil && slices.ContainsFunc(c.Rows, func(row Curve) bool { return row.AUC != nil })
}

// Text returns the first rows that have figures, for a terminal. It is empty for nil.
func (c *Curves) Text() string {
	const most = 16
	if c == nil {
		return ""
	}
	const heading = "direct classifier's AUC"
	if !c.Measured() {
		return fmt.Sprintf(SummaryLine, heading, "too few held-out units to measure it")
	}
	var b strings.Builder
	fmt.Fprintf(&b, SummaryLine, heading, "and sensitivity "+c.AtSpecificity())
	measured := slices.DeleteFunc(slices.Clone(c.Rows), func(row Curve) bool { return row.AUC == nil })
	for _, row := range measured[:min(len(measured), most)] {
		fmt.Fprintf(&b, SummaryLine, "  "+row.Label+": "+row.Value, row.AUC.Decimal()+", "+row.Sensitivity.Percent())
	}
	if others := len(c.Rows) - min(len(measured), most); others > 0 {
		fmt.Fprintf(&b, SummaryLine, fmt.Sprintf("  %d more", others), "are too rare to measure, or only in the JSON")
	}
	return b.String()
}
