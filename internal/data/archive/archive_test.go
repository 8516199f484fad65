package archive

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestArchivesAreFolders: whatever files are packed in, they form a file system with the same
// files, which can be read in any order.
func TestArchivesAreFolders(t *testing.T) {
	long := bytes.Repeat([]byte("0123456789abcdef-"), 150)
	files := map[string][]byte{"a/1.png": []byte("one"), "a/b/2.png": long, "c/3": nil, "4.txt": []byte("four")}
	tarball := testfiles.Tar(t, files)
	for name, content := range map[string][]byte{
		"x.zip": testfiles.Zip(t, zip.Deflate, files), "stored.zip": testfiles.Zip(t, zip.Store, files), "x.tar": tarball, "x.tar.gz": testfiles.Gzip(tarball), "x.tgz": testfiles.Gzip(tarball),
	} {
		path := writeFile(t, t.TempDir()+"/"+name, content)
		a, err := openArchive(path)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := fstest.TestFS(a, slices.Sorted(maps.Keys(files))...); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for file, want := range files {
			if got, err := fs.ReadFile(a, file); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %s has %d bytes, %v", name, file, len(got), err)
			}
		}
		if a, err = openArchive(path); err != nil { // TestFS has left folders open
			t.Fatal(err)
		}
		sub, err := fs.Sub(a, "a")
		if err != nil {
			t.Fatal(err)
		}
		if err := a.(io.Closer).Close(); err != nil {
			t.Error(err)
		}
		if got, err := fs.ReadFile(sub, "b/2.png"); err != nil || !bytes.Equal(got, long) {
			t.Errorf("%s: a folder of it does not outlive it: %v", name, err)
		}
		if err := sub.(io.Closer).Close(); err != nil {
			t.Error(err)
		}
		if _, err := fs.ReadFile(sub, "b/2.png"); err == nil {
			t.Errorf("%s is still open", name)
		}
	}
}

// TestPackedFolder: several archives are folders side by side, parts of one lie together, and
// beside folders archives count for nothing.
func TestPackedFolder(t *testing.T) {
	one, two := testfiles.Zip(t, zip.Deflate, map[string][]byte{"1.png": {1}}), testfiles.Tar(t, map[string][]byte{"2.png": {2}})
	sample := func(name, class string) []byte {
		return testfiles.Tar(t, map[string][]byte{name + ".jpg": {1}, name + ".cls": []byte(class), name + ".json": []byte(`{"patient": 12345678901234567890, "label": "x"}`)})
	}
	for name, c := range map[string]struct {
		files map[string][]byte
		want  string
	}{
		"one":          {map[string][]byte{"x.zip": one, "x.csv": nil}, "1.png x.csv"},
		"two":          {map[string][]byte{"cats.zip": one, "dogs.tar": two, ".hidden": nil}, "cats/1.png dogs/2.png"},
		"parts":        {map[string][]byte{"images_part_1.zip": one, "images_part_2.tar": two}, "images_part_1/1.png images_part_2/2.png"},
		"parts of two": {map[string][]byte{"train-0.zip": one, "train-1.zip": one, "test.zip": one}, "test/1.png train/train-0/1.png train/train-1/1.png"},
		"samples":      {map[string][]byte{"a-000000.tar": sample("s", "7"), "a-000001.tar": sample("s", "8")}, "a-000000/s.jpg a-000001/s.jpg samples.jsonl"},
		"nested":       {map[string][]byte{"x.zip": testfiles.Zip(t, zip.Deflate, map[string][]byte{"y/cats.zip": one, "y/dogs.tar": two})}, "cats/1.png dogs/2.png"},
		"a folder":     {map[string][]byte{"a/1.png": {1}, "x.zip": one}, "a/1.png x.zip"},
		"images":       {map[string][]byte{"1.png": {1}, "x.zip": one}, "1.png x.zip"},
	} {
		dir := testfiles.Tree(t, c.files)
		files, err := Open(dir, Options{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var found []string
		if err := fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
			if !d.IsDir() && !(datadir.Dir{}).Ignores(d.Name()) {
				found = append(found, path)
			}
			return err
		}); err != nil {
			t.Error(err)
		}
		if got := strings.Join(found, " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if name == "samples" {
			records, err := fs.ReadFile(files, RecordTable)
			want := `{"image":"a-000000/s.jpg","label":"7","patient":12345678901234567890}
{"image":"a-000001/s.jpg","label":"8","patient":12345678901234567890}
`
			if diff := cmp.Diff(want, string(records)); diff != "" || err != nil {
				t.Errorf("%v %s", err, diff)
			}
		}
		files.(io.Closer).Close()
	}
}

// TestOpenPackedRefuses: one sentence each.
func TestOpenPackedRefuses(t *testing.T) {
	zeros := make([]byte, 1<<20)
	bomb := &bytes.Buffer{}
	z, _ := gzip.NewWriterLevel(bomb, gzip.BestSpeed)
	for range 300 {
		if _, err := z.Write(zeros); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	tarball := testfiles.Tar(t, map[string][]byte{"1": zeros})
	encrypted := testfiles.Zip(t, zip.Store, map[string][]byte{"1": {1}})
	encrypted[bytes.Index(encrypted, []byte("PK\x01\x02"))+8] |= 1
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"nothing":         {nil, "is not a folder, nor an archive that is read (zip, tar, tar.gz, npz or Parquet)"},
		"another":         {[]byte("7z\xbc\xaf\x27\x1c"), "is not a folder, nor an archive that is read (zip, tar, tar.gz, npz or Parquet)"},
		"a cut zip":       {testfiles.Zip(t, zip.Store, map[string][]byte{"1": {1}})[:50], "is not a readable zip archive: zip: not a valid zip file"},
		"an encrypted":    {encrypted, "is encrypted: unpack it"},
		"a cut tar":       {tarball[:1<<19], "is not a readable tar archive: unexpected EOF"},
		"a file as both":  {testfiles.Tar(t, map[string][]byte{"a": {1}, "a/b": {1}}), "is damaged: a is a file and a folder in it"},
		"a deep one":      {testfiles.Tar(t, map[string][]byte{strings.Repeat("a/", 70) + "b": {1}}), "is damaged: it has more than 64 folders in one another"},
		"a bomb":          {bomb.Bytes(), "holds far more than a file of its size can well hold"},
		"a cut gzip file": {testfiles.Gzip(tarball)[:500], "cannot be unpacked: unexpected EOF"},
		"a cut Parquet":   {[]byte("PAR1...."), "is not a readable Parquet file: "},
	} {
		path := writeFile(t, t.TempDir()+"/x", c.content)
		_, err := openArchive(path)
		if err == nil || !strings.HasPrefix(err.Error(), path+" "+c.want) {
			t.Errorf("%s:\n got %v\nwant %s", name, err, c.want)
		}
	}
}

// TestSpool: any part of it reads as it was written, up to its limit.
func TestSpool(t *testing.T) {
	content := bytes.Repeat([]byte("a patient's image"), 1000)
	s, err := newSpool(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, at := range []int{0, 1, 15, 16, 17, 4095, len(content) - 3} {
		got := make([]byte, min(100, len(content)-at))
		if n, err := s.ReadAt(got, int64(at)); n != len(got) || err != nil || !bytes.Equal(got, content[at:at+n]) {
			t.Errorf("at %d: %q, %v", at, got[:n], err)
		}
	}
	if _, err := newSpool(bytes.NewReader(content), int64(len(content)-1)); err != errBomb {
		t.Error(err)
	}
}

// TestSamplesOfOtherPrograms: the files of Hugging Face's datasets and of webdataset
// (tools/golden_packed.py) hold the images that were put into them, and say whose they are.
func TestSamplesOfOtherPrograms(t *testing.T) {
	for name, c := range map[string]struct{ first, last string }{
		"huggingface": {`{"image":"train/train-00000-of-00002/00000000","label":"wasp","patient_id":"p0"}`, `{"image":"train/train-00001-of-00002/00000004","label":"ant","patient_id":"p5"}`},
		"webdataset":  {`{"image":"train/train-000000/000000.png","label":"0","patient_id":"p0"}`, `{"image":"train/train-000001/000011.png","label":"2","patient_id":"p5"}`},
	} {
		dir := "../../../dataset/testdata/packed/" + name
		files, err := Open(dir, Options{})
		if err != nil {
			t.Fatal(err)
		}
		records, err := fs.ReadFile(files, "train/"+RecordTable)
		lines := strings.Split(strings.TrimSpace(string(records)), "\n")
		if err != nil || len(lines) != 12 || lines[0] != c.first || lines[11] != c.last {
			t.Fatalf("%s: %v\n%s", name, err, records)
		}
		for i := range 12 { // forwards and backwards
			for _, i := range []int{i, 11 - i} {
				var row struct{ Image string }
				if err := json.Unmarshal([]byte(lines[i]), &row); err != nil {
					t.Fatal(err)
				}
				f, err := files.Open(row.Image)
				if err != nil {
					t.Fatal(err)
				}
				p, err := codec.Decode(f)
				if err != nil || p.H != 5 || p.W != 6 || p.Pix[0] != uint8(i) {
					t.Errorf("%s: %s is %d x %d, %v, %v", name, row.Image, p.W, p.H, p.Pix, err)
				}
			}
		}
		files.(io.Closer).Close()
	}
}

// FuzzUnpack: whatever the bytes, files that can be read or an error.
func FuzzUnpack(f *testing.F) {
	files := map[string][]byte{"a/1.png": []byte("one"), "a/1.cls": []byte("1"), "2": nil}
	f.Add(testfiles.Zip(f, zip.Deflate, files))
	f.Add(testfiles.Tar(f, files))
	f.Add(testfiles.Gzip(testfiles.Tar(f, files)))
	for _, name := range []string{"huggingface/test-00000-of-00001.parquet", "webdataset/val-000000.tar"} {
		content, err := os.ReadFile("../../../dataset/testdata/packed/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := unpack(bytes.NewReader(content), int64(len(content)))
		if err != nil {
			return
		}
		if c.opened != nil {
			defer c.opened.Close()
		}
		a := newFS()
		for _, file := range c.files[:min(len(c.files), 100)] {
			if a.add(file.name, file) != nil || !file.mode.IsRegular() {
				continue
			}
			if r, err := file.open(); err == nil {
				_, _ = io.CopyN(io.Discard, r, 1<<20)
				r.Close()
			}
		}
		if c.records != nil {
			n := 0
			_ = c.records(func(record) error {
				if n++; n > 100 {
					return io.EOF
				}
				return nil
			})
		}
	})
}

func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}
