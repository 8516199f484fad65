package choice

// Claim has nothing to lock: the CUDA device is not built for Windows.
func (d *Device) Claim() error { return nil }
