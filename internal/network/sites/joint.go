package sites

import "context"

// Joint is what a coordinator needs for phases that several sites take together.
type Joint struct {
	// Secret returns the run secret of a new run. The site's key in the roster follows from it, so it
	// is older than the run. A cluster has it already.
	Secret func() ([32]byte, error)
	// Connect returns the way to the other sites, or refuses a secret that is not the roster's.
	Connect func(secret [32]byte) (Adder, error)
	// Without are the sites that this site's owner has approved to leave out.
	Without Set
}

// An Adder adds this site's vectors to those of the others. It is a Link, or a faulty one that an audit must catch.
type Adder interface {
	Mask(Round, []int32) []int32
	Bind(Round, []int32) []int32
	Meet(context.Context, Request) error
	Attempt(context.Context, Request) ([32]byte, error)
	Add(context.Context, Request) ([]int32, error)
	Fetch(ctx context.Context, q Request, from int) ([]int32, error)
}
