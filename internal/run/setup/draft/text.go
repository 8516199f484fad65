package draft

import (
	"cmp"
	_ "embed"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"text/template"
	"unicode"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/privacy"
)

//go:embed run.yaml.tmpl
var runTemplate string

var runYAML = template.Must(template.New("run.yaml").Funcs(template.FuncMap{
	"quote": yamlQuote, "names": yamlNames, "written": yamlWritten, "number": func(x float64) string { return strconv.FormatFloat(x, 'g', -1, 64) },
}).Parse(runTemplate + dataTemplate))

// values are what the template names.
type values struct {
	Name, Kind, Folder, Source string
	Domain, Cohort             string
	Base                       *pretrained.Base
	Image, Thumbnail           []int
	Public, Files, Few         bool
	Tuned                      bool              // the config leaves its tuned values out
	Sections                   map[string]string // the written keys of each tuned section
	Classes                    []string
	Data                       dataValues
	Transform                  config.Transform
	Nominal                    int
	Epsilon, Delta             float64
	Settings                   config.RunSpec
}

// text returns the config's text, which holds no count of images but the nominal size.
func (d *draft) text() []byte {
	var b strings.Builder
	err := runYAML.Execute(&b, values{
		Name: d.Name, Domain: cmp.Or(d.cohort.Domain, d.Name), Cohort: d.cohortFile(), Kind: d.found.Kind, Folder: d.folder, Source: d.source, Base: d.base, Image: d.image, Thumbnail: d.thumbnail,
		Public: d.Public, Files: d.found.Kind == config.KindFolder,
		Data:    d.dataValues(),
		Classes: d.found.Classes, Transform: d.transform, Nominal: d.nominal, Epsilon: d.Epsilon, Delta: d.Delta,
		Settings: d.settings, Few: d.nominal < fewImages,
		Tuned: !d.Proposal, Sections: d.writtenSections(),
	})
	if err != nil {
		panic(err) // the template fits its values
	}
	return append([]byte(b.String()), d.sitesText()...)
}

// writtenSections returns each tuned section as YAML on one line, with its decisions and the keys that differ from
// their defaults. A proposal has fixed defaults, since sites agree on values.
func (d *draft) writtenSections() map[string]string {
	defaults := d.tuned
	if d.Proposal {
		defaults, _, _ = config.Defaults()
	}
	unsaid := map[string]string{}
	for _, k := range defaults.TunedKeys() {
		unsaid[k.Path] = k.Text()
	}
	delete(unsaid, "sample.images")
	if d.Method == methodLoDA { // so that another ε trains the same model
		delete(unsaid, "adapter.rank")
		delete(unsaid, "adapter.alpha")
		delete(unsaid, "adapter.targets")
	}
	pairs := map[string][]string{}
	if encoder := d.settings.Encoder(); encoder != "" {
		pairs["guide"] = []string{"encoder: " + yamlQuote(encoder)}
	}
	sections := map[string]string{}
	for _, k := range d.settings.TunedKeys() {
		section, key, _ := strings.Cut(k.Path, ".")
		if k.Text() != unsaid[k.Path] {
			pairs[section] = append(pairs[section], key+": "+k.Text())
		}
		sections[section] = "{" + strings.Join(pairs[section], ", ") + "}"
	}
	if d.adapters != "" {
		sections["adapter"] += " # init chose " + d.adapters + "."
	}
	return sections
}

// yamlWritten returns a transform's steps as YAML on one line.
func yamlWritten(t config.Transform) string {
	var pairs []string
	for _, k := range config.Keys(&t) {
		switch {
		case k.Value.IsZero():
		case k.Value.Kind() == reflect.String && strings.ContainsFunc(k.Value.String(), isNoLetter):
			pairs = append(pairs, k.Path+": "+yamlQuote(k.Value.String()))
		default:
			pairs = append(pairs, k.Path+": "+k.Text())
		}
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

func isNoLetter(r rune) bool { return !unicode.IsLetter(r) }

// fewImages is a nominal size below which no setting makes up for the noise at usual ε.
const fewImages = 3000

// yamlQuote writes any text as a double-quoted scalar: what prints as it is, the rest
// escaped.
func yamlQuote(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range s {
		switch {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteRune(c)
		case unicode.IsPrint(c):
			b.WriteRune(c)
		case c <= 0xffff:
			fmt.Fprintf(&b, `\u%04x`, c)
		default:
			fmt.Fprintf(&b, `\U%08x`, c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// listWidth is how many bytes of a list stand on one line.
const listWidth = 80

// yamlNames writes a list beside its key. A long one is wrapped, so that it does not fill the first screen.
func yamlNames(names []string) string {
	var b strings.Builder
	lineStart := 0
	for i, name := range names {
		quoted := yamlQuote(name)
		if i > 0 && b.Len()-lineStart+len(quoted) > listWidth {
			b.WriteString(",\n        ")
			lineStart = b.Len()
		} else if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(quoted)
	}
	return " [" + b.String() + "]"
}

// Next says what to type after the config was written to path. row forecasts the config's own ε.
func (d *Draft) Next(path string, row forecast.Row) string {
	verdict := d.verdictOf(row)
	view := admission.SiteLedger(d.surveyed.State)
	first, _ := domain.SplitCohort(d.Spec.Privacy.Domain)
	_, registered := view.Domain(first)
	if registered {
		verdict += "\n" + row.Domain
	}
	if own, ok := view.Domain(d.Spec.Privacy.Domain); ok {
		facts, _ := privacy.ShowDomain(view, own) // else row.Domain says why not
		verdict += aboutLeft(facts)
	}
	return d.next(path, row, verdict, !registered, "run %s")
}

// NextOnCluster says what to type next for a cluster with this ledger, which is nil for images declared public.
func (d *Draft) NextOnCluster(path string, row forecast.Row, l *admission.ClusterLedger) string {
	verdict, registered := d.verdictOf(row), false
	if l != nil {
		p, err := l.Preview(d.Spec)
		if registered = err == nil && p.Facts != nil; registered || err == nil && l.Err != nil {
			verdict += "\ndata domain " + p.Name + ": " + p.Verdict + aboutLeft(p.Facts)
		}
	}
	return d.next(path, row, verdict, !registered, "submit %s --wait")
}

// aboutLeft returns a line on what earlier runs have left of a data domain; "" if there were none.
func aboutLeft(d *privacy.Domain) string {
	if d == nil || len(d.Runs) == 0 {
		return ""
	}
	return fmt.Sprintf("\nleft of data domain %s: %s", d.Domain, d.Left)
}

// verdictOf must agree with Owner, which judges the smallest class. row judges an average one.
func (d *Draft) verdictOf(row forecast.Row) string {
	if row.Verdict == forecast.Good && d.noisyClass {
		return "a class of average size is large enough, but expect much noise in the smallest, as said above"
	}
	if row.Verdict == forecast.Good {
		return row.Advice
	}
	return row.Label() + row.Advice
}

func (d *Draft) next(path string, row forecast.Row, verdict string, register bool, run string) string {
	var b strings.Builder
	model, images := "it fine-tunes the base model "+cmp.Or(d.BaseName, d.Spec.Base), "the synthetic images"
	if !d.Spec.HasBase() {
		model, images = "it trains a direct classifier", "its images"
	}
	fmt.Fprintf(&b, "wrote %s: %s, with settings for about %s\n", path, model, (&phase.Run{Spec: d.Spec}).Units(d.Spec.Data.NominalSize))
	if d.adapters != "" {
		fmt.Fprintf(&b, "it trains %s\n", d.adapters)
	}
	if i := d.Image; i[0] > 0 {
		fmt.Fprintf(&b, "%s will be %s, %dx%d (height x width)\n", images, map[int]string{1: "grey", 3: "in colour"}[i[0]], i[1], i[2])
	}
	if !d.Spec.Data.Public {
		fmt.Fprintln(&b, whoIsProtected(d.Spec, row))
	}
	fmt.Fprintf(&b, "forecast at ε %g: %s\n", d.Spec.Privacy.Epsilon, verdict)
	if d.Hint != "" {
		fmt.Fprintln(&b, d.Hint)
	}
	b.WriteString("\nRead the config, then:\n\n")
	if register && !d.Spec.Data.Public {
		fmt.Fprintf(&b, "  %s    # do this once: it sets the total budget for all runs on these images. With these values, one run uses all of it\n", admission.Registration(d.Spec))
	}
	quoted := terminal.Quote(path)
	fmt.Fprintf(&b, "  dploda plan %s    # forecasts noise, time and memory, and spends nothing\n", quoted)
	if d.Spec.Data.Repeat {
		run += " --test-seed 1"
	}
	fmt.Fprintf(&b, "  dploda "+run+"\n", quoted)
	if d.Spec.HasBase() && len(d.Spec.Data.ClassNames) > 1 && d.Spec.Data.Attributes == nil {
		fmt.Fprintf(&b, "\n%s\n", forecast.ConsiderDirect)
	}
	return b.String()
}
