package results

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// Sampled is sample.json: what was drawn, and from what. The images are a
// function of it and of the files that it names, apart from Complete.
type Sampled struct {
	Format   int    `json:"format"` // 1
	Run      string `json:"run"`
	RunID    string `json:"run_id"` // as in the run's privacy.json
	TestMode bool   `json:"test_mode"`
	Base     string `json:"base_sha256"`
	Adapter  string `json:"adapter_sha256"`
	SupersededSampling
	Shape      [3]int        `json:"shape"`   // channels, height, width
	Classes    []string      `json:"classes"` // of the labels 0, 1, ...
	Turn       []string      `json:"turn"`    // the classes of the images, in turn
	Sample     config.Sample `json:"sample"`
	Seed       *uint64       `json:"seed"` // null: the run's own images
	Formats    []string      `json:"formats"`
	Arithmetic string        `json:"arithmetic"` // the kind of device
	Complete   bool          `json:"complete"`

	Counts []int `json:"counts,omitempty"` // of each class, where they do not take equal turns

	// Segments give the order of the classes, where a sampling with Counts has changed its size.
	Segments []Segment `json:"segments,omitempty"`
	// Kept is the size of the complete sampling that this one extends, until it is complete itself.
	Kept int `json:"kept_images,omitempty"`

	// Where has the values that all images share, of the labels beside the class.
	Where map[string]string `json:"where,omitempty"`
	// Proportional gives the classes their noised proportions under Where, in place of equal turns.
	Proportional bool `json:"proportional,omitempty"`
	// Extrapolated says that the released counts cannot tell whether any real image of a drawn class meets Where.
	Extrapolated bool `json:"extrapolated,omitempty"`

	// Window are the lowest and the highest original value, in a sampling with 16 bits whose run states these.
	Window []int `json:"window,omitempty"`
	// Inverted says that the window's lower end is white, as in MONOCHROME1.
	Inverted bool `json:"inverted,omitempty"`
	// PNGShades is how many shades the files of png16 have at least; a stored sampling has only the window's whole numbers.
	PNGShades int `json:"png16_shades,omitempty"`

	// Sequences are those of a scan that the channels hold. The format folder then also writes each as a grey image.
	Sequences []string `json:"sequences,omitempty"`

	// Regions are of a run with masks or boxes. Every image has the kinds that are true in WhereKinds, and lacks those that are false.
	Regions    regions.Schema  `json:"regions,omitzero"`
	WhereKinds map[string]bool `json:"where_kinds,omitempty"`
}

// KindConditions are WhereKinds as --where takes them.
func (s *Sampled) KindConditions() (pairs []string) {
	for _, kind := range slices.Sorted(maps.Keys(s.WhereKinds)) {
		pairs = append(pairs, kind+map[bool]string{false: "=0", true: "=1"}[s.WhereKinds[kind]])
	}
	return pairs
}

// Conditions are sentences about Where and WhereKinds.
func (s *Sampled) Conditions() (sentences []string) {
	pairs := s.KindConditions()
	for _, name := range slices.Sorted(maps.Keys(s.Where)) {
		pairs = append(pairs, name+"="+s.Where[name])
	}
	if pairs != nil {
		sentences = append(sentences, "All images were drawn for "+strings.Join(pairs, ", ")+".")
	}
	if s.WhereKinds != nil && len(s.Turn) < len(s.Classes) {
		sentences = append(sentences, "Of the classes, only these were drawn: "+strings.Join(s.Turn, ", ")+".")
	}
	if s.Extrapolated {
		sentences = append(sentences, "By the noised counts, few or no real images have this combination of labels and class: these images add up the labels' separate effects.")
	}
	return sentences
}

// A Segment is the first Images of a sequence in which the classes, with these Counts, are spread evenly.
type Segment struct {
	Counts []int `json:"counts"`
	Images int   `json:"images"`
}

// SampledFormat is the version of sample.json.
const SampledFormat = 1

// SampledFile is its name.
const SampledFile = "sample.json"

// maxSampledBytes bounds it.
const maxSampledBytes = 1 << 24

// ReadSampled reads a sample.json.
func ReadSampled(path string) (*Sampled, error) {
	content, err := disk.ReadAtMost(path, maxSampledBytes)
	if err != nil {
		return nil, err
	}
	return ParseSampled(path, content)
}

// ParseSampled is ReadSampled of the content of the file at path.
func ParseSampled(path string, content []byte) (*Sampled, error) {
	var s Sampled
	if err := jsonfile.DecodeFormat(path, content, SampledFormat, &s); err != nil {
		return nil, err
	}
	return &s, nil
}

// Save writes sample.json into a folder.
func (s *Sampled) Save(folder string) error {
	return jsonfile.Write(filepath.Join(folder, SampledFile), s)
}
