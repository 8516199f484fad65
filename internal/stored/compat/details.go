package compat

// PrototypeDetails are exported as pipeline.ForecastPrototypes.
type PrototypeDetails struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	// PixelNoise is the noise's standard deviation in a pixel of one cluster's mean, of
	// a range of 1, if all clusters are of one size.
	PixelNoise float64 `json:"pixel_noise"`
	// ClusterImages is that size, LeastImages what a cluster needs to stand clear of
	// its count's noise.
	ClusterImages float64 `json:"cluster_images"`
	LeastImages   float64 `json:"least_images"`
}

// TeacherDetails are exported as pipeline.ForecastTeacher.
type TeacherDetails struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
	Encoder string  `json:"encoder"`
	// LeastImages is what a class needs to stand clear of its count's noise.
	LeastImages float64 `json:"least_images"`
	MemoryBytes int64   `json:"memory_bytes"` // of the features of the nominal number of images
}

// ClusterDetails are exported as pipeline.ForecastDistill.
type ClusterDetails struct {
	Epsilon  float64 `json:"epsilon"` // alone, its reserve included
	Sigma    float64 `json:"noise_multiplier"`
	Clusters int     `json:"clusters"` // of each class
	// ClusterImages is what an average one has, and LeastImages what it needs to stand clear of the noise.
	ClusterImages float64 `json:"cluster_images"`
	LeastImages   float64 `json:"least_images"`
	Images        int     `json:"images"` // that are distilled
}
