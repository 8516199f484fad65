package hub

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
)

func TestVariablesInPathsAndTheEarlierToken(t *testing.T) {
	scratch := t.TempDir()
	for name, value := range map[string]string{"SCRATCH": scratch, "WHO": "ana", homeVariable: "$SCRATCH/${WHO}/$NOT_SET", cacheVariable: "", legacyCacheVariable: "", legacyTokenVariable: "old"} {
		t.Setenv(name, value)
	}
	for token, want := range map[string]string{"": "old", "new": "new"} {
		t.Setenv(tokenVariable, token)
		if c, err := FromEnvironment(); err != nil || c.Token != want || c.Cache != filepath.Join(scratch, "ana", "$NOT_SET", "hub") {
			t.Errorf("%+v, %v", c, err)
		}
	}
}

// It only asks which proxy would be taken, and connects to none.
func TestAllProxyIsTheFallback(t *testing.T) {
	for _, c := range [][3]string{{"", "", "socks5://all.test"}, {"http://own.test", "", "http://own.test"}, {"", "hub.test", "<nil>"}} {
		for name, value := range map[string]string{"ALL_PROXY": "socks5://all.test", "HTTPS_PROXY": c[0], "NO_PROXY": c[1]} {
			t.Setenv(strings.ToLower(name), "")
			t.Setenv(name, value)
		}
		if got, err := newTransport().Proxy(&http.Request{URL: &url.URL{Scheme: "https", Host: "hub.test"}}); err != nil || fmt.Sprint(got) != c[2] {
			t.Errorf("%q: %v, %v", c, got, err)
		}
	}
}
