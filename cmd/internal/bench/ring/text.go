package ring

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
)

// Text is the document for people.
func (d *Document) Text() string {
	var b strings.Builder
	where := "all ranks in the bus's process, with TLS over sockets"
	if d.Processes {
		where = "a process for each rank"
	}
	fmt.Fprintf(&b, "%s: %s; %s; %s; medians of %d rounds, the ways in turn\n", d.Machine, d.CPU, d.Go, where, d.Repeat)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "ranks\tMB\tway\tlink\tms\tfastest\tslowest\tCPU ms\tover raw TCP's ring")
	for _, r := range d.Rows {
		fmt.Fprintf(w, "%d\t%d\t%s\t%s\t%.1f\t%.1f\t%.1f\t%s\t%.2f\n", r.Ranks, r.Bytes/1_000_000, r.Way, r.Link, 1e3*r.Seconds, 1e3*slices.Min(r.Rounds), 1e3*slices.Max(r.Rounds), some("%.1f", 1e3*r.CPU), r.OverTCP)
	}
	_ = w.Flush()
	b.WriteString("\n")
	fmt.Fprintln(w, "goal\tranks\tMB\tratio\tby CPU\tat most\tmet")
	for _, g := range d.Goals {
		met := "no"
		if g.Met {
			met = "yes"
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%.2f\t%s\t%.1f\t%s\n", g.Name, g.Ranks, g.Bytes/1_000_000, g.Ratio, some("%.2f", g.ByCPU), g.AtMost, met)
	}
	_ = w.Flush()
	return b.String()
}

// some formats what was measured.
func some(format string, x float64) string {
	if x == 0 {
		return ""
	}
	return fmt.Sprintf(format, x)
}
