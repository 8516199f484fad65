package jobs

import (
	"strings"
	"testing"
)

func TestAdviceKeepsATokenForSamplingOnly(t *testing.T) {
	for _, samplingOnly := range []bool{false, true} {
		for _, use := range []UseToken{{Token: Hash{1}, Worker: "late", Time: 1}, {Token: Hash{1}, Worker: "known"}, {Token: Hash{2}, Worker: "second"}} {
			var m Machine
			m.s.Workers = map[string]Hash{"known": {9}}
			m.s.Tokens = []Token{{AddToken: AddToken{Token: Hash{1}, SamplingOnly: samplingOnly}}, {AddToken: AddToken{Token: Hash{2}, SamplingOnly: samplingOnly}, UsedBy: "known"}}
			if _, err := m.useToken(use); err == nil || strings.Contains(err.Error(), "create --sampling-only") != samplingOnly {
				t.Errorf("%s, for sampling only %v: %v", use.Worker, samplingOnly, err)
			}
		}
	}
}
