// Package cohort tells which units of a folder earlier runs have read, and chooses those of the next
// run. It only proposes: a coordinator refuses a run that shares a unit with another cohort.
package cohort

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/tags"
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
	// Earlier is the latest charged run of another cohort, or nil.
	Earlier *EarlierRun
}

// EarlierRun is one whose settings a cohort inherits.
type EarlierRun struct {
	ID         ledger.RunID
	Appearance *config.Appearance // nil for a stored run that kept none
}

// Choose returns the cohort that a run on a folder should take. A folder that holds only one cohort's units
// stays in that cohort. If it has all that earlier runs read and enough new units, these become the next
// cohort. In every other case Choose returns an error that asks for the cohort. One unit more or less
// therefore never turns one choice into another.
func Choose(r Request) (*Choice, error) {
	cohorts := domain.Cohorts(r.Ledger, r.Domain)
	var versions []ledger.VersionID
	for _, d := range cohorts {
		versions = append(versions, d.Versions...)
	}
	whole := &Choice{Domain: domain.CohortName(r.Domain, max(r.Number, 1))}
	next := firstUnused(r.Ledger, r.Domain)
	switch {
	case cohorts == nil && r.Number > 1:
		return nil, fmt.Errorf("--cohort %d needs the data domain %s, which is not registered: name it with --name", r.Number, r.Domain)
	case versions == nil, len(cohorts) == 1 && (r.Number == 1 || r.Number == 0 && next == 1):
		return whole, nil
	}
	stored, err := statedir.ReadTags(r.State, versions)
	if errors.Is(err, statedir.ErrTagsElsewhere) && r.Number == 0 && len(cohorts) == 1 {
		whole.Notes = []string{"to have a run on new units alone offered, give this command on a coordinator's machine"}
		return whole, nil
	}
	if err != nil {
		return nil, err
	}
	c, err := takeCensus(r, cohorts, stored)
	if err != nil {
		return nil, err
	}
	number, question := r.Number, error(nil)
	if number == 0 {
		number, question = c.choose(r, next)
	}
	if err := c.refuseSharedImages(number); err != nil {
		return nil, err
	}
	if question != nil {
		return nil, question
	}
	choice := &Choice{Domain: domain.CohortName(r.Domain, number), Units: c.count(number)}
	if choice.Units == 0 {
		return nil, fmt.Errorf("every %s in %s belongs to another cohort of data domain %s than %d", noun(r.Data), r.Folder, r.Domain, number)
	}
	// The config is published, so whether it has a list must not tell that some unit has returned.
	if number > 1 || len(cohorts) > 1 {
		choice.Images = c.images(number)
		choice.Notes = append(choice.Notes, fmt.Sprintf(
			"the run reads cohort %d alone, which has a budget of its own: %s, which --nominal-size should count. "+
				"It leaves out %s of other cohorts, with any new images of theirs",
			number, terminal.Count(choice.Units, noun(r.Data)), terminal.Count(c.training()-choice.Units, noun(r.Data))))
		choice.Earlier = latestOfOthers(r.Ledger, choice.Domain, stored.Of)
	}
	return choice, nil
}

// fewUnits is how many new units never get a cohort unasked, whatever the declared size.
const fewUnits = 4

// choose returns the cohort for an owner who has named none, or else the next one and a question.
func (c *census) choose(r Request, next int) (number int, question error) {
	present, fresh := c.present(next), c.count(next)
	if fresh == 0 && len(present) == 1 {
		return present[0], nil
	}
	doubts := c.doubts(next, noun(r.Data))
	if fresh > 0 && (fresh <= fewUnits || 4*fresh < r.Data.NominalSize) {
		doubts = append(doubts, fmt.Sprintf("the new %ss are few, and a cohort of them needs a --nominal-size near their number", noun(r.Data)))
	}
	if fresh > 0 && doubts == nil {
		return next, nil
	}
	var sizes, options []string
	for number := 1; number < next || slices.ContainsFunc(present, func(p int) bool { return p >= number }); number++ {
		if number != next {
			sizes = append(sizes, fmt.Sprintf("%s of cohort %d", terminal.Count(c.count(number)-c.unread(), noun(r.Data)), number))
			options = append(options, fmt.Sprintf("--cohort %d", number))
		}
	}
	text := fmt.Sprintf("say with --cohort which cohort of data domain %s the run reads. %s has %s, and %s that no run has charged",
		r.Domain, r.Folder, strings.Join(sizes, ", "), terminal.Grouped(fresh))
	for _, doubt := range doubts {
		text += "\n  " + doubt
	}
	text += fmt.Sprintf("\n%s reads that cohort and any new %ss, within what is left of its budget.", strings.Join(options, " or "), noun(r.Data))
	if fresh > 0 {
		text += fmt.Sprintf("\n--cohort %d gives the new ones a budget of their own. Say that only if they are other people: "+
			"whoever was renamed, converted or exported again would pay twice.", next)
	}
	return next, problem.UnclearCohort.New(text)
}

// firstUnused returns the first cohort that was never charged and has no open run.
func firstUnused(view ledger.View, name string) int {
	for number := 1; ; number++ {
		if !slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
			return r.Admit.Domain == domain.CohortName(name, number) && usesBudget(r)
		}) {
			return number
		}
	}
}

func usesBudget(r ledger.RunView) bool { return !r.Closed || statedir.Charged(r) }

// latestOfOthers returns Choice.Earlier for the cohort with a name.
func latestOfOthers(view ledger.View, name string, stored map[ledger.VersionID]tags.Record) *EarlierRun {
	for _, r := range slices.Backward(view.Runs) {
		version, ofDomain := stored[r.Admit.Version]
		if !ofDomain || r.Admit.Domain == name || !usesBudget(r) {
			continue
		}
		earlier := &EarlierRun{ID: r.Admit.Run}
		if appearance := new(config.Appearance); json.Unmarshal(version.Settings, appearance) == nil {
			earlier.Appearance = appearance
		}
		return earlier
	}
	return nil
}

func noun(d config.Data) string {
	if d.Grouped() {
		return "unit"
	}
	return "image"
}
