package config

import (
	"strings"
	"testing"
)

func TestAnnotationsThatCannotBeRead(t *testing.T) {
	for want, change := range map[string]func(*Annotations){
		"":                                func(*Annotations) {},
		"must list 1 to 16 names":         func(a *Annotations) { a.Kinds = nil },
		"paths within the data folder":    func(a *Annotations) { a.Places[0].At = "../masks/NAME" },
		"whose NAME and wildcards":        func(a *Annotations) { a.Places[0].At = "**/NAME" },
		"an entry for each":               func(a *Annotations) { a.Values = nil },
		"those of masks are like":         func(a *Annotations) { a.Values[0] = "red" },
		"must be true for the format voc": func(a *Annotations) { a.Format = "voc" },
		"must name the column image":      func(a *Annotations) { a.Format, a.Boxes = "table", true },
	} {
		a := &Annotations{Format: "masks", Places: []AnnotationPlace{{"*/images/NAME", "*/masks/NAME"}}, Kinds: []string{"a"}, Values: []string{"1, 128..255,#ff0000"}}
		change(a)
		var c checker
		(&Data{Kind: KindFolder, Annotations: a}).checkAnnotations(&c)
		if err := c.err(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
