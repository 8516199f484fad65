package sites

import "context"

// Joint is what a coordinator needs for phases that several sites take together.
type Joint struct {
	// Secret returns the run secret of a new run. The site's key in the roster follows from it, so it
	// is older than the run. A cluster has it already.
	Secret func() ([32]byte, error)
	// Connect returns the way to the other sites, or refuses a secret that is not the roster's.
	Connect func(secret [32]byte) (Adder, error)
}

// An Adder adds this site's vectors to those of the others. It is a Link, or a faulty one that an audit must catch.
type Adder interface {
	Mask(Round, []int32) []int32
	Add(context.Context, Request) ([]int32, error)
	CheckSent(ctx context.Context, last Position, waiting func(why string)) error
}
