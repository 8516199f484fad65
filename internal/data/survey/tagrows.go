package survey

import (
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/table"
)

// findTagRows makes a column the table's image column if it holds a DICOM tag's values for most patients. Of several such
// columns it takes the one that tells the most rows apart, since a patient may have several studies with different labels.
func (s tableSurvey) findTagRows(f *tableFacts, images []string) {
	const tried = 100 // files, so that a large folder of photographs is not read
	isDICOM := func(t codec.Tags) bool { return t.Kind != "" }
	if !slices.ContainsFunc(layout.ReadTags(s.Dir, sample(images, tried)), isDICOM) {
		return
	}
	tags := layout.ReadTags(s.Dir, images)
	patients := map[string]bool{}
	for _, t := range tags {
		patients[t.Patient] = true
	}
	most := 1
	for _, keyword := range layout.RowTags {
		groups := layout.GroupByTag(images, tags, keyword)
		for column, c := range f.columns {
			given := s.known.Table.Image
			// Numbers of rows only happen to be those of patients.
			if given != "" && column != f.source.Column(given) || given == "" && table.Counter.MatchString(c.name) {
				continue
			}
			values, named := namedByTag(groups, tags, cellsOf(f.source, column))
			switch {
			case 2*named <= len(patients):
			case values > most:
				most = values
				f.image = column
				f.rival = -1
				f.spec.Tag = keyword
				f.spec.Match = ""
			case values == most && keyword == f.spec.Tag:
				f.rival = column
			}
		}
	}
}

// namedByTag returns how many different cells name a group, and of how many patients these groups are.
func namedByTag(groups layout.Groups, tags []codec.Tags, cells []string) (values, patients int) {
	distinct, named := map[string]bool{}, map[string]bool{}
	for _, cell := range cells {
		for _, group := range groups.Find(cell) {
			distinct[cell] = true
			named[tags[groups.Images[group][0]].Patient] = true
		}
	}
	return len(distinct), len(named)
}
