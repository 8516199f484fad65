package survey

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// masksOf returns patterns for data.ignore that match masks: files such as 1_mask.png among the images, and folders of
// masks beside them. A folder counts if its name suggests masks and its files are named like images elsewhere. If only
// one of these holds, it is returned in doubtful instead.
func masksOf(all []datadir.File) (patterns, doubtful []string) {
	stems, partners := map[string]bool{}, map[string]string{} // partners maps an image's stem to its folder
	files := map[string][]string{}                            // the stems in each folder whose name suggests masks
	for _, f := range all {
		folder, stem := tellingFolder(f.Path), layout.Stem(path.Base(f.Path))
		if !datadir.MayBeImage(f.Path) {
			continue
		}
		if stems[stem] = true; maskFolder.MatchString(folder) {
			files[folder] = append(files[folder], stem)
		} else {
			partners[stem], partners[channelNumber.ReplaceAllString(stem, "")] = folder, folder
		}
	}
	found := map[string]bool{}
	for _, pattern := range maskFilesOf(all) {
		found[pattern] = true
	}
	for stem := range stems {
		if m := maskFile.FindStringSubmatch(stem); m != nil && stems[m[1]] {
			found["*"+layout.Literal(m[2])+"*"] = true
		}
	}
	for folder, stems := range files {
		paired, generic := 0, 0
		for _, stem := range stems {
			partner, ok := partners[stem]
			if m := maskFile.FindStringSubmatch(stem); !ok && m != nil {
				partner, ok = partners[m[1]]
			}
			if ok {
				paired++
			}
			if collectionName.MatchString(partner) || partner == nnUNetTrain {
				generic++
			}
		}
		switch named := onlyMasks.MatchString(folder); {
		case 2*generic > len(stems), named && 2*paired > len(stems):
			found[layout.Literal(folder)] = true
		case named || 2*paired > len(stems):
			doubtful = append(doubtful, folder)
		}
	}
	maps.DeleteFunc(found, func(pattern string, _ bool) bool { // "*_mask*" must not take the class no_mask with it
		return strings.HasPrefix(pattern, "*") && slices.ContainsFunc(all, func(f datadir.File) bool {
			folder := path.Base(path.Dir(f.Path))
			matches, _ := path.Match(pattern, folder)
			return matches && !found[layout.Literal(folder)] && datadir.MayBeImage(f.Path) && !maskFile.MatchString(layout.Stem(path.Base(f.Path)))
		})
	})
	slices.Sort(doubtful)
	return slices.Sorted(maps.Keys(found)), doubtful
}

// namesMasks reports whether a pattern of data.ignore is meant for masks, such as *_mask*.
func namesMasks(pattern string) bool {
	name := strings.Trim(pattern, "*")
	return onlyMasks.MatchString(name) || maskFile.MatchString("a"+layout.Stem(name))
}

// tellingFolder returns the name of a file's folder, or of a folder further up whose name says that it holds masks, as
// in Masks/CLASS.
func tellingFolder(file string) string {
	for dir := path.Dir(file); dir != "." && !imagesFolder.MatchString(path.Base(dir)); dir = path.Dir(dir) {
		if onlyMasks.MatchString(path.Base(dir)) {
			return path.Base(dir)
		}
	}
	return path.Base(path.Dir(file))
}

// sparingClasses removes the patterns that would leave a class of a declared layout without images, since the owner has
// asked for those files.
func sparingClasses(patterns []string, t datadir.Dir, y layout.Layout) []string {
	if patterns == nil {
		return nil
	}
	l, err := layout.ListDir(y, borrowed(t), layout.Train, nil)
	if err != nil {
		return patterns // the caller's listing reports the error
	}
	return slices.DeleteFunc(patterns, func(pattern string) bool {
		t.Ignore = []string{pattern}
		left := map[int]bool{}
		for _, f := range l.Images {
			if f.Unusable == "" && !slices.ContainsFunc(strings.Split(path.Join(l.Root, f.Path), "/"), t.Ignores) {
				left[f.Class] = true
			}
		}
		return len(left) < len(l.Classes)
	})
}

// nnU-Net keeps imagesTr/CASE_0000 with labelsTr/CASE, and test images in imagesTs.
const nnUNetTrain, nnUNetTest = "imagesTr", "imagesTs"

var channelNumber = regexp.MustCompile(`_\d{4}$`)

// declareNNUNet reads such a data set as one class, unless a table may hold others.
func (p *Proposal) declareNNUNet(all []datadir.File) {
	has := func(folder string) bool {
		return slices.ContainsFunc(all, func(f datadir.File) bool { return path.Dir(f.Path) == folder })
	}
	if y := &p.Layout; has(nnUNetTrain) && y.Paths == "" && y.Split.Train == "" {
		if y.Table == (layout.Table{}) && !slices.ContainsFunc(layout.Paths(all), datadir.IsTable) {
			y.Paths = "*"
		}
		if y.Split.Train = nnUNetTrain; has(nnUNetTest) && y.Split.Test == nil {
			y.Split.Test = []string{nnUNetTest}
		}
	}
}

// maskFilesOf returns patterns for masks that lie in one folder with their images. Either both are named after the
// case, as CASE_seg beside CASE or CASE_t1, or the mask has a bare name such as mask.png.
func maskFilesOf(all []datadir.File) []string {
	cases := map[string]bool{} // each folder of images, and each beginning of an image's path up to a separator
	masks := map[[2]string]bool{}
	for _, f := range all {
		folder, name := path.Split(f.Path)
		stem := layout.Stem(name)
		if m := maskFile.FindStringSubmatch(stem); m != nil && datadir.MayBeImage(name) {
			masks[[2]string{folder + m[1], "*" + layout.Literal(m[2]) + "*"}] = true
		} else if m := onlyMask.FindStringSubmatch(name); m != nil && datadir.MayBeImage(name) {
			masks[[2]string{folder, layout.Literal(m[1]) + "*"}] = true
		} else if datadir.MayBeImage(name) {
			cases[folder] = true
			for i, r := range stem + "." {
				if strings.ContainsRune("-_ .", r) {
					cases[folder+stem[:i]] = true
				}
			}
		}
	}
	found := map[string]bool{}
	for mask := range masks {
		if cases[mask[0]] {
			found[mask[1]] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

const maskWords = `masks|ground[-_ ]?truths?|gt|segmentations?|annotations?|ann_dir|manualmask|overlays|labels(t[rs])?|segmentation(class|object)`

var (
	maskFile   = regexp.MustCompile(`(?i)^(.+?)([-_ .](?:mask|segmentation|seg|gt|ground_?truth|annotation|overlay|trimap|superpixel|label)s?)(?:[-_ ]?\d+)?$`)
	onlyMask   = regexp.MustCompile(`(?i)^((?:mask|segmentation|seg|gt|ground_?truth|label)s?\.|segmentation[-_])`)
	maskFolder = regexp.MustCompile(`(?i)^(.*[^a-z])?(mask|label|(train|test|val)_lab|seg|` + maskWords + `)$`)
	onlyMasks  = regexp.MustCompile(`(?i)^((train|training|test|val|validation|binary|seg|segmentation)[-_ .]*)?(` + maskWords + `)$`)
)

// notesOf returns patterns for files that are not images within class folders, and for folders that hold no image.
func notesOf(all []datadir.File) []string {
	pictured := map[string]bool{} // the folders with images, by name alone, as a pattern would match them
	for _, f := range all {
		for folder := path.Dir(f.Path); datadir.MayBeImage(f.Path) && folder != "."; folder = path.Dir(folder) {
			pictured[path.Base(folder)] = true
		}
	}
	patterns := map[string]bool{}
	for _, f := range all {
		switch folder := path.Dir(f.Path); {
		case folder == "." || datadir.MayBeImage(f.Path):
		case !pictured[path.Base(folder)]:
			patterns[layout.Literal(path.Base(folder))] = true
		case path.Ext(f.Path) != "":
			patterns["*"+layout.Literal(path.Ext(f.Path))] = true
		}
	}
	return slices.Sorted(maps.Keys(patterns))
}

// besideEach returns an example of a text file that has an image's name, if at least half of the images have such a
// file.
func besideEach(all []datadir.File) (example string) {
	notes, images, noted := map[string]string{}, 0, 0
	for _, f := range all {
		if boxFile.MatchString(f.Path) {
			notes[layout.Stem(path.Base(f.Path))] = f.Path
		}
	}
	for _, f := range all {
		if datadir.MayBeImage(f.Path) {
			images++
			if note, ok := notes[layout.Stem(path.Base(f.Path))]; ok {
				noted++
				example = cmp.Or(example, note)
			}
		}
	}
	if 2*noted < images {
		return ""
	}
	return example
}

var boxFile = regexp.MustCompile(`(?i)\.(txt|xml|json)$`)

// companionsOf are patterns for what cameras, photo editors and DICOM media put beside images.
func companionsOf(all []datadir.File) []string {
	patterns := map[string]bool{}
	for _, f := range all {
		if m := companion.FindString(path.Base(f.Path)); m != "" {
			patterns["*"+m] = true
		}
	}
	return slices.Sorted(maps.Keys(patterns))
}

var companion = regexp.MustCompile(`(?i)\.(xmp|mov|mp4|thm|lrv|pp3|dop)$|^dicomdir$`)
