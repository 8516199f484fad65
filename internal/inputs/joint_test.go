package inputs

import (
	"fmt"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/inputs/config"
)

type annotated struct {
	dataset.Dataset
	row        attributes.Row
	annotation regions.Annotation
}

func (a annotated) AttributeRows() func(int) attributes.Row {
	return func(int) attributes.Row { return a.row }
}

func (a annotated) Annotations() func(int) regions.Annotation {
	return func(int) regions.Annotation { return a.annotation }
}

func TestASitesImagesGetTheJointNumbers(t *testing.T) {
	column := func(name string, kind attributes.Kind, values ...string) attributes.Column {
		return attributes.Column{Name: name, Kind: kind, Values: values}
	}
	spec := &config.RunSpec{
		Data: config.Data{
			ClassNames:  []string{"cyst", "tumor"},
			Annotations: &config.Annotations{Kinds: []string{"tool", "polyp"}},
			Attributes: attributes.Columns{
				column("organ", attributes.Category, "hepar", "lung"), column("smoker", attributes.Binary, "nein", "ja"), column("findings", attributes.Items, "edema", "mass"),
			},
		},
		Sites: &config.Sites{
			Classes: []string{"tumor", "normal", "Cyst"}, Kinds: []string{"polyp", "ulcer", "tool"},
			Names: config.Names{{Own: "cyst", Joint: "Cyst"}, {Own: "hepar", Joint: "liver"}},
			Attributes: attributes.Columns{
				column("smoker", attributes.Binary, "no", "yes"), column("findings", attributes.Items, "mass", "nodule", "edema"), column("organ", attributes.Category, "lung", "skin", "liver"),
			},
		},
	}
	images, err := dataset.NewMemory(1, 1, 3, spec.Data.ClassNames, make([]uint8, 6), []uint16{0, 1})
	if err != nil {
		t.Fatal(err)
	}
	own := annotated{images, attributes.Row{0, 1, 1, attributes.Unknown}, regions.Annotation{Mask: []uint8{0, 1, 2}, Objects: []regions.Object{{Kind: 1}}}}
	joint := AsJoint(spec, own)
	for range 2 { // the site's own annotation must stay as it is
		a := dataset.AnnotationsOf(joint)(0)
		got := fmt.Sprint(joint.Classes(), joint.Label(0), joint.Label(1), dataset.AttributesOf(joint)(0), a.Mask, a.Objects[0].Kind)
		if want := fmt.Sprint(spec.Sites.Classes, 2, 0, attributes.Row{1, attributes.Unknown, attributes.Unknown, 1, 2}, []uint8{0, 3, 1}, 0); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
