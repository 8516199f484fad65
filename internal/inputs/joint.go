package inputs

import (
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/inputs/config"
)

// AsJoint returns a site's images with the classes, labels and kinds of region of its joint run.
// In a run of one site it returns them as they are.
func AsJoint(spec *config.RunSpec, own dataset.Dataset) dataset.Dataset {
	if spec.Sites == nil {
		return own
	}
	to, _ := spec.Renumbering() // a valid config has one
	return &renumbered{own, to, spec.Sites.Classes, len(spec.Sites.Attributes.Schema())}
}

type renumbered struct {
	dataset.Dataset
	to         config.Renumbering
	classes    []string
	attributes int
}

func (r *renumbered) Classes() []string { return r.classes }
func (r *renumbered) Label(i int) int   { return r.to.Classes[r.Dataset.Label(i)] }

func (r *renumbered) Views() func(image int) dataset.View { return dataset.ViewsOf(r.Dataset) }

// AttributeRows leaves unknown the labels that the site lacks.
func (r *renumbered) AttributeRows() func(image int) attributes.Row {
	own := dataset.AttributesOf(r.Dataset)
	if own == nil {
		return nil
	}
	return func(image int) attributes.Row {
		row := slices.Repeat(attributes.Row{attributes.Unknown}, r.attributes)
		for j, value := range own(image) {
			if value != attributes.Unknown {
				row[r.to.Attributes[j]] = int16(r.to.Values[j][value])
			}
		}
		return row
	}
}

func (r *renumbered) Annotations() func(image int) regions.Annotation {
	own := dataset.AnnotationsOf(r.Dataset)
	if own == nil {
		return nil
	}
	return func(image int) regions.Annotation {
		a := own(image)
		a.Mask, a.Objects = slices.Clone(a.Mask), slices.Clone(a.Objects)
		for i, kind := range a.Mask {
			if kind > 0 {
				a.Mask[i] = uint8(1 + r.to.Kinds[kind-1])
			}
		}
		for i, o := range a.Objects {
			a.Objects[i].Kind = r.to.Kinds[o.Kind]
		}
		return a
	}
}
