package compare

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/dploda/dploda/internal/format/terminal"
)

// table has a line for each ε and method, and a column for each share. Every format shows the same one.
type table struct {
	Caption string
	Label   string   // of the column of methods
	Head    []string // of the columns of accuracies
	Lines   []line
	Notes   []string // numbered from 1
}

type line struct {
	Epsilon, Method string
	Entries         []entry
}

type entry struct {
	Text string
	Best bool // the highest mean of its ε and share
	Note int  // 0: none
}

func (r *Results) table() table {
	t := table{Caption: fmt.Sprintf("%s: accuracy in %%, mean ± standard deviation over seeds, by the nominal number of private %s; δ = %g.", r.Name, r.Unit, r.Delta)}
	if t.Label = "method"; r.Swept != nil {
		t.Label = "setting"
	}
	switch {
	case r.Overdrawn:
		t.Caption += fmt.Sprintf(" Each ε is one run's. The data domain is overdrawn: its ε = %g does not cover them.", r.DomainEpsilon)
	case !r.Public:
		t.Caption += fmt.Sprintf(" Each ε is one run's; all together are within ε = %g at δ = %g.", r.DomainEpsilon, r.DomainDelta)
	}
	if len(r.EarlierAdapters) > 0 {
		t.Caption += " The base holds adapters that were trained on private images, whose ε adds to this."
	}
	shares := distinct(r.Rows, func(r Row) float64 { return r.Share })
	for _, share := range shares {
		t.Head = append(t.Head, fmt.Sprintf("%d (%.4g %%)", r.nominal(share), 100*share))
	}
	for _, epsilon := range distinct(r.Rows, func(r Row) float64 { return r.Epsilon }) {
		for _, method := range distinct(r.Rows, func(r Row) string { return r.Method }) {
			l := line{Epsilon: fmt.Sprint(epsilon), Method: method}
			for _, share := range shares {
				l.Entries = append(l.Entries, t.entry(r, r.row(Setting{method, epsilon, share})))
			}
			t.Lines = append(t.Lines, l)
		}
	}
	return t
}

// row returns the row of one setting of the grid.
func (r *Results) row(s Setting) *Row {
	return &r.Rows[slices.IndexFunc(r.Rows, func(r Row) bool { return r.Setting == s })]
}

// nominal is the same for all rows of a share.
func (r *Results) nominal(share float64) int {
	return r.row(Setting{r.Rows[0].Method, r.Rows[0].Epsilon, share}).Nominal
}

func (t *table) entry(r *Results, row *Row) entry {
	e := entry{Text: "none"}
	if row.Mean != nil {
		e.Text = fmt.Sprintf("%.1f", 100**row.Mean)
		e.Best = !slices.ContainsFunc(r.Rows, func(o Row) bool {
			return o.Epsilon == row.Epsilon && o.Share == row.Share && o.Mean != nil && *o.Mean > *row.Mean
		})
	}
	if row.Deviation != nil {
		e.Text += fmt.Sprintf(" ± %.1f", 100**row.Deviation)
	}
	if row.Problem != "" {
		if !slices.Contains(t.Notes, row.Problem) {
			t.Notes = append(t.Notes, row.Problem)
		}
		e.Note = 1 + slices.Index(t.Notes, row.Problem)
	}
	return e
}

// cells is a line in a format, which says how the best entry looks.
func (l line) cells(text func(string) string, best string) []string {
	cells := []string{l.Epsilon, text(l.Method)}
	for _, e := range l.Entries {
		cell := text(e.Text)
		if e.Best {
			cell = fmt.Sprintf(best, cell)
		}
		if e.Note > 0 {
			cell += fmt.Sprintf(" (%d)", e.Note)
		}
		cells = append(cells, cell)
	}
	return cells
}

// Text is the results for a terminal.
func (r *Results) Text() string {
	t := r.table()
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", t.Caption)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "ε\t%s\t%s\n", t.Label, strings.Join(t.Head, "\t"))
	for _, l := range t.Lines {
		fmt.Fprintln(w, strings.Join(l.cells(terminal.Harmless, "%s"), "\t"))
	}
	w.Flush()
	for i, note := range t.Notes {
		fmt.Fprintf(&b, "(%d) %s\n", i+1, terminal.Harmless(note))
	}
	b.WriteString("\n")
	for _, c := range r.Claims {
		fmt.Fprintln(&b, c.Sentence())
	}
	return b.String()
}

func (r *Results) markdown(t table) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n| ε | %s | %s |\n|---|---|%s\n", markdownText(t.Caption), t.Label, strings.Join(t.Head, " | "), strings.Repeat("--:|", len(t.Head)))
	for _, l := range t.Lines {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(l.cells(markdownText, "**%s**"), " | "))
	}
	for i, note := range t.Notes {
		fmt.Fprintf(&b, "\n(%d) %s\n", i+1, markdownText(note))
	}
	b.WriteString("\n")
	for _, c := range r.Claims {
		fmt.Fprintf(&b, "- %s\n", markdownText(c.Sentence()))
	}
	fmt.Fprintf(&b, "\n%s\n", markdownText(strings.Join(r.Protocol, " ")))
	return []byte(b.String())
}

// latex needs the package booktabs.
func (r *Results) latex(t table) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "%% \\usepackage{booktabs}\n\\begin{table}\n\\centering\n\\caption{%s}\n\\begin{tabular}{rl%s}\n\\toprule\n$\\varepsilon$ & %s",
		latexText(t.Caption), strings.Repeat("r", len(t.Head)), t.Label)
	for _, head := range t.Head {
		b.WriteString(" & " + latexText(head))
	}
	b.WriteString(" \\\\\n")
	for i, l := range t.Lines {
		if i == 0 || l.Epsilon != t.Lines[i-1].Epsilon {
			b.WriteString("\\midrule\n")
		}
		fmt.Fprintf(&b, "%s \\\\\n", strings.Join(l.cells(latexText, `\textbf{%s}`), " & "))
	}
	b.WriteString("\\bottomrule\n\\end{tabular}\n")
	for i, note := range t.Notes {
		fmt.Fprintf(&b, "\\par{\\footnotesize (%d) %s}\n", i+1, latexText(note))
	}
	b.WriteString("\\end{table}\n")
	return []byte(b.String())
}

// markdownText keeps any text on its line and from being markup.
func markdownText(text string) string {
	var b strings.Builder
	for _, c := range text {
		switch {
		case !unicode.IsPrint(c):
			c = ' '
		case strings.ContainsRune("\\`*_[]<>|&#~$!", c):
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

var latexSigns = map[rune]string{
	'\\': `\textbackslash{}`, '^': `\textasciicircum{}`, '~': `\textasciitilde{}`, '<': `\textless{}`, '>': `\textgreater{}`, '|': `\textbar{}`,
	'{': `\{`, '}': `\}`, '$': `\$`, '&': `\&`, '#': `\#`, '%': `\%`, '_': `\_`, 'ε': `$\varepsilon$`, 'δ': `$\delta$`, '±': `$\pm$`,
}

// latexText is text that pdflatex prints and does not run; what it has no sign for becomes a
// question mark.
func latexText(text string) string {
	var b strings.Builder
	for _, c := range text {
		switch sign, special := latexSigns[c]; {
		case special:
			b.WriteString(sign)
		case c < ' ' || c > '~':
			b.WriteByte('?')
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}
