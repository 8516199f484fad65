package pretrained

// General is the shipped base for images of any kind.
const General = builtinPrefix + "general"

// Small is the shipped base for grey images of 28x28 pixels that knows the most kinds of them.
const Small = builtinPrefix + "small"

// Published is a larger one on the hub, for those who have the time.
const Published = "hf:google/ddpm-cifar10-32"

// Entry describes a base that a config can name without a folder.
type Entry struct {
	Name       string  `json:"name"`
	Image      [3]int  `json:"image"` // channels, height, width
	Parameters int     `json:"parameters"`
	GFLOP      float64 `json:"gflop"` // of one evaluation for one image; time is in proportion
	For        string  `json:"for"`
}

// Catalogue lists the shipped bases and the published ones that are known to work.
func Catalogue() []Entry {
	return []Entry{
		{General, [3]int{3, 32, 32}, 919_659, 0.291, "any images, colour or grey, of 28 to 64 pixels"},
		{Small, [3]int{1, 28, 28}, 741_892, 0.0895, "handwriting and silhouettes, light on dark"},
		{builtinPrefix + "omniglot", [3]int{1, 28, 28}, 911_236, 0.0895, "handwriting, light on dark"},
		{builtinPrefix + "objects", [3]int{1, 28, 28}, 741_892, 0.0895, "silhouettes on a dark ground"},
		{builtinPrefix + "demo", [3]int{1, 28, 28}, 729_092, 0.0895, "line drawings, light on dark"},
		{Published, [3]int{3, 32, 32}, 35_746_307, 11.6, "photographs, with hours to spare; not public for CIFAR-10, which it was made from"},
	}
}
