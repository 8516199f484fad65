package api

// Behind reports whether p tells of work that an earlier report on the job had left behind, as
// that of a coordinator does which is catching up.
func (p Progress) Behind(earlier Progress) bool {
	switch {
	case p.Job != earlier.Job:
		return false
	case p.Order != earlier.Order:
		return p.Order < earlier.Order
	case p.Stage == earlier.Stage && p.Total == earlier.Total:
		return p.Done < earlier.Done
	}
	return p.Total == 0 && earlier.Done < earlier.Total // it prepares a stage that is under way
}
