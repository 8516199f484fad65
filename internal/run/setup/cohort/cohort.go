// Package cohort tells which units of a folder earlier runs have read, and chooses those of the next
// run. It only proposes: a coordinator asks the same register again when it admits the run.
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
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/persons"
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
	Scored bool // the run reads the folder's test images too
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
	if cohorts == nil && r.Number > 1 {
		return nil, fmt.Errorf("--cohort %d needs the data domain %s, which is not registered: name it with --name", r.Number, r.Domain)
	}
	whole := &Choice{Domain: domain.CohortName(r.Domain, max(r.Number, 1))}
	next := firstUnused(r.Ledger, r.Domain)
	hasRead := slices.ContainsFunc(cohorts, func(d ledger.DomainView) bool { return len(d.Versions) > 0 })
	// Without a choice to make, the folder is only held against the register, where that is at hand.
	settled := !hasRead || len(cohorts) == 1 && (r.Number == 1 || r.Number == 0 && next == 1)
	known, err := statedir.ReadRegister(r.Ledger, r.State)
	switch {
	case settled && (err != nil || known.Empty()):
		return whole, nil
	case errors.Is(err, statedir.ErrTagsElsewhere) && r.Number == 0 && len(cohorts) == 1:
		whole.Notes = []string{"to have a run on new units alone offered, give this command on a coordinator's machine"}
		return whole, nil
	case err != nil:
		return nil, err
	}
	f, err := openFolder(r, known)
	if err != nil {
		return nil, err
	}
	number := r.Number
	var question error
	if settled {
		number = max(number, 1)
	} else if number == 0 {
		number, question = f.choose(r, next)
	}
	// The config is published, so whether it has a list must not tell that some unit has returned.
	listed := !settled && (number > 1 || len(cohorts) > 1)
	verdict := f.decide(number, func(unit int) bool {
		return (f.trains(unit) || r.Scored) && (!listed || f.mayJoin(unit, number))
	})
	if refusal := verdict.Refusal; refusal != nil && (question == nil || refusal.Reason == persons.OtherDomain) {
		return nil, f.explain(refusal)
	}
	if question != nil {
		return nil, question
	}
	if settled {
		return whole, nil
	}
	choice := &Choice{Domain: domain.CohortName(r.Domain, number), Units: f.count(number)}
	if choice.Units == 0 {
		return nil, fmt.Errorf("every %s in %s belongs to another cohort of data domain %s than %d", noun(r.Data), r.Folder, r.Domain, number)
	}
	if listed {
		choice.Images = f.list(number)
		choice.Notes = append(choice.Notes, fmt.Sprintf(
			"the run reads cohort %d alone, which has a budget of its own: %s, which --nominal-size should count. "+
				"It leaves out %s of other cohorts, with any new images of theirs",
			number, terminal.Count(choice.Units, noun(r.Data)), terminal.Count(f.countIf(f.counts)-choice.Units, noun(r.Data))))
		choice.Earlier = latestOfOthers(known.Register, r.Domain, number)
	}
	return choice, nil
}

// fewUnits is how many new units never get a cohort unasked, whatever the declared size.
const fewUnits = 4

// choose returns the cohort for an owner who has named none, or else the next one and a question.
func (f *folder) choose(r Request, next int) (int, error) {
	present := f.present()
	fresh := f.count(0)
	if fresh == 0 && len(present) == 1 {
		return present[0], nil
	}
	doubts := f.doubts(noun(r.Data))
	if fresh > 0 && (fresh <= fewUnits || 4*fresh < r.Data.NominalSize) {
		doubts = append(doubts, fmt.Sprintf("the new %ss are few, and a cohort of them needs a --nominal-size near their number", noun(r.Data)))
	}
	if fresh > 0 && doubts == nil {
		return next, nil
	}
	var sizes, options []string
	for number := 1; number < next || slices.ContainsFunc(present, func(p int) bool { return p >= number }); number++ {
		if number != next {
			sizes = append(sizes, fmt.Sprintf("%s of cohort %d", terminal.Count(f.count(number)-fresh, noun(r.Data)), number))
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

// latestOfOthers returns Choice.Earlier for a cohort of a data domain.
func latestOfOthers(register persons.Register, name string, cohort int) *EarlierRun {
	for _, r := range slices.Backward(register.Runs) {
		if r.Domain != name || r.Cohort == cohort || r.Void {
			continue
		}
		earlier := &EarlierRun{ID: r.ID}
		if appearance := new(config.Appearance); json.Unmarshal(r.Record.Settings, appearance) == nil {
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
