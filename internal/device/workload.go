package device

import "context"

// A Workload is a prepared step that a forecast or a benchmark times. Close, if not nil, ends it.
type Workload struct {
	Images int // of one Run
	Run    func(ctx context.Context) error
	// Update, if not nil, is the part of the step that follows Run: optimizer
	// and moving average, arithmetic that no stream sees.
	Update func() error
	Close  func()
	// HostBytes is what the plan estimates besides the device's memory.
	HostBytes int64
}

// Whole runs the step with its update.
func (s *Workload) Whole(ctx context.Context) error {
	if err := s.Run(ctx); err != nil || s.Update == nil {
		return err
	}
	return s.Update()
}
