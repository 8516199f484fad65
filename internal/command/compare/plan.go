package compare

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/dploda/dploda/internal/format/terminal"
)

// Plan is the grid, and what is left of it to pay for.
type Plan struct {
	Name string    `json:"name"`
	Rows []PlanRow `json:"rows"`
	Left int       `json:"cells_left"`
	// Hours is the forecast time of the remaining cells on this machine; absent if it was not measured.
	Hours float64 `json:"hours,omitempty"`
	// Budget is absent where the images are public: each cell has its own.
	Budget *Budget `json:"budget,omitempty"`
}

// PlanRow is a setting and its cells.
type PlanRow struct {
	Setting
	Values map[string]any `json:"values,omitempty"` // of the swept keys
	Rule
	Problem string  `json:"problem,omitempty"` // why it has none
	Left    int     `json:"cells_left"`        // trials included
	Hours   float64 `json:"hours,omitempty"`
}

// Rule is what the rule gives a setting.
type Rule struct {
	Nominal      int     `json:"nominal_size"` // of the units that are trained on
	Batch        int     `json:"batch"`
	Steps        int     `json:"steps"`
	LearningRate float64 `json:"learning_rate"`
	Trained      int     `json:"trained_parameters,omitempty"`
}

func (p *point) rule() Rule {
	r := p.final.spec
	return Rule{r.Nominal(), r.Finetune.Batch, r.Finetune.Steps, r.Finetune.LearningRate, p.final.trained}
}

// Plan says what the cells that are not done will cost. It opens no private file.
func (g *Grid) Plan(ctx context.Context, site Site) (*Plan, error) {
	if err := g.findAbandoned(ctx, site); err != nil {
		return nil, err
	}
	cells, undecided, err := g.pending()
	if err != nil {
		return nil, err
	}
	left := map[*quoted]int{}
	for _, c := range cells {
		left[c.of]++
	}
	for _, q := range undecided {
		left[q]++
	}
	plan := &Plan{Name: g.spec.Name}
	for _, p := range g.points {
		row := PlanRow{Setting: p.Setting, Values: p.values, Rule: p.rule(), Problem: p.problem}
		for _, q := range []*quoted{&p.trial, &p.final} {
			row.Left += left[q]
			row.Hours += float64(left[q]) * q.hours
		}
		plan.Rows, plan.Left, plan.Hours = append(plan.Rows, row), plan.Left+row.Left, plan.Hours+row.Hours
	}
	if !g.spec.Data.Public {
		plan.Budget, err = g.budget(ctx, site, cells, undecided)
	}
	return plan, err
}

// Text is the plan for people.
func (p *Plan) Text() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "setting\tε\tshare\tnominal\tparameters\tbatch\tsteps\trate\tcells left\thours")
	for _, r := range p.Rows {
		fmt.Fprintf(w, "%s\t%g\t%g\t%d\t%d\t", terminal.Harmless(r.Method), r.Epsilon, r.Share, r.Nominal, r.Trained)
		switch {
		case r.Problem != "":
			fmt.Fprintf(w, "-\t-\t-\t0\tcannot run: %s\n", terminal.Harmless(r.Problem))
		case r.Hours > 0:
			fmt.Fprintf(w, "%d\t%d\t%g\t%d\t%.3f\n", r.Batch, r.Steps, r.LearningRate, r.Left, r.Hours)
		default:
			fmt.Fprintf(w, "%d\t%d\t%g\t%d\t-\n", r.Batch, r.Steps, r.LearningRate, r.Left)
		}
	}
	w.Flush()
	return b.String() + "\n" + p.Cost()
}

// Cost is the plan's last lines.
func (p *Plan) Cost() string {
	text := fmt.Sprintf("%s: %s left", p.Name, terminal.Count(p.Left, "cell"))
	if p.Hours > 0 {
		text += fmt.Sprintf(", about %.2f hours of computing on this machine", p.Hours)
	}
	if p.Budget == nil {
		return text + "\nthe images are declared public: each cell has a budget of its own\n"
	}
	return text + "\n" + p.Budget.text()
}
