package sums

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

func TestSha256sumWritesTheSameList(t *testing.T) {
	program, err := exec.LookPath("sha256sum")
	if err != nil || runtime.GOOS != "linux" {
		t.Skip("needs GNU's sha256sum")
	}
	folder, names := t.TempDir(), []string{" a  b ", `back\slash`, "line\nbreak", "犬.png"}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l := List{}
	if err := l.AddAll(folder); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, names...)
	cmd.Dir = folder
	want, err := cmd.Output()
	if read, ok := parse(want); err != nil || !ok || read.Hash() != l.Hash() {
		t.Errorf("sha256sum writes\n%s(%v), and dploda\n%s", want, err, l.encode())
	}
}

func FuzzParse(f *testing.F) {
	whole := List{"a": {1}, "b\n": {2}}.encode()
	for _, seed := range [][]byte{whole, whole[:len(whole)-1], bytes.Repeat(whole, 2), []byte("00  a\n")} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if l, ok := parse(content); ok && len(l) != bytes.Count(content, []byte("\n")) {
			t.Errorf("%q is taken for a list of %d files", content, len(l))
		}
	})
}
