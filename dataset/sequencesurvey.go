package dataset

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// sequenceName matches nnU-Net's numbers of channels, and the usual names of sequences and modalities.
var sequenceName = regexp.MustCompile(`^(?i:000\d|t[12](w|n|c|f|ce|gd|km|star)?|flair|dwi|adc|hbv|swi|pdw?|mprage|ct|ctres|pet|pt|suv)$`)

// sequencesInNames returns the sequences that the files' names end with, if most files are of cases that have several.
func sequencesInNames(files []string) []string {
	byCase := map[string][]string{}
	for _, file := range files {
		if parts, ok := layout.ParseSequenceFile(file); ok && sequenceName.MatchString(parts.Sequence) {
			byCase[parts.Case] = append(byCase[parts.Case], parts.Sequence)
		}
	}
	names, among := map[string]bool{}, 0
	for _, own := range byCase {
		if len(own) < 2 {
			continue
		}
		among += len(own)
		for _, name := range own {
			names[name] = true
		}
	}
	if 2*among <= len(files) {
		return nil
	}
	return slices.Sorted(maps.Keys(names))
}

// askOfSequences asks which are read, if a listing has files of several and the layout does not say.
func (f *Found) askOfSequences(l *layout.Listing) {
	names := sequencesInNames(layout.Paths(l.Images))
	if f.Slices.Sequences != "" || names == nil {
		return
	}
	f.Questions = append(f.Questions, problem.Sequences.Errorf("each case has files of several sequences, %s%s: name up to three that lie on one grid, which become the channels of one image, "+
		"as in --sequences %s (data.slices.sequences), or say --sequences %s to mix all as one kind of image",
		layout.Joined(names), channelNames(os.DirFS(f.Folder)), strings.Join(names[:min(len(names), 3)], ","), layout.PooledSequences))
}

// channelNames continues a sentence with what the file dataset.json of nnU-Net or the Medical Segmentation Decathlon calls
// the sequences. It returns "" if there is no such file.
func channelNames(folder fs.FS) string {
	const file, maxBytes = "dataset.json", 16 << 20
	if info, err := fs.Stat(folder, file); err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes {
		return ""
	}
	content, _ := fs.ReadFile(folder, file) // what cannot be read is no JSON
	var described struct {
		Modality     map[string]string `json:"modality"`
		ChannelNames map[string]string `json:"channel_names"`
	}
	if json.Unmarshal(content, &described) != nil {
		return ""
	}
	var names []string
	for _, byNumber := range []map[string]string{described.Modality, described.ChannelNames} {
		for _, number := range slices.Sorted(maps.Keys(byNumber)) {
			names = append(names, fmt.Sprintf("%s is %q", number, byNumber[number]))
		}
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf(" (by %s, %s)", file, layout.Joined(names))
}
