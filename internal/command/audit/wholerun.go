package audit

import "context"

// A WholeRun carries a run out at (ε, δ), or without its noise, on images among which are the canaries that are present. It then
// scores every canary by what the run would publish: higher where it is more likely to have been there.
type WholeRun func(ctx context.Context, present []bool, epsilon, delta float64, noise bool) (scores []float64, _ error)

// wholeRunEpsilon is small enough for a few hundred guesses to refute it.
const wholeRunEpsilon = 2

type wholeRunTest struct {
	name   string
	attack WholeRun
}

func (w wholeRunTest) run(ctx context.Context) ([]Row, error) {
	o := oneRun{name: w.name, images: 400, guesses: 240, delta: 1e-6, alarm: oneRunAlarm}
	var right []int
	for _, noise := range []bool{true, false} {
		present := flipCoins(o.images)
		scores, err := w.attack(ctx, present, wholeRunEpsilon, o.delta, noise)
		if err != nil {
			return nil, err
		}
		right = append(right, o.correct(scores, present))
	}
	return o.judge(wholeRunEpsilon, right[0], right[1]), nil
}
