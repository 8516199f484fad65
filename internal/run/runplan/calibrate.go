package runplan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/pipeline/privacy"
)

// calibrate finds the fine-tuning's noise: the least that keeps everything
// planned, reserves included, within the budget.
func (r *Plan) calibrate() error {
	for _, p := range r.Phases {
		if i, all := p.About(), r.Spec.Privacy.Epsilon; i.Epsilon >= all {
			return &NoRoomError{fmt.Sprintf("privacy.epsilon is %g, but the section %s alone costs %.3g", all, i.Name, i.Epsilon), i.Cheaper + orRaiseEpsilon + ", or leave the section out"}
		}
	}
	b, err := privacy.Budget(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, false) // as the ledger will have it
	if err != nil {
		return err
	}
	steps := r.Spec.Finetune.Steps
	sigma, err := account.Calibrate(b.Epsilon(), b.Delta(), dpsgd.SampleRate(r.Spec), steps+plan.DefaultReserve(steps), domain.Granted(r.Auxiliary()), r.Adjacency())
	if err != nil {
		return cmp.Or(r.checkRoom(b), fmt.Errorf("calibrate the noise to privacy.epsilon %g: %w", r.Spec.Privacy.Epsilon, err))
	}
	if r.Mechanisms[r.TrainerIndex], err = r.Trainer.Mechanism(sigma); err != nil {
		return fmt.Errorf("finetune: %w", err)
	}
	if err := r.share(); err != nil {
		return err
	}
	r.addHeadroom()
	g, err := domain.GrantedCases(r.Mechanisms).Epsilon(b.Delta(), r.Adjacency())
	if err == nil && g.Epsilon > b.Epsilon() {
		err = fmt.Errorf("the realised mechanisms cost ε %.6f of %g", g.Epsilon, r.Spec.Privacy.Epsilon)
	}
	return err
}

// NoRoomError says that the other phases leave nothing of ε for DP-SGD.
type NoRoomError struct{ Problem, Remedy string }

func (e *NoRoomError) Error() string { return e.Problem + ": " + e.Remedy }

const orRaiseEpsilon = ", or raise privacy.epsilon"

// checkRoom refuses phases that together cost more than the run's whole budget.
func (r *Plan) checkRoom(b ledger.Budget) error {
	var remedies []string
	for _, p := range r.Phases {
		if p != r.Trainer && !p.About().Mechanisms[0].Parallel {
			remedies = append(remedies, p.About().Cheaper)
		}
	}
	if remedies == nil {
		return nil
	}
	epsilon, err := r.Epsilon(r.Auxiliary()...)
	if err != nil || epsilon <= b.Epsilon() {
		return err
	}
	return &NoRoomError{fmt.Sprintf("privacy.epsilon is %g, but the phases beside training cost %.3g", b.Epsilon(), epsilon), strings.Join(remedies, ", or ") + orRaiseEpsilon}
}
