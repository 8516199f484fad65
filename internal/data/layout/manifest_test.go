package layout

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

const manifestHeader = "file,class,unit,split,problem\n"

func TestManifestKeepsTextAsText(t *testing.T) {
	want := []Entry{{File: "'a\",\n\xff.png", Class: "-1", Unit: "@p", Line: 2}, {File: "=cmd.png", Problem: NoRow, Line: 4}}
	content := EncodeManifest(append(slices.Clone(want), Entry{File: "=cmd.png", Part: Test}), nil)
	if got, err := parseManifest(content, Train); err != nil || !slices.EqualFunc(got, want, func(a, b Entry) bool { return a.Equal(b) && a.Line == b.Line }) {
		t.Errorf("%+v, %v", got, err)
	}
	if !bytes.Contains(content, []byte("\n'=cmd.png,")) || !bytes.Contains(content, []byte(",'-1,'@p,")) {
		t.Errorf("a spreadsheet would compute cells of\n%s", content)
	}
}

func TestDamagedManifests(t *testing.T) {
	for _, text := range []string{
		"", "file,class\nsecret.png,a\n", manifestHeader + "secret.png,a,,train\n", manifestHeader + "secret.png,a,,val,\n",
		manifestHeader + "../secret.png,a,,train,\n", manifestHeader + "secret.png,a,,train,\nsecret.png,b,,train,\n",
		manifestHeader + "secret.png,a,,train,\n./secret.png,a,,train,\n", manifestHeader + "secret.png,\"a,,train,\n",
	} {
		if _, err := parseManifest([]byte(text), Train); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzManifest(f *testing.F) {
	f.Add([]byte(manifestHeader + "a/1.png,'=a,p,train,\n2.png,,,test,none\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		first, err := parseManifest(content, Train)
		if err != nil || bytes.Contains(content, []byte("\r")) { // CSV does not keep one before a line feed
			return
		}
		if again, err := parseManifest(EncodeManifest(first, nil), Train); err != nil || Outdated(first, again) != "" {
			t.Errorf("%+v becomes %+v, %v", first, again, err)
		}
	})
}
