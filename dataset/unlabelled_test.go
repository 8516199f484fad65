package dataset

import (
	"image"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func TestARecipientsExportNamesWhatWasNotRead(t *testing.T) {
	t.Parallel()
	files := export("soft", "bone")
	files["dicom/3/0"] = sliceFile{"R", "3.1", "3.1.0", 0, 1}.described("otherwise")
	files["logo.png"] = testfiles.PNG(t, image.NewGray(image.Rect(0, 0, 4, 4)))
	s := Source{Kind: KindFolder, Folder: tree(t, files), AnswerFor: ForStudy}
	shape := Foreign{Shape: [3]int{1, 1, 2}}
	if _, err := s.OpenUnlabelled(shape); !problem.MixedSeries.In(err) {
		t.Errorf("two kinds of series in one answer give %v", err)
	}
	s.Layout = layout.Layout{Series: []string{"*soft"}}
	u, err := s.OpenUnlabelled(shape)
	if err != nil {
		t.Fatal(err)
	}
	if len(AllStudies(u.Opened)) != 3 || !slices.Equal(u.Photos, []string{"logo.png"}) || !slices.Equal(u.Empty, []EmptyStudy{{"3.1", "dicom/3/0"}}) {
		t.Errorf("read are %q; passed over are %q and %v", u.Names, u.Photos, u.Empty)
	}
}
