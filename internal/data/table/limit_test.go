package table

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestATableOverTheLimitIsNotRead(t *testing.T) {
	var member, zipped bytes.Buffer
	g, z := gzip.NewWriter(&member), zip.NewWriter(&zipped)
	_, err1 := g.Write(make([]byte, 1<<20))
	_, err2 := z.CreateRaw(&zip.FileHeader{Name: "xl/worksheets/sheet1.xml", UncompressedSize64: MaxBytes + 1})
	if err := errors.Join(err1, err2, g.Close(), z.Close()); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{
		"a.csv": nil, "a.json": nil, "a.parquet": nil, // sparse files
		"a.csv.gz": bytes.Repeat(member.Bytes(), MaxBytes>>20+1), "a.csv.zip": zipped.Bytes(), "a.xlsx": zipped.Bytes(),
	} {
		path := filepath.Join(t.TempDir(), name)
		err := os.WriteFile(path, content, 0o600)
		if content == nil {
			err = errors.Join(err, os.Truncate(path, MaxBytes+1))
		}
		file, failed := os.Open(path)
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = Read(file, Format{Name: name})
		runtime.ReadMemStats(&after)
		file.Close()
		if taken := after.TotalAlloc - before.TotalAlloc; err == nil || err.Error() != TooLong || taken > MaxBytes/16 {
			t.Errorf("%s: %v, after taking %d bytes", name, err, taken)
		}
	}
}
