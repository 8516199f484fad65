package survey

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// reading says what is proposed for a folder: layout, classes and how many images each has,
// and the beginnings of questions and remarks.
func reading(t *testing.T, files fstest.MapFS) string {
	t.Helper()
	c := datadir.Dir{FS: files, Where: "DIR"}
	p, err := propose(c, layout.Layout{}, Given{})
	if err != nil {
		return "refused: " + err.Error() + "\n"
	}
	var b strings.Builder
	if p.Within != "" {
		fmt.Fprintf(&b, "within %s: ", p.Within)
		inner := fstest.MapFS{}
		for path, file := range files {
			if rest, ok := strings.CutPrefix(path, p.Within+"/"); ok {
				inner[rest] = file
			}
		}
		return b.String() + reading(t, inner)
	}
	for _, line := range p.Layout.Lines() {
		fmt.Fprintln(&b, line)
	}
	if p.Annotations != nil {
		fmt.Fprintln(&b, p.Annotations.Line())
	}
	l, err := layout.ListDir(p.Layout, c, layout.Train, p.Classes)
	if err != nil {
		return b.String() + "refused: " + err.Error() + "\n"
	}
	counts := make([]int, len(l.Classes))
	for _, f := range l.Images {
		if f.Unusable != "" {
			fmt.Fprintf(&b, "%s %s\n", f.Path, f.Unusable)
			continue
		}
		counts[f.Class]++
	}
	for i, name := range l.Classes {
		fmt.Fprintf(&b, "%s %d\n", name, counts[i])
	}
	if p.OfClasses != nil {
		p.Questions = append(p.Questions, errors.New("--class"))
	}
	for _, question := range p.Questions.Texts() {
		fmt.Fprintf(&b, "asks for %s\n", settles.FindString(question))
	}
	for _, remark := range append(p.Remarks, AlikeClasses(l.Classes)...).Texts() {
		fmt.Fprintf(&b, "says: %s\n", remark)
	}
	return b.String()
}

// settles are the flags that answer a question.
var settles = regexp.MustCompile(`--(paths|label|table|image|ignore|test|class)( '[^']*')?( --unit-folder \d)?`)

// TestFoldersAsPeopleHaveThem: what is clear is read, and what is not is asked, with the flag
// that settles it.
func TestFoldersAsPeopleHaveThem(t *testing.T) {
	for _, c := range []struct {
		name  string
		files []string
		want  string
	}{
		{"a folder for each class", testfiles.Numbered(2, "cat/#.png", "dog/#.jpg"), `cat 2; dog 2`},
		{"classes by number", testfiles.Numbered(1, "0/#.png", "1/#.png", "2/#.png", "10/#.png"), `0 1; 1 1; 2 1; 10 1`},
		{"class folders and a licence", append(testfiles.Numbered(2, "cat/#.png", "dog/#.png"), "LICENSE.txt", "readme.md"), `cat 2; dog 2`},
		{"notes in a class folder", append(testfiles.Numbered(2, "cat/#.png", "dog/#.png"), "cat/list.txt"), `without "*.txt"; cat 2; dog 2`},
		{"train and test", testfiles.Numbered(2, "train/cat/#.png", "train/dog/#.png", "test/cat/#.png"), `training images in "train"; held-out images in "test"; cat 2; dog 2`},
		{"Training and Testing", testfiles.Numbered(2, "Training/cat/#.png", "Training/dog/#.png", "Testing/cat/#.png"), `training images in "Training"; held-out images in "Testing"; cat 2; dog 2`},
		{"train2017 and val2017", testfiles.Numbered(2, "train2017/cat/#.png", "train2017/dog/#.png", "val2017/cat/#.png"), `training images in "train2017"; held-out images in "val2017"; cat 2; dog 2`},
		{"a train among vehicles", testfiles.Numbered(2, "Train/#.png", "Bus/#.png"), `Bus 2; Train 2`},
		{"a results folder", append(testfiles.Numbered(2, "cat/#.png", "dog/#.png"), "results/run.log", "results/a.json"), `without "results"; cat 2; dog 2`},
		{"masks by name", testfiles.Numbered(2, "cat/#.png", "cat/#_mask.png", "cat/#_mask_1.png", "dog/#.png"), `without "*_mask*"; masks in "**/NAME_mask"; cat 2; dog 2`},
		{"masks by folder", testfiles.Numbered(2, "cat/#.png", "dog/#.png", "masks/#.png"), `without "masks"; masks in "masks/NAME"; cat 2; dog 2`},
		{"with and without a mask", testfiles.Numbered(2, "mask/#.png", "no_mask/#.png"), `mask 2; no_mask 2`},
		{"the same, in the names too", testfiles.Numbered(2, "mask/#_mask.png", "no_mask/#.png"), `mask 2; no_mask 2`},
		{"images and masks", testfiles.Numbered(2, "images/#.png", "masks/#.png"), `paths like "**"; training images in "images"; without "masks"; masks in "masks/NAME"; images 2`},
		{"images and ground truth", testfiles.Numbered(2, "JPEGImages/#.jpg", "SegmentationClass_GroundTruth/#_segmentation.png"), `paths like "**"; training images in "JPEGImages"; without "*_segmentation*" and "SegmentationClass_GroundTruth"; masks in "SegmentationClass_GroundTruth/NAME_segmentation"; images 2`},
		{"boxes", testfiles.Numbered(3, "images/#.jpg", "labels/#.txt"), `paths like "**"; images 3; asks for --paths '**'`},
		{"boxes beside the images", testfiles.Numbered(3, "#.jpg", "#.xml"), `paths like "**"; images 3; asks for --paths '**'`},
		{"patients in classes", testfiles.Numbered(3, "benign/patient_#/1.png", "malignant/patient_#/2.png"), `paths like "CLASS/*/*"; benign 3; malignant 3; asks for --paths 'CLASS/*/*' --unit-folder 1`},
		{"classes in patients", append(testfiles.Numbered(3, "1027#/0/a.png", "1027#/1/b.png"), "10270/0/c.png"), `paths like "*/CLASS/*"; 0 4; 1 3; asks for --paths '*/CLASS/*' --unit-folder 2`},
		{"a folder for each patient", testfiles.Numbered(3, "P00#/1.png", "P00#/2.png"), `paths like "*/*"; images 6; asks for --paths '*/*' --unit-folder 1`},
		{"a cohort's ids", testfiles.Numbered(5, "TCGA_CS_494#_19960909/1.tif"), `paths like "*/*"; images 5; asks for --paths '*/*' --unit-folder 1`},
		{"a person each", testfiles.Numbered(40, "Anna Muster #/1.jpg"), `paths like "*/*"; images 40; asks for --paths '*/*' --unit-folder 1`},
		{"hospitals", testfiles.Numbered(2, "north/benign/#.png", "north/malignant/#.png", "south/benign/#.png", "south/malignant/#.png", "west/benign/#.png", "west/malignant/#.png"), `paths like "*/CLASS/*"; benign 6; malignant 6; asks for --paths '*/CLASS/*'`},
		{"days in classes", testfiles.Numbered(2, "OK/2024-01-0#/1.png", "NG/2024-02-0#/1.png"), `paths like "CLASS/**"; NG 2; OK 2; asks for --paths 'CLASS/**'`},
		{"patients, studies, series", testfiles.Numbered(3, "patient#/study1/image1.png", "patient#/study2/image1.png"), `paths like "**"; images 6; asks for --paths '**' --unit-folder 2`},
		{"classes in one more folder", testfiles.Numbered(2, "images/cat/#.png", "images/dog/#.png"), `within images: cat 2; dog 2`},
		{"that and other folders", append(testfiles.Numbered(2, "images/cat/#.png", "images/dog/#.png"), "attributes/a.txt"), `within images: cat 2; dog 2`},
		{"cats and dogs", testfiles.Numbered(3, "cat.#.jpg", "dog.#.jpg"), `refused: DIR holds images, such as cat.0.jpg, a JPEG file, but no folder for each class: if their names begin with the class ("cat" and "dog"), say --paths 'CLASS.*' (data.paths); else put them into DIR/CLASS, into one folder if they are all of one class (or say --paths '*'), or put a table with the columns image and label beside them`},
		{"breeds", testfiles.Numbered(3, "american_bulldog_#.jpg", "pug_#.jpg"), `refused: DIR holds images, such as american_bulldog_0.jpg, a JPEG file, but no folder for each class: if their names begin with the class ("american_bulldog" and "pug"), say --paths 'CLASS_*' (data.paths); else put them into DIR/CLASS, into one folder if they are all of one class (or say --paths '*'), or put a table with the columns image and label beside them`},
		{"a camera's names", testfiles.Numbered(4, "DSC_000#.jpg"), "refused: DIR holds images, such as DSC_0000.jpg, a JPEG file, but no folder for each class: put them into DIR/CLASS, into one folder if they are all of one class (or say --paths '*'), or put a table with the columns image and label beside them"},
		{"parts without a table", testfiles.Numbered(2, "part_1/#.jpg", "part_2/a#.jpg"), `refused: DIR has images in "part_1" and "part_2", which are parts of a collection and no classes, and no table beside them gives each image a class: put the images into a folder for each class, or beside them a table with the columns image and label`},
		{"train and test without classes", testfiles.Numbered(2, "train/#.png", "test/#.png"), `refused: DIR has images in "test" and "train", which are parts of a collection and no classes, and no table beside them gives each image a class: put the images into a folder for each class, or beside them a table with the columns image and label`},
		{"one class in two spellings", testfiles.Numbered(2, "Normal/#.png", "normal/#.png", "tumor /#.png"), `Normal 2; normal 2; tumor  2; says: the classes "Normal" and "normal" differ in capitals, spaces or signs only: if they are the same class, give them one name; says: the class "tumor " has a space around its name, which is likely a slip`},
		{"more to train on", testfiles.Numbered(2, "train/a/#.png", "train/b/#.png", "train_extra/a/#.png", "test/a/#.png", "val/a/#.png"), `training images in "train"; held-out images in "test"; a 2; b 2; asks for --ignore; says: not used: "val" (2 images)`},
		{"labels that are a class", testfiles.Numbered(2, "price_labels/p#.png", "receipts/r#.png"), `price_labels 2; receipts 2`},
		{"the same, numbered alike", testfiles.Numbered(2, "price_labels/#.png", "receipts/#.png"), `price_labels 2; receipts 2; asks for --ignore`},
		{"with and without masks", testfiles.Numbered(2, "with_masks/#.png", "without_masks/#.png"), `with_masks 2; without_masks 2`},
		{"masks of another class", testfiles.Numbered(2, "good/#.png", "ground_truth/crack/#_mask.png"), `without "*_mask*" and "ground_truth"; good 2; says: annotations such as ground_truth/crack/0_mask.png, with a mask, are set aside: the synthetic images will come without masks or boxes`},
		{"Image and Mask", testfiles.Numbered(2, "Image/#.png", "Mask/#.png"), `paths like "**"; training images in "Image"; without "Mask"; masks in "Mask/NAME"; images 2`},
		{"images and something", testfiles.Numbered(2, "images/#.png", "depth/#.png"), `depth 2; images 2; asks for --ignore`},
		{"labels of a detector", append(testfiles.Numbered(2, "images/#.png"), "instances.json"), `images 2; asks for --paths '*/*'`},
		{"what lies beside", append(testfiles.Numbered(2, "a/#.png", "b/#.png", "a/#.xmp"), "stray.png", "more.zip", "people.csv"), `without "*.xmp"; a 2; b 2; says: not used: people.csv; 1 file outside the folders that are read, such as stray.png; more.zip`},
		{"no image at all", []string{"a.mat", "b.mat", "notes.txt"}, "refused: DIR holds no images of a known kind: it has 2 .mat files and 1 .txt file; save images and labels with numpy.savez"},
		{"Hugging Face's own cache", []string{"train/data-00000-of-00001.arrow", "train/state.json"}, "refused: DIR holds no images of a known kind: it has 1 .arrow file and 1 .json file; export it with to_parquet of Hugging Face's datasets"},
		{"volumes", testfiles.Numbered(3, "case#.mha.gz"), "refused: DIR holds no images of a known kind: it has 3 .mha.gz files"},
		{"nothing", nil, "refused: DIR holds no images of a known kind: it is empty"},
	} {
		files := testfiles.Empty(c.files...)
		for path, file := range files {
			if datadir.MayBeImage(path) {
				file.Data = []byte("\xff\xd8")
			}
		}
		got := reading(t, files)
		if diff := cmp.Diff(c.want, strings.ReplaceAll(strings.TrimSpace(got), "\n", "; ")); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}
