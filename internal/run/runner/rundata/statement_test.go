package rundata

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
)

// folder has the files of a data set by their paths.
type folder map[string][]byte

const side = 16

func pgm(pixel func(y, x int) bool) []byte {
	b := fmt.Appendf(nil, "P5 %d %[1]d 255\n", side)
	for i := range side * side {
		b = append(b, map[bool]byte{true: 255}[pixel(i/side, i%side)])
	}
	return b
}

func photo(seed int) []byte {
	b, r := pgm(func(_, _ int) bool { return false }), rand.New(rand.NewPCG(uint64(seed), 1))
	for i := range side * side {
		b[len(b)-1-i] = byte(r.IntN(256))
	}
	return b
}

func flat(int) []byte { return pgm(func(_, _ int) bool { return true }) }

// box is a mask with a rectangle.
func box(top, left, size int) []byte {
	return pgm(func(y, x int) bool { return y >= top && y < top+size && x >= left && x < left+size })
}

func dicom(seed int, description string) []byte {
	b := append(make([]byte, 128), "DICM\x02\x00\x10\x00UI\x12\x001.2.840.10008.1.2\x00"...)
	for _, e := range []struct {
		tag   uint32
		value string
	}{
		{0x0008_0060, "MR"}, {0x0008_103e, description}, {0x0028_0002, "\x01\x00"}, {0x0028_0004, "MONOCHROME2 "}, {0x0028_0010, "\x10\x00"},
		{0x0028_0011, "\x10\x00"}, {0x0028_0100, "\x08\x00"}, {0x7fe0_0010, string(bytes.SplitN(photo(seed), []byte("\n"), 2)[1])},
	} {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, uint16(e.tag>>16)), uint16(e.tag))
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(e.value))), e.value...)
	}
	return b
}

// add writes n files. In the path, CLASS alternates between a and b, and # counts.
func (f folder) add(n int, path string, content func(i int) []byte) folder {
	for i := range n {
		f[strings.NewReplacer("CLASS", "ab"[i%2:][:1], "#", fmt.Sprint(i)).Replace(path)] = content(i)
	}
	return f
}

// table writes a table of 40 images with a further column.
func (f folder) table(column string, value func(i int) any) folder {
	text := "file,label," + column + "\n"
	for i := range 40 {
		text += fmt.Sprintf("%c/%d.pgm,%[1]c,%[3]v\n", 'a'+i%2, i, value(i))
	}
	f["t.csv"] = []byte(text)
	return f
}

func photos(n int) folder { return folder{}.add(n, "CLASS/#.pgm", photo) }

func from(first int) func(int) []byte { return func(i int) []byte { return photo(first + i) } }

// annotated has 40 images, of which the first n have one mask, and the others an ordinary one.
func annotated(mask func(i int) []byte) func(n int) folder {
	return func(n int) folder {
		return folder{}.add(40, "CLASS/images/#.pgm", photo).add(40, "CLASS/masks/#.pgm", func(int) []byte { return box(8, 8, 5) }).add(n, "CLASS/masks/#.pgm", mask)
	}
}

// Each clause that the statement has on a check is true of one folder, which passes. It would be false of the next
// larger or smaller one, which is refused.
func TestWhatTheStatementSaysOfTheChecksIsEnforced(t *testing.T) {
	t.Parallel()
	const (
		table    = "table: {file: t.csv, image: file, label: label, match: exact},"
		masks    = `paths: CLASS/images/*, ignore: [masks], annotations: {format: masks, places: [{images: "*/images/NAME", at: "*/masks/NAME"}], kinds: [spot], values: ["255"]},`
		guide    = "image: [1, 16, 16]\nmixture: {format: 6, share: 0.2}\nguide: {format: 6, share: 0.4}"
		split    = "split: {train: train, test: [test]},"
		parallel = "score: {test_images: true, parallel: true}"
	)
	inBoth := func(n int) folder {
		return folder{}.add(40, "train/CLASS/#.pgm", photo).add(20, "test/CLASS/x#.pgm", from(100)).add(n, "test/CLASS/x#.pgm", photo)
	}
	tested := []string{"overlap"} // by the coordinator: TestAUnitJoinsOneCohort, TestARunThatRegroupsIsRefusedBeforeItSpends, TestSampledRunsLeaveOutTheSameConflicts
	for _, c := range []struct {
		check, clause string
		data, rest    string // of the config
		folder        func(n int) folder
		holds, fails  int
	}{
		{"blank", "fewer than half", "", "", func(n int) folder { return photos(40).add(n, "CLASS/#.pgm", flat) }, 19, 20},
		{"blank", "over 90 %", "", "", func(n int) folder {
			return folder{}.add(30, "a/#.pgm", photo).add(20, "b/x#.pgm", from(50)).add(n, "b/x#.pgm", flat)
		}, 18, 19},
		{"nominal_size", "a quarter", "", "", photos, 10, 9},
		{"empty_class", "every class", "", "", func(n int) folder { return folder{"b/": nil}.add(30, "a/#.pgm", photo).add(n, "b/x#.pgm", from(50)) }, 1, 0},
		{"empty_class", "every category", masks, guide + "\nregions: {share: 0.2}", annotated(func(int) []byte { return box(0, 0, 0) }), 39, 40},
		{"unit_names", "at most half of the classes", "class_names: [a, b, c], paths: CLASS/*/*, unit_folder: 1,", "", func(n int) folder {
			return folder{}.add(20, "a/p#/x.pgm", photo).add(2, "b/q/#.pgm", from(50)).add(n, "c/r#/x.pgm", from(60))
		}, 2, 1},
		{"unit_names", "further categorical label", table + "attributes: [{column: site, kind: category, values: [s0, s1, s2]}],", guide + "\nlabels: {share: 0.1}", func(n int) folder {
			return photos(40).table("site", func(i int) any { return fmt.Sprint("s", min(i/n, 2)) })
		}, 2, 1},
		{"grouping", "ten images", table + "unit_column: patient,", "", func(n int) folder {
			return photos(40).table("patient", func(i int) any { return map[bool]any{true: "NA", false: i / 2}[i < n] })
		}, 9, 10},
		{"people", "file names", "", "", func(n int) folder {
			f := folder{}
			for i := range 40 {
				f[fmt.Sprintf("%c/patient%d_visit%d.pgm", 'a'+i%2, i%(40/n), i/(40/n))] = photo(i)
			}
			return f
		}, 1, 2},
		{"people", "tables", table, "", func(n int) folder { return photos(40).table("patient_id", func(i int) any { return max(i, n-1) }) }, 1, 2},
		{"spelling", "capitals", table + "unit_column: patient,", "", func(n int) folder {
			return photos(40).table("patient", func(i int) any { return fmt.Sprint(map[bool]string{true: "P", false: "p"}[i < n], i/2) })
		}, 0, 1},
		{"copies", "fewer than 10 of the images", "", "", func(n int) folder { return photos(40).add(n, "CLASS/x#.pgm", photo) }, 9, 10},
		{"copies", "four units", "", "", func(n int) folder { return photos(40).add(n, "a/x#.pgm", func(int) []byte { return photo(0) }) }, 2, 3},
		{"copies", "flipped", "", "", func(n int) folder { return photos(40).add(n, "CLASS/#_flipped.pgm", from(50)) }, 9, 10},
		{"copies", "other labels", "copies: once,", "", func(n int) folder { return photos(40).add(n, "CLASS/x#.pgm", from(1)) }, 9, 10},
		{"copies", "copies of training images", split + "copies: once,", parallel, inBoth, 9, 10},
		{"copies", "without data.copies: once", split, parallel, inBoth, 9, 10},
		{"masks", "at most 5 %", "", "", func(n int) folder {
			return photos(40).add(n, "CLASS/#.pgm", func(i int) []byte { return box(2+i, 4, 6) })
		}, 2, 3},
		{"masks", "specks", masks, guide + "\nregions: {share: 0.2}", annotated(func(int) []byte { return box(9, 9, 1) }), 20, 21},
		{"masks", "covered entirely", masks, guide + "\nregions: {share: 0.2}", annotated(flat), 20, 21},
		{"masks", "top left quarter", masks, guide + "\nregions: {share: 0.2}", annotated(func(i int) []byte { return box(i%4, i/4%4, 4) }), 37, 38},
		{"scouts", "at most 5 %", "transform: {window: minmax},", "", func(n int) folder {
			return folder{}.add(40, "CLASS/#.dcm", func(i int) []byte { return dicom(i, map[bool]string{true: "scout ", false: "T2"}[i < n]) })
		}, 2, 3},
		{"delta", "less than 1/δ", "", "privacy: {domain: d, delta: 0.02}", photos, 49, 50},
		{"files", "every file was usable", "", "", func(n int) folder { return photos(40).add(n, "a/x#.pgm", func(int) []byte { return []byte("P5 1") }) }, 0, 1},
		{"files", "under replace-one", "copies: once,", "privacy: {domain: d, adjacency: replace-one}", func(n int) folder { return photos(40).add(n, "CLASS/x#.pgm", from(1)) }, 0, 1},
		{"noise", "the median class", "", "privacy: {domain: d, epsilon: 100}\n" + guide, func(n int) folder {
			return folder{}.add(40, "a/#.pgm", photo).add(n, "b/x#.pgm", from(50))
		}, 40, 1},
		{"capacity", "a few times the nominal number", "", "", photos, 160, 1000},
	} {
		if tested = append(tested, c.check); !strings.Contains(new(privacy.Checks).Proves(c.check), c.clause) {
			t.Errorf("of %s, the statement does not say %q", c.check, c.clause)
		}
		text := fmt.Sprintf("data: {kind: folder, %s nominal_size: 40}\nbase: builtin:general\nfinetune: {batch: 40, steps: 1, time_range: [0, 0.5]}\n%s\n", c.data, c.rest)
		if !strings.Contains(text, "class_names") {
			text = strings.Replace(text, "{", "{class_names: [a, b], ", 1)
		}
		if !strings.Contains(text, "privacy:") {
			text += "privacy: {domain: d}"
		}
		spec, err := config.ParseRun("run.yaml", []byte(text), nil)
		var plan *runplan.Plan
		if err == nil && (c.check == "noise" || c.check == "capacity" || c.rest == parallel) {
			plan, err = runplan.ResolveAt(spec, spec.Base)
		}
		if err != nil {
			t.Errorf("%s, %s: %v", c.check, c.clause, err)
			continue
		}
		refusal := func(n int) (check string, _ error) {
			data, err := Source{Spec: spec, Folder: testfiles.Tree(t, c.folder(n))}.Open()
			if err != nil {
				return "files", err
			}
			images := data.Preflight(spec)
			switch c.check {
			case "capacity":
				return c.check, images.CheckCapacity(plan)
			case "noise":
				images.Plan = plan
			}
			if plan != nil {
				images.ParallelCopies = data.ParallelCopies(plan)
			}
			_, err = images.Check()
			if found, ok := errors.AsType[problem.List](err); ok && len(found) == 1 {
				check = cmp.Or(found[0].Check, "files") // which nothing overrules
			}
			return check, err
		}
		if _, err := refusal(c.holds); err != nil {
			t.Errorf("%s, %s: %d is refused: %s", c.check, c.clause, c.holds, inputs.ForOwner(err))
		}
		if check, err := refusal(c.fails); err == nil || check != strings.Replace(c.check, "spelling", "people", 1) {
			t.Errorf("%s, %s: %d is refused by %q: %s", c.check, c.clause, c.fails, check, inputs.ForOwner(cmp.Or(err, errors.New("nothing"))))
		}
	}
	for _, check := range privacy.NewChecks(new(config.Data).EnforcedChecks()).Passed {
		if !slices.Contains(tested, check) {
			t.Errorf("no case tests what the statement says of %s", check)
		}
	}
}
