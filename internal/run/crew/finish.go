package crew

import "fmt"

// FinishMark is the file on which the coordinators agree once a job is to end its sampling early.
func FinishMark(job [16]byte) string { return fmt.Sprintf("jobs/%x/finish-sampling", job) }
