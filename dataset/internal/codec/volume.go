package codec

// Slices is dataset.Slices.
type Slices struct {
	Count, Middle int
	Plane         string
}
