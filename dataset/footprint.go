package dataset

import "github.com/dploda/dploda/internal/data/spool"

// Footprint estimates the peak memory of a process, without its network, that holds so many images
// of a kind, each of imageBytes after its transform. The constants are fitted to the measurements
// of docs/data.md#memory, and so include the garbage collector's slack.
func Footprint(kind string, images, imageBytes int) int64 {
	const program = 68e6
	pixels, perImage := int64(images)*int64(imageBytes), int64(280)
	switch kind {
	case KindFolder:
		perImage += 130 // names and tags
	case KindIdx, KindNPZ, KindCIFAR, KindStrip:
	default: // drawn in memory
		return program + pixels
	}
	// The buffer of pixels grows and is spilled before the tables of all images are made.
	return program + max(3*min(pixels, spool.HeapLimit), int64(images)*perImage)
}
