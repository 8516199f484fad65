package device

import "context"

// A Workload is a prepared step that a forecast or a benchmark times. Close, if not nil, ends it.
type Workload struct {
	Images int // of one Run
	Run    func(ctx context.Context) error
	Close  func()
}
