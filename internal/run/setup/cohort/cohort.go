// Package cohort tells which units of a folder earlier runs have read, and chooses those of the next
// run. It only proposes: a coordinator refuses a run that shares a unit with another cohort.
package cohort

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
)

// Request describes a folder and its data domain.
type Request struct {
	Ledger ledger.View
	State  string // the ledger's state folder; "" for the default one, or a cluster's
	Domain string
	// Number is the cohort that the owner has asked for; 0 leaves the choice to Choose.
	Number int

	Reader inputs.Reader
	Data   config.Data // without a cohort
	Folder string
}

// Choice is the cohort of a run.
type Choice struct {
	Domain string         // privacy.domain
	Images dataset.Cohort // nil, for all of the folder, while the domain has one cohort
	Units  int            // among the training images in Images
	Notes  []string       // for the owner alone
}

// Choose returns the cohort that a run on a folder should take. That is a new one if the folder has
// grown by enough units for the declared size, and else the one that has most of its units.
func Choose(r Request) (*Choice, error) {
	cohorts := domain.Cohorts(r.Ledger, r.Domain)
	var versions []ledger.VersionID
	for _, d := range cohorts {
		versions = append(versions, d.Versions...)
	}
	whole := &Choice{Domain: domain.CohortName(r.Domain, max(r.Number, 1))}
	switch {
	case cohorts == nil && r.Number > 1:
		return nil, fmt.Errorf("--cohort %d needs the data domain %s, which is not registered: name it with --name", r.Number, r.Domain)
	case versions == nil:
		return whole, nil
	}
	key, stored, err := statedir.ReadTags(r.State, versions)
	if errors.Is(err, statedir.ErrTagsElsewhere) && r.Number == 0 {
		whole.Notes = []string{"to have a run on new units alone offered, give this command on a coordinator's machine"}
		return whole, nil
	}
	if err != nil {
		return nil, err
	}
	c, err := takeCensus(r, key, newRegister(cohorts, stored))
	if err != nil {
		return nil, err
	}
	number, note := r.Number, ""
	if number == 0 {
		number, note = c.choose(r)
	}
	choice := &Choice{Domain: domain.CohortName(r.Domain, number), Units: c.count(number)}
	if choice.Units == 0 {
		return nil, fmt.Errorf("every %s in %s belongs to another cohort of data domain %s than %d", noun(r.Data), r.Folder, r.Domain, number)
	}
	if note != "" {
		choice.Notes = append(choice.Notes, note)
	}
	// The config is published, so whether it has a list must not tell that some unit has returned.
	if number > 1 || len(cohorts) > 1 {
		choice.Images = c.images(number)
		choice.Notes = append(choice.Notes, fmt.Sprintf(
			"the run reads cohort %d alone: %s, which --nominal-size should count. It leaves out %s of other cohorts, with any new images of theirs",
			number, terminal.Count(choice.Units, noun(r.Data)), terminal.Count(c.training()-choice.Units, noun(r.Data))))
	}
	return choice, nil
}

// choose returns the cohort for an owner who has named none, and what else they could ask for.
func (c *census) choose(r Request) (number int, note string) {
	next := firstUnused(r.Ledger, r.Domain)
	fresh := c.count(next)
	if next == 1 {
		return 1, ""
	}
	if number = c.largest(); fresh == 0 {
		return number, ""
	}
	news := terminal.Count(fresh, noun(r.Data))
	switch {
	case fresh == c.training() || c.mayHideUnits():
		// A converted or scaled image has other pixels, and would pay a second time in a new cohort.
		return number, fmt.Sprintf("no run has read %s here, but images of earlier runs are gone or have changed. "+
			"If these are other people's, and neither renamed nor converted, --cohort %d gives them a budget of their own", news, next)
	case 4*fresh < r.Data.NominalSize:
		return number, fmt.Sprintf("no run has read %s here. For a run on them alone, with a budget of their own, "+
			"give a --nominal-size near their number", news)
	}
	return next, fmt.Sprintf("the folder has grown by %s, which no run has charged, so they get the whole budget. "+
		"--cohort %d would add them to that cohort, within what it has left", news, number)
}

// firstUnused returns the first cohort that was never charged and has no open run.
func firstUnused(view ledger.View, name string) int {
	for number := 1; ; number++ {
		if !slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
			return r.Admit.Domain == domain.CohortName(name, number) && (!r.Closed || statedir.Charged(r))
		}) {
			return number
		}
	}
}

func noun(d config.Data) string {
	if d.Grouped() {
		return "unit"
	}
	return "image"
}
