package dataset

import "github.com/dploda/dploda/internal/regions"

// AnnotationsOf returns the function that gives each image's masks or boxes, at the images' size; nil if there are none.
// Goroutines may call it at once, and must not change what it returns.
func AnnotationsOf(d Dataset) func(image int) regions.Annotation {
	if o, ok := d.(*Opened); ok {
		return o.Annotation
	}
	return nil
}
