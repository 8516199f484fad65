package linearmodel

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
)

func TestTheFileKeepsHowFilesAreRead(t *testing.T) {
	m := axes()
	m.Reading = config.Reading{
		Transform: config.Transform{Window: "0.5%..99.5%", Resize: []int{8, 8}, CropMargins: "top=12.5"},
		Slices:    config.Slices{Count: 3, Middle: 50},
		SkipDICOM: []string{"localizer"},
		Attributes: attributes.Columns{
			{Name: "Größe: \"cm\" #1 <😀>", Kind: attributes.Binned, Bins: []float64{1e-7, 160, 1e21}, Decimal: ","},
			{Name: "null", Kind: attributes.Category, Values: []string{"007", "true", "~", `a\b`, "1e3", "é\u00a0\u2028", "&"}},
		},
	}
	file, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	again, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(m, again); diff != "" {
		t.Error(diff)
	}
}

// Release 0.11.0 wrote these settings.
func TestAFileOfTheFirstVersionOpens(t *testing.T) {
	const settings = `{"labels":[{"name":"class","values":["a","b","c"]}],"image":[1,8,8],"transform":{"window":"-160..240","resize":[8,8]},` +
		`"encoder":{"sha256":"","settings":"","layers":[1],"width":2,"size":[14,14]},"test_mode":false}`
	want := axes()
	file, err := firstContainer.Encode(json.RawMessage(settings), want.tensors())
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	want.Reading.Transform = config.Transform{Window: "-160..240", Resize: []int{8, 8}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestImpossibleSettingsAndOtherModelsAreRefused(t *testing.T) {
	m := axes()
	m.Reading.Transform.Resize = []int{1 << 20, 1 << 20}
	huge, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(huge); err == nil {
		t.Error("a file may ask for images of a terabyte")
	}
	other, err := sampler.Container{Kind: "guide", Version: "1"}.Encode(nil, m.tensors())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(other); !errors.Is(err, ErrOtherKind) {
		t.Errorf("another model gives %v", err)
	}
}
