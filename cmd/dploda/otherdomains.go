package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
)

// aboutOtherDomains warns whoever opens the domain name beside other private ones. It is "" if
// there are none, if that domain has runs, or if the ledger cannot be read.
func (f *siteFlags) aboutOtherDomains(cmd *cobra.Command, name string) string {
	events, _, err := f.readLedger(cmd)
	if err != nil {
		return ""
	}
	view, err := ledger.Verify(events)
	if err != nil {
		return ""
	}
	first, _ := domain.SplitCohort(name)
	var others []string
	for _, d := range view.Domains {
		switch {
		case d.Register.Domain == first && len(d.Versions) > 0:
			return ""
		case d.Register.Domain != first && !d.Register.Public:
			others = append(others, d.Register.Domain)
		}
	}
	if others == nil {
		return ""
	}
	return fmt.Sprintf("WARNING: the data domain %s is a new budget beside %s. Use it only for other people's images: the ledger recognises images by equal pixels alone, "+
		"not converted or scaled copies. For the same people, name their domain in privacy.domain.", name, strings.Join(others, ", "))
}
