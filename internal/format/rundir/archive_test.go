package rundir

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tree is all files below a folder, with their content.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		if !d.Type().IsRegular() {
			files[name] = d.Type().String()
			return nil
		}
		content, err := os.ReadFile(path)
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func newFolder(t *testing.T) *Folder {
	t.Helper()
	f, err := New(filepath.Join(t.TempDir(), "run"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func put(t *testing.T, f *Folder, name, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(f.Path(name)), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.Path(name), []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestArchivesTogetherAreShare: whatever was written when, by this process or an
// earlier one, all archives together hold share/ and nothing else, and each file
// once.
func TestArchivesTogetherAreShare(t *testing.T) {
	from, to := newFolder(t), newFolder(t)
	put(t, from, "share/adapter", "weights")
	put(t, from, "share/images/a/0.png", "drawn by the weights")
	put(t, from, "private/identity.json", "secret")
	put(t, from, "share/grids/a.png", "a picture")
	put(t, from, "share/"+EventsFile, "the first steps")
	first, err := archived(from, "sample")
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(first, []byte("the first steps")) {
		t.Error("an archive holds a file that grows: unpacked after the last one, it would undo that")
	}
	put(t, from, "share/report.json", strings.Repeat("r", 5000))
	put(t, from, "share/grids/a.png", "another picture")
	put(t, from, "share/"+EventsFile, "all steps")
	second, err := archived(from, "report", bytes.NewReader(first))
	if err != nil {
		t.Fatal(err)
	}
	for stage, archive := range map[string][]byte{"sample": first, "report": second} {
		if bytes.Contains(archive, []byte("secret")) {
			t.Error("an archive holds what is private")
		}
		if again, err := archived(from, stage); stage == "sample" && (err != nil || bytes.Contains(second, []byte("weights"))) {
			t.Error("a file is in two archives:", err, len(again))
		}
	}
	for range 2 { // the second time over what is there
		for _, a := range []struct {
			stage   string
			archive []byte
		}{{"sample", first}, {"report", second}} {
			if err := to.Adopt(a.stage, bytes.NewReader(a.archive), int64(len(a.archive))); err != nil || !to.Done(a.stage) {
				t.Fatal(err)
			}
		}
	}
	if want, got := tree(t, from.Share()), tree(t, to.Share()); fmt.Sprint(want) != fmt.Sprint(got) {
		t.Errorf("share/ is %v, not %v", got, want)
	}
}

func archived(f *Folder, stage string, earlier ...io.Reader) ([]byte, error) {
	var b bytes.Buffer
	err := f.Archive(&b, stage, earlier...)
	return b.Bytes(), err
}

func archiveOf(t testing.TB, headers ...*tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(make([]byte, h.Size)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// hostile are archives that nobody honest makes.
func hostile(t testing.TB) map[string][]byte {
	good := archiveOf(t, &tar.Header{Name: "share/a", Mode: 0o644, Size: 3000})
	list := map[string][]byte{
		"cut":       good[:1000],
		"no header": bytes.Repeat([]byte("x"), 1024),
		// A sparse file of 1 TiB in some hundred bytes.
		"sparse": archiveSparse(t),
	}
	for name, h := range map[string]*tar.Header{
		"up": {Name: "share/../../x"}, "up first": {Name: "../x"}, "absolute": {Name: "/share/x"}, "beside": {Name: "share/../private/x"}, "elsewhere": {Name: "private/x"}, "dot": {Name: "share/.."},
		"link": {Name: "share/l", Typeflag: tar.TypeSymlink, Linkname: "/etc"}, "hard link": {Name: "share/l", Typeflag: tar.TypeLink, Linkname: "/etc/passwd"},
		"folder": {Name: "share/d/", Typeflag: tar.TypeDir}, "pipe": {Name: "share/p", Typeflag: tar.TypeFifo}, "backslash": {Name: `share/..\x`},
	} {
		if h.Typeflag == 0 {
			h.Typeflag = tar.TypeReg
		}
		list[name] = archiveOf(t, h)
	}
	return list
}

// archiveSparse is made by hand: the library writes no sparse files.
func archiveSparse(t testing.TB) []byte {
	t.Helper()
	records := func(pairs ...string) (text string) {
		for i := 0; i < len(pairs); i += 2 {
			body := " " + pairs[i] + "=" + pairs[i+1] + "\n"
			n := len(body) + 2
			if len(fmt.Sprint(n)) == 3 {
				n++
			}
			text += fmt.Sprint(n) + body
		}
		return text
	}
	pax := records("GNU.sparse.major", "1", "GNU.sparse.minor", "0", "GNU.sparse.name", "share/big", "GNU.sparse.realsize", "1099511627776")
	block := func(name string, kind byte, size int) []byte {
		b := make([]byte, 512)
		copy(b, name)
		copy(b[100:], "0000644\x00")
		copy(b[108:], "0000000\x00")
		copy(b[116:], "0000000\x00")
		copy(b[124:], fmt.Sprintf("%011o\x00", size))
		copy(b[136:], "00000000000\x00")
		b[156] = kind
		copy(b[257:], "ustar\x0000")
		copy(b[148:], "        ")
		sum := 0
		for _, c := range b {
			sum += int(c)
		}
		copy(b[148:], fmt.Sprintf("%06o\x00 ", sum))
		return b
	}
	padded := func(s string) []byte { return append([]byte(s), make([]byte, (512-len(s)%512)%512)...) }
	var b []byte
	b = append(b, block("x", tar.TypeXHeader, len(pax))...)
	b = append(b, padded(pax)...)
	b = append(b, block("share/big", tar.TypeReg, 512)...)
	b = append(b, padded("1\n1099511627776\n0\n")...)
	return append(b, make([]byte, 1024)...)
}

// TestUnpackRefuses: a hostile archive leaves nothing outside share/, follows no
// link that lies there, and ends in an error.
func TestUnpackRefuses(t *testing.T) {
	for name, archive := range hostile(t) {
		outer := t.TempDir()
		dir := filepath.Join(outer, "run")
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := Unpack(bytes.NewReader(archive), int64(len(archive)), dir); err == nil {
			t.Errorf("%s: accepted", name)
		}
		for path := range tree(t, outer) {
			if !strings.HasPrefix(path, filepath.Join("run", "share", "")) {
				t.Errorf("%s: wrote %s", name, path)
			}
		}
	}
	// Links that lie in the folder already.
	outer := t.TempDir()
	dir, other := filepath.Join(outer, "run"), filepath.Join(outer, "other")
	for _, d := range []string{filepath.Join(dir, "share"), other} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{"share/a": filepath.Join(other, "a"), "share/out": other} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"share/a", "share/out/b"} {
		archive := archiveOf(t, &tar.Header{Name: name, Mode: 0o644, Size: 3})
		_, _ = Unpack(bytes.NewReader(archive), int64(len(archive)), dir)
	}
	if files := tree(t, other); len(files) != 0 {
		t.Errorf("a link was followed: %v", files)
	}
}

// FuzzUnpack: whatever the bytes, nothing is written outside share/, and no more
// than the archive has.
func FuzzUnpack(f *testing.F) {
	for _, archive := range hostile(f) {
		f.Add(archive)
	}
	f.Add(archiveOf(f, &tar.Header{Name: "share/a/b", Mode: 0o644, Size: 10}, &tar.Header{Name: "share/a/b", Mode: 0o644, Size: 1}))
	f.Fuzz(func(t *testing.T, archive []byte) {
		outer := t.TempDir()
		dir := filepath.Join(outer, "run")
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		_, _ = Unpack(bytes.NewReader(archive), int64(len(archive)), dir)
		total := 0
		for path, content := range tree(t, outer) {
			total += len(content)
			if !strings.HasPrefix(path, filepath.Join("run", "share")+string(filepath.Separator)) {
				t.Errorf("wrote %q", path)
			}
		}
		if total > len(archive) {
			t.Errorf("%d bytes out of %d", total, len(archive))
		}
	})
}

// TestWhatAKillLeftIsNotShared: the same command goes on in share/ without what was half
// written there; what people have put there stays.
func TestWhatAKillLeftIsNotShared(t *testing.T) {
	f, err := New(filepath.Join(t.TempDir(), "run"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"adapter.safetensors", ".gitignore", ".old.v2", ".samples.npz3914771205", "images.partial/a/000000.png"} {
		put(t, f, "share/"+name, name)
	}
	f.Close()
	if f, err = New(f.path); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	left := tree(t, f.Share())
	if got := slices.Sorted(maps.Keys(left)); !slices.Equal(got, []string{".gitignore", ".old.v2", "adapter.safetensors"}) {
		t.Errorf("share/ holds %q", got)
	}
}
