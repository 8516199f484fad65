package compare

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"

	"github.com/dploda/dploda/pipeline/results"
)

//go:embed comparison.html
var pageText string

var pageTemplate = template.Must(template.New(PageFile).Funcs(template.FuncMap{
	"style": results.Style,
	"power": results.Power,
	"next":  func(i int) int { return i + 1 },
	"inline": func(svg []byte) template.URL { // as a picture, in which nothing runs
		return template.URL("data:image/svg+xml;base64," + base64.StdEncoding.EncodeToString(svg))
	},
}).Parse(pageText))

// page is the results for people, plots inside. It adds no figure of its own.
func (r *Results) page(t table, figures []figure) ([]byte, error) {
	var made []string
	for _, row := range r.Rows {
		for _, o := range row.Seeds {
			if o.Version != "" {
				made = append(made, fmt.Sprintf("dploda %s on %s", o.Version, o.Device))
			}
		}
	}
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, struct {
		*Results
		Table   table
		Figures []figure
		Made    []string
	}{r, t, figures, distinct(made, func(s string) string { return s })})
	return b.Bytes(), err
}
