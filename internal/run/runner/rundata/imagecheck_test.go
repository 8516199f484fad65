package rundata

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/inputs/config"
)

func TestTheChecksReadTheTestImages(t *testing.T) {
	const n = 24
	numbered := func(format string) func(int) string { return func(i int) string { return fmt.Sprintf(format, i) } }
	plain := numbered("%03d")
	for name, c := range map[string]struct {
		train, test func(i int) string
		shade       func(i int) int // of a test image; nil: its own
		data        string
		table       bool
		want        string
	}{
		"numbers that begin anew":   {train: numbered("%03d_a"), test: numbered("%03d_b")},
		"other patients":            {train: numbered("patient1%02d"), test: numbered("patient2%02d")},
		"a patient in both, named":  {train: numbered("patient%03d_visit1"), test: numbered("patient%03d_visit2"), want: "with the test images, the file names suggest"},
		"a patient in both, filed":  {train: numbered("patient%03d/x"), test: numbered("patient%03d/y"), data: "paths: CLASS/*/*,", want: "with the test images, the folders suggest"},
		"a patient in both, listed": {train: numbered("x%03d"), test: numbered("y%03d"), table: true, want: "with the test images, several images have the same value"},
		"several test images each":  {train: numbered("patient%03d"), test: func(i int) string { return fmt.Sprintf("patient9%d_visit%d", i%4, i/4) }, want: "among the test images, the file names suggest"},
		"blank":                     {train: plain, test: plain, shade: func(int) int { return -1 }, want: "among the test images, the images are blank"},
		"copies":                    {train: plain, test: plain, shade: func(i int) int { return 200 + i%2 }, want: "among the test images, images are there more than once"},
		"flipped copies":            {train: plain, test: func(i int) string { return fmt.Sprintf("%03d%s", i%12, []string{"", "_flipped"}[i/12]) }, want: "among the test images, files are called like"},
	} {
		folder := t.TempDir()
		write := func(name, content string) {
			path := filepath.Join(folder, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		for split, nameOf := range map[string]func(int) string{"train": c.train, "test": c.test} {
			rows := "file,patient_id\n"
			for i := range n {
				shade := i + n*len(split)
				if split == "test" && c.shade != nil {
					shade = c.shade(i)
				}
				pixels := fmt.Sprint("0 255 90 ", shade)
				if shade < 0 {
					pixels = "7 7 7 7"
				}
				write(fmt.Sprintf("%s/%c/%s.pgm", split, 'a'+i%2, nameOf(i)), "P2 2 2 255 "+pixels+"\n")
				rows += fmt.Sprintf("%s.pgm,P%d\n", nameOf(i), i)
			}
			if c.table {
				write(split+".csv", rows)
			}
		}
		spec, err := config.ParseRun("run.yaml", []byte(`data: {kind: folder, `+c.data+` class_names: [a, b], nominal_size: 24, split: {train: train, test: [test]}}
privacy: {domain: d}
finetune: {batch: 8}
score: {test_images: true}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = ImageCheck{Spec: spec, Folder: folder}.Digest([32]byte{})
		if refusal, ok := errors.AsType[*owner.Error](err); c.want == "" && err != nil || c.want != "" && (!ok || !strings.Contains(refusal.Detail, c.want)) {
			t.Errorf("%s: %v %+v", name, err, refusal)
		}
	}
}
