package survey

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestTablesOfLabels: the table and its columns are found where there is one sensible reading,
// and asked for where there are several.
func TestTablesOfLabels(t *testing.T) {
	rows := func(header string, rows ...string) string { return header + "\n" + strings.Join(rows, "\n") + "\n" }
	for _, c := range []struct {
		name   string
		images []string
		tables map[string]string
		want   string
	}{
		{"two parts and their metadata", testfiles.Numbered(2, "part_1/a#.jpg", "part_2/b#.jpg"), map[string]string{
			"metadata.csv": rows("lesion_id,image_id,dx,dx_type,age,sex", "L1,a0,nv,histo,80,male", "L1,a1,nv,histo,80,male", "L2,b0,mel,histo,60,female", "L3,b1,mel,follow_up,60,female"),
		}, `classes in the column "dx" of "metadata.csv", which names the images in "image_id"; mel 2; nv 2`},
		{"a competition", testfiles.Numbered(4, "train/#.png", "test/9#.png"), map[string]string{
			"train.csv": rows("id_code,diagnosis", "0,0", "1,0", "2,4", "3,4"), "test.csv": rows("id_code", "90"), "sample_submission.csv": rows("id_code,diagnosis", "90,0"),
		}, `classes in the column "diagnosis" of "train.csv", which names the images in "id_code"; held-out images in "test"; 0 2; 4 2; says: not used: test.csv`},
		{"metadata beside the images of each part", testfiles.Numbered(2, "train/#.png", "validation/#.png"), map[string]string{
			"train/metadata.jsonl":      rows(`{"file_name": "0.png", "label": "cat"}`, `{"file_name": "1.png", "label": "dog"}`),
			"validation/metadata.jsonl": rows(`{"file_name": "0.png", "label": "cat"}`, `{"file_name": "1.png", "label": "dog"}`),
		}, `classes in the column "label" of "train/metadata.jsonl", which names the images in "file_name"; training images in "train"; held-out images in "validation"; cat 1; dog 1`},
		{"a column for each class", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"truth.csv": rows("image,MEL,NV", "0,1.0,0.0", "1,0.0,1.0", "2,1.0,0.0", "3,0.0,1.0"),
		}, `a column for each class in "truth.csv", which names the images in "image"; MEL 2; NV 2`},
		{"several classes in one image", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"truth.csv": rows("image,edema,nodule", "0,1,1", "1,0,1", "2,1,0", "3,0,0"),
		}, `a column for each class in "truth.csv", which names the images in "image"; 0.jpg is of several classes; an image can be of one; 3.jpg is of no class that data.class_names holds; edema 1; nodule 1; asks for --label`},
		{"paths of Windows", testfiles.Numbered(4, "images/#.jpg"), map[string]string{
			"labels.csv": rows("path;label", `D:\study\images\0.JPG;ok`, `D:\study\images\1.JPG;ok`, `D:\study\images\2.JPG;bad`, `D:\study\images\3.JPG;bad`),
		}, `classes in the column "label" of "labels.csv", which names the images in "path"; bad 2; ok 2`},
		{"a number and a word for each class", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"labels.csv": rows("image,class_id,class_name", "0,0,cat", "1,0,cat", "2,1,dog", "3,1,dog"),
		}, `classes in the column "class_name" of "labels.csv", which names the images in "image"; cat 2; dog 2`},
		{"two kinds of classes", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"labels.csv": rows("image,diagnosis,severity", "0,a,1", "1,a,2", "2,b,1", "3,b,2"),
		}, `classes in the column "diagnosis" of "labels.csv", which names the images in "image"; a 2; b 2; asks for --label`},
		{"two tables", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"anna.csv": rows("image,label", "0,a", "1,a", "2,b", "3,b"), "otto.csv": rows("image,label", "0,a", "1,b", "2,b", "3,b"),
		}, `classes in the column "label" of "anna.csv", which names the images in "image"; a 2; b 2; asks for --table; says: not used: otto.csv`},
		{"images without a row, and twice", testfiles.Numbered(5, "#.jpg"), map[string]string{
			"labels.csv": rows("image,label", "0,a", "1,a", "2,b", "3,b", "3,a", "77,a"),
		}, `classes in the column "label" of "labels.csv", which names the images in "image"; 3.jpg has two classes in the table; keep one of its rows; 4.jpg has no class in the table; give it a row, name such files in data.ignore, or move them away; a 2; b 1`},
		{"patients", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"labels.csv": rows("image,patient_id,label", "0,7,a", "1,7,a", "2,8,b", "3,8,b"),
		}, `classes in the column "label" of "labels.csv", which names the images in "image"; a 2; b 2`},
		{"a counter before the names", testfiles.Numbered(4, "#.jpg"), map[string]string{"l.csv": rows(",name,label", "0,3.jpg,a", "1,2.jpg,b", "2,1.jpg,b", "3,0.jpg,b")},
			`classes in the column "label" of "l.csv", which names the images in "name"; a 1; b 3`},
		{"two columns of numbers", testfiles.Numbered(4, "#.jpg"), map[string]string{"l.csv": rows("id,case,label", "0,3,a", "1,2,b", "2,1,b", "3,0,b")},
			`classes in the column "label" of "l.csv", which names the images in "id"; a 1; b 3; asks for --image`},
		{"rows for tests", testfiles.Numbered(4, "#.jpg"), map[string]string{"l.csv": rows("image,label,is_valid", "0,a,False", "1,b,False", "2,a,True", "3,b,False")},
			`classes in the column "label" of "l.csv", which names the images in "image"; held-out images marked "true" in the column "is_valid"; a 1; b 2`},
		{"lists for each part", testfiles.Numbered(4, "images/a #.jpg"), map[string]string{
			"lists/train.txt": rows("images/a 0.jpg 0", "images/a 1.jpg 1", "images/a 2.jpg 1", "x.jpg 0"), "lists/val.txt": rows("images/a 3.jpg 0"),
		}, `classes in the column "2" of "lists/train.txt" (no header), which names the images in "1"; held-out images named by "lists/val.txt"; 0 1; 1 2`},
		{"JSON", testfiles.Numbered(4, "images/#.jpg"), map[string]string{"l.json": `{"0.jpg": "a", "1.jpg": "a", "2.jpg": "b", "3.jpg": "b"}`},
			`classes in the column "value" of "l.json", which names the images in "key"; a 2; b 2`},
		{"0 and 1 under any name", testfiles.Numbered(4, "#.jpg"), map[string]string{"l.csv": rows("image,cancer", "0,0", "1,0", "2,1", "3,1")},
			`classes in the column "cancer" of "l.csv", which names the images in "image"; 0 2; 1 2`},
		{"a missing label", testfiles.Numbered(3, "#.jpg"), map[string]string{"l.csv": rows("image,label", "0,a", "1,b", "2,NA")},
			`classes in the column "label" of "l.csv", which names the images in "image"; 2.jpg has a class in the table that data.class_names does not hold; a 1; b 1; asks for --class`},
		{"a place called test", testfiles.Numbered(2, "clinic/#.jpg", "eye_test_van/1#.jpg"), map[string]string{"l.csv": rows("image,label", "0,a", "1,b", "10,a", "11,b")},
			`clinic 2; eye_test_van 2; asks for --table; says: not used: l.csv`},
		{"nothing but remarks", testfiles.Numbered(4, "#.jpg"), map[string]string{
			"notes.csv": rows("image,remark", "0,seen by Dr Ott", "1,seen twice", "2,blurred", "3,call Mr Muster"),
		}, `refused: DIR has no folder for each class, and no table that gives the images classes: notes.csv has no column of classes among image, remark; say with --table and --label (data.table) where the classes stand`},
		{"another collection's", testfiles.Numbered(4, "#.jpg"), map[string]string{"notes.csv": rows("image,label", "x,a", "y,a", "z,b")}, `refused: DIR has no folder for each class, and no table that gives the images classes: notes.csv names no images that are there; say with --table and --label (data.table) where the classes stand`},
		{"class folders and a table", testfiles.Numbered(2, "cat/#.jpg", "dog/1#.jpg"), map[string]string{
			"labels.csv": rows("image,label", "0,x", "1,x", "10,y", "11,y"),
		}, `cat 2; dog 2; says: not used: labels.csv`},
		{"folders of places and a table", testfiles.Numbered(2, "bern/#.jpg", "val/1#.jpg"), map[string]string{
			"labels.csv": rows("image,label", "0,x", "1,y", "10,x", "11,y"),
		}, `bern 2; val 2; asks for --table; says: not used: labels.csv`},
	} {
		files := testfiles.Empty(c.images...)
		for _, file := range files {
			file.Data = []byte("\xff\xd8")
		}
		for name, content := range c.tables {
			files[name] = testfiles.Empty(name)[name]
			files[name].Data = []byte(content)
		}
		got := strings.ReplaceAll(strings.TrimSpace(reading(t, files)), "\n", "; ")
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}
