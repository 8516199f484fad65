package table

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"testing"
)

func TestPackedTables(t *testing.T) {
	const text = `[{"image": "1.png"}]`
	var gzipped bytes.Buffer
	z := gzip.NewWriter(&gzipped)
	_, err := z.Write([]byte(text))
	bzipped, badBase64 := base64.StdEncoding.DecodeString("QlpoMTFBWSZTWR3p3qkAAAQbgFABIBAACiKjQAogACKNMIYyhTAATRdcHofHTbC3BBX4u5IpwoSA7071SA==")
	if err := errors.Join(err, z.Close(), badBase64); err != nil {
		t.Fatal(err)
	}
	zipped := func(names ...string) []byte {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for _, name := range names {
			w, _ := z.Create(name) // a buffer takes everything
			_, _ = w.Write([]byte(text))
		}
		_ = z.Close()
		return b.Bytes()
	}
	for name, content := range map[string][]byte{"a.json.gz": gzipped.Bytes(), "a.json.bz2": bzipped, "a.json.ZIP": zipped("a.json", "__MACOSX/._a.json")} {
		if got, err := Read(bytes.NewReader(content), Format{Name: name}); err != nil || got.Column("image") != 0 {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if _, err := Read(bytes.NewReader(content[:20]), Format{Name: name}); err == nil || err.Error() != badlyPacked {
			t.Errorf("%s cut short: %v", name, err)
		}
	}
	if _, err := Read(bytes.NewReader(zipped("a.json", "b.json")), Format{Name: "a.json.zip"}); err == nil || err.Error() != notAlone {
		t.Errorf("two tables: %v", err)
	}
}
