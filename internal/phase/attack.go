package phase

// Attack tells `dploda audit` how to attack a method's mechanisms.
type Attack struct {
	Name   string // of its row in the audit's table
	Design Design
}

// Design says how canaries take part.
type Design int

const (
	Everyone    Design = iota // all canaries, in each of two steps
	FewCanaries               // like Everyone with half as many canaries, for a short vector
	Subsampled                // a Poisson sample in each of eight steps
	OneByOne                  // each in a step of its own, for a vector of a few coordinates
	EveryStage                // all in each of the mechanism's own steps, where these sum different things
)
