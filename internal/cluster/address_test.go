package cluster

import "testing"

func TestOneAddressGivesAllPorts(t *testing.T) {
	for text, want := range map[string][3]string{
		"10.0.0.1":       {"10.0.0.1:7400", "10.0.0.1:7401", "127.0.0.1:7403"},
		"gpu7.lan:9000":  {"gpu7.lan:9000", ":9001", "127.0.0.1:9003"},
		"fd00::1":        {"[fd00::1]:7400", "[fd00::1]:7401", "127.0.0.1:7403"},
		"[fd00::1]:9000": {"[fd00::1]:9000", "[fd00::1]:9001", "127.0.0.1:9003"},
		"127.0.0.2":      {"127.0.0.2:7400", "127.0.0.2:7401", "127.0.0.2:7403"},
		"localhost":      {"localhost:7400", "localhost:7401", "127.0.0.1:7403"},
	} {
		a, err := ParseAddress(text)
		if got := [3]string{a.String(), a.listen(busPort), a.admin(coordinatorAdminPort)}; err != nil || got != want {
			t.Errorf("%s: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", ":7400", "0.0.0.0", "[::]:7400", "m:0", "m:x", "m:65531", "https://m", "https://m:7400", "a,b", "a b"} {
		if a, err := ParseAddress(text); err == nil {
			t.Errorf("%q is taken for %v", text, a)
		}
	}
}
