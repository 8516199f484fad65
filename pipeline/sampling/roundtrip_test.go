package sampling

import (
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	_ "github.com/dploda/dploda/dataset/formats"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
)

// drawnMasks returns the masks in a sampled folder, or its filled boxes, in the order of the images.
func drawnMasks(t *testing.T, folder string, h, w int) (masks [][]uint8) {
	files := contents(t, folder)
	for line := range strings.Lines(files[images.PairsFile]) {
		var pair struct {
			Mask    string `json:"mask_file_name"`
			Objects struct {
				BBox     [][4]float32
				Category []int
			}
		}
		must(t, json.Unmarshal([]byte(line), &pair))
		var objects []regions.Object
		for i, b := range pair.Objects.BBox {
			h, w := float32(h), float32(w)
			objects = append(objects, regions.Object{Kind: pair.Objects.Category[i], Box: regions.Box{Left: b[0] / w, Top: b[1] / h, Right: (b[0] + b[2]) / w, Bottom: (b[1] + b[3]) / h}})
		}
		mask := regions.FromBoxes(h, w, objects).Mask
		if pair.Mask != "" {
			m, err := png.Decode(strings.NewReader(files[filepath.FromSlash(pair.Mask)]))
			must(t, err)
			mask = m.(*image.Paletted).Pix
		}
		masks = append(masks, mask)
	}
	return masks
}

// surveyed is what a run reads of a folder by the settings that init finds, and the names of the categories.
func surveyed(t *testing.T, folder string, known dataset.Known) (*dataset.Opened, []string) {
	found, err := dataset.SurveyAs(folder, known)
	must(t, err)
	s, categories := dataset.Source{Kind: found.Kind, Folder: found.Folder, Layout: found.Layout, Classes: found.Classes}, []string(nil)
	if a := found.Annotations; a != nil {
		s.Annotations, categories, found.Questions = &a.Spec, a.Kinds, slices.Concat(found.Questions, a.Questions, a.Undecided)
	}
	if len(found.Questions) > 0 {
		t.Fatal(found.Questions)
	}
	o, err := s.Open(dataset.Train)
	must(t, err)
	must(t, dataset.Grouping{}.CheckNeighbours(o, dataset.EachImage(o.Len())))
	return o, categories
}

// TestSamplesGoBackIntoInit: of each format that holds a data set, and of all together, a run reads
// the images, classes and regions that were drawn, without a question, and with no flag but --label for several labels.
func TestSamplesGoBackIntoInit(t *testing.T) {
	t.Parallel()
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(formatFile)), func(format string) bool { return format == FormatGrid })
	for _, marks := range []string{"none", "masks", "boxes", "labels and masks", "labels and boxes"} {
		share, formats := tinyShare(t, asLoRA, false), slices.Clone(all)
		if strings.HasPrefix(marks, "labels") {
			share = labelledShare(t)
		}
		if marks == "none" {
			formats = slices.DeleteFunc(formats, func(format string) bool { return format == FormatCOCO || format == FormatYOLO })
		} else {
			withRegions(t, share, strings.HasSuffix(marks, "boxes"))
		}
		sample := func(t *testing.T, formats []string) string {
			opts := share.options(t, 24)
			opts.Formats = append(slices.Clone(formats), FormatGrid)
			mustSample(t, opts)
			return opts.Out
		}
		whole := sample(t, formats)
		drawn, err := Read(whole)
		must(t, err)
		_, h, w := drawn.Shape()
		masks := drawnMasks(t, whole, h, w)
		for _, chosen := range append(slices.Collect(slices.Chunk(formats, 1)), formats) {
			t.Run(fmt.Sprint(marks, chosen), func(t *testing.T) {
				folder, only := sample(t, chosen), strings.Join(chosen, "")
				if only == FormatCOCO || only == FormatYOLO { // they bring the folder's own with them
					must(t, os.RemoveAll(filepath.Join(folder, images.MasksFolder)))
					must(t, os.RemoveAll(filepath.Join(folder, images.BoxesCSV)))
				}
				var known dataset.Known
				if strings.HasPrefix(marks, "labels") && !slices.Contains([]string{FormatNPZ, FormatRGB, FormatDPImageBench}, only) {
					known.Labels.Columns = []string{"label", "sex", "Finding Labels"}
				}
				got, categories := surveyed(t, folder, known)
				if known.Labels.Columns != nil && len(got.Attributes) != drawn.Len() {
					t.Error("the further labels are lost")
				}
				read := map[string]int{}
				for i := range got.Len() {
					read[string(got.Image(i)[:h*w])] = i
				}
				for i := range drawn.Len() {
					j, ok := read[string(drawn.Image(i)[:h*w])]
					if class := got.Classes()[got.Label(j)]; !ok || got.Len() != drawn.Len() || class != drawn.Classes()[drawn.Label(i)] && class != fmt.Sprint(drawn.Label(i)) {
						t.Fatalf("image %d of %d is lost, or of the class %s", i, got.Len(), class)
					}
					if masks == nil || only == FormatDPImageBench { // which has no regions
						continue
					}
					if got.Annotation == nil {
						t.Fatal("the regions are lost")
					}
					contours := only == FormatYOLO && strings.HasSuffix(marks, "masks") // which fill holes
					if !slices.EqualFunc(masks[i], got.Annotation(j).Mask, func(want, label uint8) bool {
						return want == 0 && (label == 0 || contours) || want > 0 && label > 0 && (categories[label-1] == speckleKinds[want-1] || contours)
					}) {
						t.Fatalf("image %d has other regions, of %q", i, categories)
					}
				}
			})
		}
	}
}
