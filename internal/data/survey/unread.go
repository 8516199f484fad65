package survey

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// A run that overlooks a folder's annotations would spend its budget and make no masks or boxes. So each file that
// looks like an annotation is either read or reported, and the survey asks a question if regions would be lost.

// signatures are how the files of some formats begin.
var signatures = map[string]*regexp.Regexp{
	annotation.COCO: regexp.MustCompile(`(?s)^[^[]*?\{.*?("(annotations|categories|licenses)"\s*:\s*\[\s*\{|"images"\s*:\s*\[\s*\{[^{}]*"file_name")`),
	annotation.YOLO: regexp.MustCompile(`^[^\x20-\x7e]*\s*\d+(\.0*)?(\s+-?[\d.]+(e[-+]?\d+)?){4}`),
	annotation.VOC:  regexp.MustCompile(`<(ro)?bndbox`),
}

// lookalikes match the contents of annotations in any format, including formats that dploda cannot read.
var lookalikes = []struct {
	endings, what string
	content       *regexp.Regexp
}{
	{".json .jsonl .csv .tsv", "Label Studio's regions", regexp.MustCompile(`"(rectangle|polygon|brush|ellipse)labels"`)},
	{".json", "LabelMe's shapes", regexp.MustCompile(`"shapes"\s*:\s*\[\s*\{`)},
	{".json", "COCO annotations", regexp.MustCompile(`"(bbox|segmentation)"\s*:\s*[\[{]|"images"\s*:\s*\[\s*\{[^{}]*"file_name"[\s\S]*("(width|height)"|"annotations"\s*:)`)},
	{".json .jsonl .ndjson .geojson .manifest", "boxes or outlines", regexp.MustCompile(`"(shape_attributes|box2d|poly2d|polygons?|bounding_?[bB]ox(es)?|b?boxes|bbox)"\s*:\s*[\[{]|"(geometryType|x_?min)"\s*:|"(Multi)?Polygon"|"coordinates"\s*:\s*\{\s*"[xywh]`)},
	{".xml", "boxes or outlines", regexp.MustCompile(`<((ro)?bndbox|Vertex |Coordinate |polygon[ >]|(box|mask|polyline|ellipse) )`)},
	{".txt", "boxes or outlines", regexp.MustCompile(`(?m)\A[^\x20-\x7e]*(\d+(\s+[01]?\.\d+){4}|.*\.(jpe?g|png) +\d+(,\d+){4})`)},
}

var (
	outlineColumn = regexp.MustCompile(`^(encodedpixels|rle|rlemask|maskrle|runlengths?|segmentation|polygons?|wkt|multipolygonwkt|boxesstring|predictionstring)$`)
	arrayEnding   = regexp.MustCompile(`(?i)\.(np[yz]|mat|h5|hdf5|pth?|pkl)$`)
	fourNumbers   = regexp.MustCompile(`(?m)^[^\s,]*([ ,\t]+-?[\d.]+){3}[ ,\t]+-?\d`)
)

// calledMask reports whether a file's name or folder suggests a mask.
func calledMask(file string) bool {
	stem := strings.TrimSuffix(path.Base(file), path.Ext(file))
	return maskFolder.MatchString(tellingFolder(file)) || maskFile.MatchString(stem) || onlyMask.MatchString(path.Base(file))
}

// likeAnnotation says what annotation a file that is no image seems to hold, or returns "". paired says that the file
// is named like an image.
func likeAnnotation(t datadir.Dir, file string, paired bool) string {
	if arrayEnding.MatchString(file) {
		return map[bool]string{true: "masks"}[calledMask(file) && (paired || strings.Contains(strings.ToLower(path.Base(file)), "mask"))]
	}
	if stem := archive.Stem(path.Base(file)); stem != path.Base(file) && annotation.FormatOf(file) == "" {
		return map[bool]string{true: "packed masks or boxes"}[onlyMasks.MatchString(stem)]
	}
	if what := beginsLike(file, head(t, file), paired); what != "" || annotation.FormatOf(file) != annotation.Table {
		return what
	}
	columns, _, err := columnsOf(t, file)
	if err != nil {
		header, _, _ := strings.Cut(string(head(t, file)), "\n")
		return map[bool]string{true: fmt.Sprintf("boxes (%v)", err)}[hasBoxes(strings.FieldsFunc(header, func(r rune) bool { return strings.ContainsRune(",;\t|", r) }))]
	}
	if i := slices.IndexFunc(columns, func(name string) bool { return outlineColumn.MatchString(plain(name)) }); i >= 0 {
		return fmt.Sprintf("run lengths, outlines or boxes in the column %q", columns[i])
	}
	return map[bool]string{true: "boxes"}[hasBoxes(columns)]
}

func beginsLike(file string, head []byte, paired bool) string {
	ending := strings.ToLower(path.Ext(file))
	for _, l := range lookalikes {
		if slices.Contains(strings.Fields(l.endings), ending) && l.content.Match(head) {
			return l.what
		}
	}
	return map[bool]string{true: "boxes or outlines"}[ending == ".txt" && paired && fourNumbers.Match(head)]
}

// HoldsAnnotation reports whether a file that is no image looks like masks or boxes.
func HoldsAnnotation(t datadir.Dir, file string) bool {
	return !datadir.MayBeImage(file) && !noObjects.MatchString(path.Base(file)) && likeAnnotation(t, file, false) != ""
}

// sample returns about n of the files, evenly spaced.
func sample(files []string, n int) (some []string) {
	for i := 0; i < len(files); i += 1 + len(files)/n {
		some = append(some, files[i])
	}
	return some
}

// imageOf returns the image that a file seems to belong to, such as 17.png for 17_mask.png or 17.txt, or "".
func (p *Proposal) imageOf(file string) string {
	if p.byStem == nil {
		p.byStem = map[string]string{}
		for _, image := range p.Images {
			p.byStem[annotation.Stem(path.Base(image))] = image
		}
	}
	name := path.Base(file)
	for i := len(name); i > 0; i = strings.LastIndexAny(name[:i], "-_. ") {
		if image := p.byStem[name[:i]]; image != "" {
			return image
		}
	}
	return ""
}

// sharedAmong returns at most maxTables of the files, preferring those whose names match no image, since they may annotate many images.
func (p *Proposal) sharedAmong(files []string) []string {
	rank := func(file string) int { return min(len(p.imageOf(file)), 1) }
	files = slices.SortedStableFunc(slices.Values(files), func(a, b string) int { return rank(a) - rank(b) })
	return files[:min(len(files), maxTables)]
}

// An Unread is a file that looks like an annotation.
type Unread struct{ File, Holds string }

func (u Unread) String() string { return u.File + ", with " + u.Holds }

// unread returns the files that look like annotations; an image among them counts as a mask. For each ending it opens
// only about a thousand files that are named like images, and a hundred others.
func (p *Proposal) unread(t datadir.Dir, files []string) (found []Unread) {
	groups := map[string][]string{}
	for _, file := range files {
		key := fmt.Sprint(p.imageOf(file) != "", path.Ext(file))
		groups[key] = append(groups[key], file)
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		paired := p.imageOf(groups[key][0]) != ""
		for _, file := range sample(groups[key], map[bool]int{true: 1000, false: maxTables}[paired]) {
			what := "a mask"
			if !datadir.MayBeImage(file) {
				what = likeAnnotation(t, file, paired)
			}
			if what != "" {
				found = append(found, Unread{file, what})
			}
		}
	}
	return found
}

// DoWithout tells the owner how to go on without unreadable annotations. ComeWithout says what the output then lacks.
const (
	DoWithout   = "--annotations none does without them, and " + ComeWithout
	ComeWithout = "the synthetic images will come without masks or boxes"
)

// askAboutUnread asks or remarks about files that look like annotations, in a folder where none could be read.
func (p *Proposal) askAboutUnread(t datadir.Dir, all []datadir.File, files []string, damage string) {
	unread := p.unread(t, files)
	allFlawless := !slices.ContainsFunc(p.Images, func(image string) bool { return !flawless.MatchString(path.Base(path.Dir(image))) })
	switch stops := !p.given.Annotations.None && !allFlawless; {
	case stops && damage != "":
		p.ask(problem.BadAnnotations, "%s; %s", damage, DoWithout)
	case stops && unread != nil:
		p.ask(problem.UnreadAnnotations, "there are annotations that cannot be read or name no image, such as %s: save them as masks, COCO, YOLO, VOC or a table of boxes (docs/labels.md#masks-and-boxes) that are called as the images are, "+
			"or say where they lie with --annotations, and the columns of a table with --box-columns; %s", unread[0], DoWithout)
	case unread != nil:
		p.Remarks = append(p.Remarks, problem.SetAside.Errorf("annotations such as %s, are set aside: %s", unread[0], ComeWithout))
	default:
		p.unknownNotes = besideEach(all)
		if i := slices.IndexFunc(sample(files, 20), func(file string) bool {
			return annotation.FormatOf(file) == annotation.COCO && bytes.Contains(head(t, file), []byte(`"annotations"`))
		}); i >= 0 {
			p.unknownNotes = sample(files, 20)[i]
		}
	}
}

// accountFor tells the owner which annotations among the files stay unread when found[0], the best pairing of images and
// annotations, is used.
func (p *Proposal) accountFor(t datadir.Dir, found []*pairing, files []string) {
	best, given := found[0], p.given.Annotations
	for _, other := range found[1:] {
		example := slices.Min(slices.Collect(maps.Keys(other.claimed)))
		if i := slices.IndexFunc(p.Images, func(image string) bool {
			c := other.covered[image]
			return best.covered[image] == nil && c != nil && (c.categories != nil || !annotation.Shared(other.spec.Format))
		}); i >= 0 && given.Missing == "" {
			p.ask(problem.RivalAnnotations, "%s has an annotation in %s, and none among the %s. A run reads one format: convert them to one, or name its folder or file with --annotations", p.Images[i], other.covered[p.Images[i]].files[0], best.spec.Line())
		} else {
			p.Remarks = append(p.Remarks, problem.Unused.Errorf("not used: other annotations, such as %s; --annotations with their folder or file reads them instead", example))
		}
	}
	files = slices.DeleteFunc(files, func(file string) bool {
		return slices.ContainsFunc(found, func(one *pairing) bool { return one.claimed[file] }) || path.Base(file) == "metadata.jsonl"
	})
	p.Unread = p.unread(t, files)
	own, other := best.alternative(files)
	i := slices.IndexFunc(p.Unread, func(u Unread) bool { // a file in best's format, which probably annotates one of the images
		shared := annotation.Shared(best.spec.Format)
		image := p.imageOf(u.File)
		return annotation.FormatOf(u.File) == best.spec.Format && !otherObjects.MatchString(path.Base(u.File)) && (shared && !layout.IsHeldOut(partOf(u.File)) || !shared && best.covered[image] != nil && partOf(u.File) == partOf(image))
	})
	switch {
	case best.damage != "":
		p.ask(problem.BadAnnotations, "%s; if that file is not needed, name it with --ignore", best.damage)
	case p.statedFormat != "" && best.spec.Format == annotation.Table:
		p.ask(problem.BoxColumns, "%s", p.statedFormat)
	case best.rivals[0] != "" && !(slices.Contains(given.Places, best.rivals[0]) && slices.Contains(given.Places, best.rivals[1])) && !slices.ContainsFunc(given.Places, isPair):
		p.ask(problem.RivalAnnotations, "%s and %s mark the same category in the same images: name the right one with --annotations, or each with its own if they are to be read together", best.rivals[0], best.rivals[1])
	case given.Places != nil:
	case own != "":
		p.ask(problem.RivalAnnotations, "an image has masks in several folders, such as %s and %s, and a run reads one: name it with --annotations, or join each image's masks into one file, with a value for each category", own, other)
	case i >= 0 && annotation.Shared(best.spec.Format):
		p.ask(problem.RivalAnnotations, "%s is not read beside %s, since it has another form or names no image: correct that, or name the right file with --annotations", p.Unread[i].File, best.spec.Line())
	case i >= 0:
		p.ask(problem.RivalAnnotations, "%s is not read beside %s, since a run reads one place for an image: name the right one with --annotations, or join each image's annotations into one file", p.Unread[i].File, best.spec.Line())
	}
}

func isPair(place string) bool { return strings.Contains(place, "=") }
