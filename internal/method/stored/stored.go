// Package stored opens what earlier releases wrote and today's methods do not. It fits nothing and writes no file.
// No code outside this tree names a release.
package stored

import (
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/stored/distill"
	"github.com/dploda/dploda/internal/method/stored/guides"
	"github.com/dploda/dploda/internal/method/stored/mixture4"
	"github.com/dploda/dploda/internal/method/stored/mixture5"
	"github.com/dploda/dploda/internal/method/stored/prototype"
	"github.com/dploda/dploda/internal/method/stored/teacher"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Formats extends the formats of today's methods by their earlier versions, and appends the files of the superseded
// methods in the order of the sampling chain.
func Formats(today []sampler.Format) (all []sampler.Format) {
	for _, f := range today {
		own := &f
		switch f.File {
		case mixture.File:
			own = own.With(mixture4.Container.Holds, mixture.FormatOf(mixture4.Read))
			own = own.With(mixture5.Container.Holds, mixture.FormatOf(mixture5.Read))
		case guide.File:
			own = own.With(guides.Holds, guides.Format)
		}
		all = append(all, *own)
	}
	return append(all, prototype.Format, teacher.Format, distill.Format)
}
