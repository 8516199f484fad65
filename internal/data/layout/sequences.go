package layout

import (
	"regexp"
	"strconv"
	"strings"
)

// PooledSequences is the codec.Slices.Sequences that reads the file of every sequence as a volume of its own.
const PooledSequences = "pooled"

// SequenceNames returns the names in a codec.Slices.Sequences. It returns none for PooledSequences.
func SequenceNames(declared string) []string {
	if declared == "" || declared == PooledSequences {
		return nil
	}
	return strings.Split(declared, ",")
}

// VolumeIndex returns the place in a file's fourth dimension that a name such as 2 stands for. Other names, such as flair
// or 0002, end the names of files.
func VolumeIndex(name string) (int, bool) {
	index, err := strconv.Atoi(name)
	return index, err == nil && index >= 0 && index < 1000 && strconv.Itoa(index) == name
}

// A SequenceFile is a path such as case7_flair.nii.gz, in its parts.
type SequenceFile struct{ Case, Separator, Sequence, Ending string }

var sequenceFile = regexp.MustCompile(`^((?:.*/)?)(?:([^/]*)([-_]))?([A-Za-z0-9]+)((?i:\.(?:nii|img)(?:\.gz)?))$`)

// ParseSequenceFile takes the last word of a NIfTI file's name for its sequence. The case is the path before it, which
// is a folder with its slash if the name has only that word.
func ParseSequenceFile(file string) (SequenceFile, bool) {
	parts := sequenceFile.FindStringSubmatch(file)
	if parts == nil {
		return SequenceFile{}, false
	}
	return SequenceFile{parts[1] + parts[2], parts[3], parts[4], parts[5]}, true
}

// Of returns the path of the case's file of another sequence.
func (f SequenceFile) Of(sequence string) string { return f.Case + f.Separator + sequence + f.Ending }

// GroupByCase indexes the files of sequences by their paths without the sequence.
func GroupByCase(images []string) Groups {
	g := Groups{map[string][]int{}, map[string][]string{}}
	for i, image := range images {
		f, ok := ParseSequenceFile(image)
		if !ok || f.Separator == "" {
			continue
		}
		if g.Images[f.Case] == nil {
			for tail := range tailsOf(f.Case) {
				g.add(tail, f.Case)
			}
		}
		g.Images[f.Case] = append(g.Images[f.Case], i)
	}
	return g
}

// ByCase is the Table.Match by which a row names the files of all sequences of a case, as case7 does case7_0000.nii.gz.
const ByCase = "case"
