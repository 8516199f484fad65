package outbound

import "testing"

func TestTheBundlesVariablesHaveTheOrderOfPythonsRequests(t *testing.T) {
	order := []string{opensslBundleVariable, curlBundleVariable, BundleVariable}
	for _, name := range order {
		t.Setenv(name, "")
	}
	for _, name := range order {
		t.Setenv(name, name+".pem")
		if got := bundle(); got != name+".pem" {
			t.Errorf("%s gives way to %s", name, got)
		}
	}
}
