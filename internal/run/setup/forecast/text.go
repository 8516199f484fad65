package forecast

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/runplan"
)

// impossible is the row of an ε that no noise reaches.
func (f *Forecast) impossible(epsilon float64, err error) Row {
	row := Row{Epsilon: epsilon, Verdict: Impossible, Problem: err.Error(), Advice: "choose a larger ε, or fewer finetune.steps"}
	if noRoom, ok := errors.AsType[*runplan.NoRoomError](err); ok {
		row.Problem, row.Advice = noRoom.Problem, noRoom.Remedy
	}
	return row
}

// note says what holds for all rows.
func (f *Forecast) note(r *runplan.Plan, o Options) {
	say := func(format string, args ...any) { f.Notes = append(f.Notes, fmt.Sprintf(format, args...)) }
	if perClass := f.Nominal / len(r.Classes); perClass < MinPerClass && !f.Direct {
		say("%d classes of about %d %s each: that is few for the synthetic images of each class to look right; merge classes if you can", len(r.Classes), perClass, f.counted())
	}
	if f.Rates != nil && f.Rates.Busy < 0.85 {
		say("other programs took %.0f %% of the processors while this machine was measured; without them the run would take about %s here", 100*(1-f.Rates.Busy), FormatHours(f.Alone.Total))
	}
	if f.cluster != nil {
		c := o.Cluster
		text := fmt.Sprintf("the time on %s is an estimate: each thread is assumed to be as fast as one of the %d that were measured together here, without other programs; a thread computes %d examples at a time",
			c, f.Rates.FinetuneThreads, r.MicroBatch())
		if c.Machines > 1 {
			text += fmt.Sprintf("; the network is assumed to carry 1 Gbit/s, and %s for each step and machine; one machine samples and evaluates", terminal.Bytes(8*int64(f.Trained)))
		}
		say("%s", text)
	}
}

// units is a number of what is protected.
func (f *Forecast) units(n int) string { return terminal.Grouped(n) + " " + f.counted() }

func (f *Forecast) counted() string {
	if f.Unit == ledger.UnitGroup.String() {
		return "units"
	}
	return "images"
}

// Text is the forecast for people.
func (f *Forecast) Text() string {
	var b strings.Builder
	what := "base " + f.Base
	if f.Direct {
		what = "a direct classifier"
	}
	fmt.Fprintf(&b, "%s: %s, %s trained parameters; nominal %s in training, batch %d, %s of each image; δ %g, %s adjacency\n",
		f.Name, what, terminal.Grouped(f.Trained), f.units(f.Nominal), f.Batch, terminal.Count(f.Copies, "copy"), f.Delta, f.Adjacency)
	if f.Latents != nil {
		b.WriteString(f.Latents.Text(f.Unit) + "\n")
	}
	if f.GPUBytes > 0 {
		b.WriteString(f.gpu + "\n")
	}
	b.WriteString(f.summaries + "\n")
	f.table(&b)
	f.timing(&b)
	b.WriteString("\n")
	same := !slices.ContainsFunc(f.Rows, func(r Row) bool { return r.Domain != f.Domain }) // then it is said once
	for _, r := range f.Rows {
		fmt.Fprintf(&b, "ε %g: %s%s\n", r.Epsilon, r.Label(), r.Advice)
		if r.Membership != nil {
			fmt.Fprintf(&b, "  the best possible test for one %s's presence %s\n", strings.TrimSuffix(f.counted(), "s"), r.Membership)
		}
		if !same && r.Domain != "" {
			fmt.Fprintf(&b, "  %s\n", r.Domain)
		}
	}
	if same && f.Domain != "" {
		fmt.Fprintf(&b, "%s\n", f.Domain)
	} else if f.Domain != "" {
		fmt.Fprintf(&b, "\nat the config's own ε of %g, %s\n", f.Epsilon, f.Domain)
	}
	for _, n := range f.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	if !f.Direct && f.classes > 1 {
		fmt.Fprintf(&b, "\n%s\n", ConsiderDirect)
	}
	return b.String()
}

// Label marks what a reader must not miss.
func (r Row) Label() string {
	if r.Problem != "" {
		return "IMPOSSIBLE: " + r.Problem + "; "
	}
	return Label(r.Verdict) + ": "
}

// table has one row for each ε.
func (f *Forecast) table(b *strings.Builder) {
	head := []string{"ε"}
	if !f.minorDPSGD {
		head = append(head, "noise\nσ", "steps", "q", "noise/\nsignal", "with\nmomentum", "over\nthe run", "at\nbest")
	}
	if !f.minorDPSGD && f.HeldSigma > 0 {
		head = append(head, fmt.Sprintf("steps at\nσ %.3g", f.HeldSigma))
	}
	if f.hours != nil {
		head = append(head, "time\nhere")
	}
	if f.cluster != nil {
		head = append(head, "time on\n"+f.Cluster)
	}
	rows := [][]string{make([]string, len(head)+1), make([]string, len(head)+1)}
	for i, name := range append(head, "memory") {
		above, below, two := strings.Cut(name, "\n")
		if !two {
			above, below = "", name
		}
		rows[0][i], rows[1][i] = above, below
	}
	for _, r := range f.Rows {
		rows = append(rows, f.cells(r, len(head)+1))
	}
	if strings.Join(rows[0], "") == "" {
		rows = rows[1:]
	}
	writeTable(b, rows)
	if f.minorDPSGD {
		return
	}
	b.WriteString("The table describes DP-SGD: σ is the noise multiplier, and q the sampling rate. noise/signal is the norm of one step's noise over that of the largest possible gradient sum.\n" +
		"The next three columns give that ratio after momentum, averaged over all steps, and at the best batch size and number of steps.\n")
	if f.HeldSigma > 0 {
		fmt.Fprintf(b, "The column after those says how many steps each ε would allow if σ stayed at your config's %.3g.\n", f.HeldSigma)
	}
}

func (f *Forecast) cells(r Row, n int) []string {
	cells := []string{fmt.Sprintf("%g", r.Epsilon)}
	if r.Problem != "" {
		for len(cells) < n {
			cells = append(cells, "-")
		}
		return cells
	}
	if !f.minorDPSGD {
		cells = append(cells, fmt.Sprintf("%.4g", r.Sigma), terminal.Grouped(r.Steps), fmt.Sprintf("%.3g", r.SampleRate),
			fmt.Sprintf("%.2f", r.Noise.Step), fmt.Sprintf("%.3f", r.Noise.Momentum), fmt.Sprintf("%.4f", r.Noise.Run), fmt.Sprintf("%.4f", r.Noise.Least))
	}
	if !f.minorDPSGD && f.HeldSigma > 0 {
		more := ""
		if r.StepsAtHeld >= MaxSteps {
			more = "over "
		}
		cells = append(cells, more+terminal.Grouped(r.StepsAtHeld))
	}
	if f.hours != nil {
		cells = append(cells, FormatHours(f.hours.Total))
	}
	if f.cluster != nil {
		cells = append(cells, FormatHours(f.cluster.Total))
	}
	return append(cells, terminal.Bytes(r.MemoryBytes))
}

// writeTable aligns cells to the right, two spaces apart.
func writeTable(b *strings.Builder, rows [][]string) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t")+"\t")
	}
	w.Flush()
}

// timing says what was measured and where the time goes.
func (f *Forecast) timing(b *strings.Builder) {
	r := f.Rates
	if r == nil {
		b.WriteString("\nthis machine's speed was not measured, so no time is forecast\n")
		return
	}
	if f.Direct { // its time is in the table
		fmt.Fprintf(b, "\nmeasured in %.0f s on random images (%s): training %s %s a second on %s\n",
			r.Seconds, r.Device, terminal.Rate(r.Finetune), f.counted(), terminal.Count(r.FinetuneThreads, "thread"))
		return
	}
	fmt.Fprintf(b, "\nmeasured in %.0f s on random images (%s): fine-tuning %s %s a second on %s, sampling %s images a second on %s",
		r.Seconds, r.Device, terminal.Rate(r.Finetune), f.counted(), terminal.Count(r.FinetuneThreads, "thread"), terminal.Rate(r.Sample), terminal.Count(r.Cores, "core"))
	if f.Latents != nil {
		fmt.Fprintf(b, ", encoding %s and decoding %s images a second", terminal.Rate(r.Encode), terminal.Rate(r.Decode))
	}
	for _, network := range slices.Sorted(maps.Keys(r.Classifiers)) {
		fmt.Fprintf(b, ", training the classifier %s %s images a second", network, terminal.Rate(r.Classifiers[network]))
	}
	b.WriteString("\n")
	f.parts(b, "here", f.hours)
	if f.cluster != nil {
		f.parts(b, "on "+f.Cluster, f.cluster)
	}
}

func (f *Forecast) parts(b *strings.Builder, where string, h *Hours) {
	fmt.Fprintf(b, "time %s: ", where)
	if f.Latents != nil {
		fmt.Fprintf(b, "latents %s, ", FormatHours(h.Latents))
	}
	b.WriteString(h.Phases())
	fmt.Fprintf(b, "fine-tuning %s, sampling %s, evaluation %s\n", FormatHours(h.Finetune), FormatHours(h.Sample), FormatHours(h.Evaluate))
}
