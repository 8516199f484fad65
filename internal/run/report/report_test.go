package report

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/privacy"
)

func TestTheStatementListsTheLabels(t *testing.T) {
	data := config.Data{Table: config.Table{Label: "dx"}, Attributes: attributes.Columns{
		{Name: "age", Kind: attributes.Binned, Bins: []float64{40, 60}},
		{Name: "a\n# b", Kind: attributes.Items, Values: []string{"Mass", "Edema"}, Separator: "|", None: "No Finding"},
	}}
	r := Run{Plan: &runplan.Plan{Run: phase.Run{Spec: &config.RunSpec{Data: data}, Base: new(pretrained.Base), Classes: []string{"ill", "well"}}}}
	text, err := (&privacy.Statement{Settings: r.declaredPublic(), Domain: new(privacy.Domain)}).Markdown()
	const want = `
    classes:    "ill", "well" (the label "dx")
    label:      "age" (binned): "<40", "40-60", "60+"
    label:      "a\n# b" (list): "Mass", "Edema", separated by "|", or "No Finding"
    colour:`
	if err != nil || !strings.Contains(string(text), want) {
		t.Errorf("%v\n%s", err, text)
	}
}
