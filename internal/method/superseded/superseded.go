// Package superseded registers the methods and formats that `dploda init` no longer writes. Stored configs, runs
// and files depend on their bits, so they are frozen. Only the registry imports this package, for its side effect.
// Without it, and without the files and folders named superseded*, today's method builds and passes its tests.
package superseded

import (
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/method/finetune"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/method/labels"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/superseded/clusters"
	"github.com/dploda/dploda/internal/method/superseded/mixture4"
	"github.com/dploda/dploda/internal/method/superseded/prototypes"
	"github.com/dploda/dploda/internal/method/superseded/teacher"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/compat"
)

func init() {
	compat.Register, compat.Link = register, link
	compat.Check = func(*config.RunSpec) error { return nil }
	compat.ChoosePrototypes, compat.EncodePrototypes, compat.DecodePrototypes = prototypes.Choose, prototypes.Encode, prototypes.Decode
}

func register(today []phase.Method) (all []phase.Method) {
	for _, m := range today {
		switch m.Attack.Name {
		case mixture.Method.Attack.Name:
			all = append(all, mixture4.Method, withMixtures(m, labels.Method))
		case guide.Method.Attack.Name:
			all = append(all, guide.WithEarlierFormats(m))
		case finetune.Method.Attack.Name:
			all = append(all, prototypes.Method, teacher.Method, clusters.On(teacher.Method), m)
		default:
			all = append(all, m)
		}
	}
	return all
}

func link(file string, f compat.Fields) sampler.Link {
	switch {
	case file == prototypes.File && f.Centers != nil:
		return prototypes.Link{Centers: f.Centers}
	case file == teacher.File && f.Teacher != nil:
		return &teacher.Link{Settings: f.Settings, Teacher: f.Teacher, Encoder: f.Encoder, Chosen: f.Chosen}
	case file == clusters.File && f.Motifs != nil:
		return &clusters.Link{Settings: f.Settings.Distilling, Encoder: f.Encoder, Motifs: f.Motifs}
	}
	return nil
}
