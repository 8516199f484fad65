package config

import (
	"bytes"
	"strings"
	"testing"
)

var jointConfig = `data: {kind: folder, folder: images, class_names: [cyst], nominal_size: 400}
privacy: {domain: scans, epsilon: 3, delta: 1e-5}
sites:
  run: ` + strings.Repeat("ab", 16) + `
  group_key: ` + strings.Repeat("cd", 32) + `
  relay: ws://relay:7500
  self: south
  trusted: 1
  roster: [{name: north, key: k1, units: 900}, {name: south, key: k2, units: 400}]
  classes: [tumor, Cyst]
  names: [{own: cyst, joint: Cyst}]
`

func TestAJointConfigIsChecked(t *testing.T) {
	for _, c := range [][3]string{
		{"ws://relay", "ws://user:word@relay", "without a login"},
		{"self: south", "self: west", "a name in sites.roster"},
		{"self: south", "self: south\n  without: [south]", "other sites of sites.roster"},
		{"trusted: 1", "trusted: 3", "sites.trusted"},
		{"key: k2", "key: k1", "twice"},
		{"delta: 1e-5", "delta: 1e-3", "of all sites"},
		{"joint: Cyst", "joint: Cysts", `no place for the class "cyst"`},
		{"[tumor, Cyst]", "[Cyst, Cyst]", "a name twice"},
		{"epsilon: 3", "epsilon: 3, adjacency: replace-one", "in a joint run"},
	} {
		if _, err := ParseRun("config.yaml", []byte(strings.Replace(jointConfig, c[0], c[1], 1)), nil); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("with %q: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestSitesAgreeOnAllThatDecidesTheModel(t *testing.T) {
	first := mustParse(t, jointConfig, nil)
	for _, c := range []struct {
		old, new        string
		agreed, sameRun bool
	}{
		{"ws://relay", "wss://moved", true, true},
		{"sites:", "workers: {count: 3}\nsites:", true, true},
		{"self: south", "self: south\n  without: [north]", true, true},
		{"domain: scans", "domain: other", true, false},
		{"self: south", "self: north", true, false},
		{"trusted: 1", "trusted: 2", false, false},
		{"key: k1", "key: k3", false, false},
		{"units: 900", "units: 901", false, false},
		{"[tumor, Cyst]", "[Cyst, tumor]", false, false},
		{"epsilon: 3", "epsilon: 4", false, false},
		{"sites:", "seed: 77\nsites:", false, false},
		{"sites:", "finetune: {steps: 7}\nsites:", false, false},
	} {
		second := mustParse(t, strings.Replace(jointConfig, c.old, c.new, 1), nil)
		if agreed, sameRun := bytes.Equal(first.Agreed(), second.Agreed()), first.Hash() == second.Hash(); agreed != c.agreed || sameRun != c.sameRun {
			t.Errorf("with %q: the same agreement: %v; the same run: %v", c.new, agreed, sameRun)
		}
	}
}
