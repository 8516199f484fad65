package survey

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/annotation"
	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/dataset/internal/layout"
	"github.com/dploda/dploda/internal/display/terminal"
)

// Annotations is dataset.KnownAnnotations.
type Annotations struct {
	Places, Kinds, Columns []string
	Missing                string
	Boxes, Unturned, None  bool
}

// Asked reports that the owner counts on annotations.
func (a Annotations) Asked() bool {
	return a.Places != nil || a.Kinds != nil || a.Columns != nil || a.Missing != "" || a.Boxes || a.Unturned
}

// names reports whether the owner's places name a file, or a folder that holds it.
func (a Annotations) names(file string) bool {
	return slices.ContainsFunc(a.Places, func(place string) bool {
		if _, at, ok := strings.Cut(place, "="); ok {
			pattern := strings.NewReplacer(`\*\*/`, "(.*/)?", `\*\*`, ".*", `\*`, "[^/]*", "NAME", "[^/]+").Replace(regexp.QuoteMeta(at))
			named, _ := regexp.MatchString(`^`+pattern+`([-_ ]?\d+)?(\.[^/]*)?$`, file) // what is no pattern names nothing
			return named
		}
		return strings.HasPrefix(file+"/", path.Clean(place)+"/") || matchesPart([]string{place}, file)
	})
}

// matchesPart reports whether the name of a file, or of a folder above it, is like one of some patterns.
func matchesPart(patterns []string, file string) bool {
	return slices.ContainsFunc(strings.Split(file, "/"), func(part string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := path.Match(pattern, part); return ok })
	})
}

var (
	noMask     = regexp.MustCompile(`(?i)superpixel|overlay|segmentationobject|visuali[sz]`)
	noObjects  = regexp.MustCompile(`(?i)^(captions|person_keypoints|image_info|panoptic)|submission`)
	yoloLine   = regexp.MustCompile(`^[^\x20-\x7e]*\s*\d+(\.0*)?(\s+-?[\d.]+(e[-+]?\d+)?){4}`)
	flawless   = regexp.MustCompile(`(?i)^(good|ok|normal|healthy|negative|no[-_ ]?(defect|tumou?r|finding|lesion)s?|defect[-_ ]?free)$`)
	formatRank = []string{annotation.Masks, annotation.COCO, annotation.YOLO, annotation.VOC, annotation.Table}
)

// findAnnotations sets Annotations, without their kinds, to the first format that covers nearly as many
// images as any. masks and doubtful are those of masksOf.
func (p *Proposal) findAnnotations(t datadir.Dir, all []datadir.File, masks, doubtful []string) error {
	given := &p.given.Annotations
	given.Places = slices.Clone(given.Places)
	for i, place := range given.Places {
		given.Places[i] = within(t, place)
	}
	if !slices.ContainsFunc(all, func(f datadir.File) bool { return imagesFolder.MatchString(path.Base(path.Dir(f.Path))) }) {
		doubtful = nil
	}
	masks = slices.Concat(masks, doubtful)
	var images []string
	files := map[string][]string{} // that may hold each format
	for _, f := range all {
		isImage, named := datadir.MayBeImage(f.Path), given.names(f.Path)
		isMask := isImage && (named || matchesPart(masks, f.Path))
		switch {
		case f.Unusable != "":
		case isImage && !isMask:
			images = append(images, f.Path)
		case annotation.NamesKinds(f.Path):
			p.NameFiles = append(p.NameFiles, f.Path)
		case given.Places != nil && !named, !named && (isMask && noMask.MatchString(f.Path) || noObjects.MatchString(path.Base(f.Path))):
		case isMask:
			files[annotation.Masks] = append(files[annotation.Masks], f.Path)
		default:
			format := map[string]string{".json": annotation.COCO, ".txt": annotation.YOLO, ".xml": annotation.VOC}[strings.ToLower(path.Ext(f.Path))]
			if datadir.IsTable(f.Path) {
				format = annotation.Table
			}
			files[format] = append(files[format], f.Path)
		}
	}
	var found []*pairing
	most := 0
	for _, format := range formatRank {
		if one := p.pair(t, format, images, files[format]); len(one.covered) > 0 && (given.Asked() || 20*len(one.covered) >= len(images)) {
			found, most = append(found, one), max(most, len(one.covered))
		} else if one.damage != "" && given.Asked() {
			return fmt.Errorf("%s: %s", t.Where, one.damage)
		} else if one.damage != "" {
			p.Remarks = append(p.Remarks, one.damage)
		}
	}
	if found == nil {
		if given.Asked() {
			return fmt.Errorf("no masks or boxes of the images were found in %s%s: say where they lie with --annotations, as a folder, a file, or patterns such as 'images/NAME=masks/NAME_mask' (docs/masks.md)",
				t.Where, map[bool]string{true: " that fit --boxes or --box-columns"}[given.Boxes || given.Columns != nil])
		}
		return nil
	}
	best := found[slices.IndexFunc(found, func(one *pairing) bool { return 10*len(one.covered) >= 9*most })]
	for _, place := range given.Places {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(best.claimed)), Annotations{Places: []string{place}}.names) {
			return fmt.Errorf("--annotations %s names nothing that is read beside %s: a run reads one format, and one place for an image", terminal.Quote(place), best.spec.Line())
		}
	}
	for _, other := range found {
		if other != best && !given.None {
			p.Remarks = append(p.Remarks, fmt.Sprintf("not used: other annotations, such as %s; --annotations with their folder or file reads them instead", slices.Min(slices.Collect(maps.Keys(other.claimed)))))
		}
	}
	if stray := slices.DeleteFunc(files[annotation.Masks], func(file string) bool { return best.claimed[file] }); best.spec.Format == annotation.Masks && len(stray) > 0 && !given.None {
		p.Remarks = append(p.Remarks, fmt.Sprintf("not used: %s that no image takes, such as %s", terminal.Count(len(stray), "mask"), stray[0]))
		if own, other := best.alternative(stray); own != "" && given.Places == nil {
			p.ask("an image has masks in several folders, such as %s and %s, and a run reads one: name it with --annotations, or join each image's masks into one file, with a value for each kind", own, other)
		}
	}
	best.declareFlawless()
	p.Annotations, p.annotated = &best.spec, best
	return p.ignoreMasks()
}

// within cuts the data folder off a path that was typed with it.
func within(t datadir.Dir, place string) string {
	if _, err := fs.Stat(t, place); err == nil || strings.Contains(place, "=") {
		return place
	}
	parts := strings.Split(strings.TrimLeft(path.Clean(filepath.ToSlash(place)), "./"), "/")
	for i := len(parts) - 1; i > 0; i-- {
		if strings.HasSuffix("/"+filepath.ToSlash(filepath.Clean(t.Where)), "/"+path.Join(parts[:i]...)) {
			return path.Join(parts[i:]...)
		}
	}
	return place
}

// pair finds the places of one format among the files that are called like it.
func (p *Proposal) pair(t datadir.Dir, format string, images, files []string) *pairing {
	given := p.given.Annotations
	one := &pairing{Dir: t, images: images, covered: map[string]bool{}, claimed: map[string]bool{},
		spec: annotation.Spec{Format: format, Boxes: given.Boxes, Missing: given.Missing, Unturned: given.Unturned}}
	if given.Boxes && format == annotation.Masks || given.Columns != nil && format != annotation.Table {
		return one
	}
	begins := func(like func([]byte) bool) bool { // of many files, only some are opened
		for i := 0; i < len(files); i += 1 + len(files)/200 {
			if like(head(t, files[i])) {
				return true
			}
		}
		return false
	}
	switch format {
	case annotation.YOLO, annotation.VOC:
		if !begins(map[string]func([]byte) bool{annotation.YOLO: yoloLine.Match, annotation.VOC: func(b []byte) bool { return bytes.Contains(b, []byte("<bndbox")) }}[format]) {
			return one
		}
	case annotation.COCO:
		files = slices.DeleteFunc(files[:min(len(files), maxTables)], func(file string) bool { return findCOCO(t, []string{file}) < 0 })
	case annotation.Table:
		files = slices.DeleteFunc(files[:min(len(files), maxTables)], func(file string) bool {
			names := columnsOf(t, file)
			c := boxColumnsOf(names, given.Columns)
			if hasBoxes(names) || c.Box != nil {
				p.boxTables = append(p.boxTables, file)
			}
			if one.spec.Columns.Box == nil && c.Box != nil && c.Image != "" {
				one.spec.Columns = c
			}
			return c.Box == nil || !slices.Equal(c.Box, one.spec.Columns.Box)
		})
	}
	if len(files) == 0 {
		return one
	}
	for _, place := range given.Places {
		if from, at, ok := strings.Cut(place, "="); ok {
			images, claimed := one.located(annotation.Place{Images: from, At: at})
			one.add(annotation.Place{Images: from, At: at}, images, claimed)
		}
	}
	switch {
	case one.spec.Places != nil:
	case format != annotation.COCO && format != annotation.Table:
		one.pairFiles(files)
	default:
		for _, byName := range []bool{false, true} {
			for _, file := range files {
				if one.spec.ByName = byName; !one.claimed[file] {
					one.pairCollection(file)
				}
			}
			if one.spec.Places != nil {
				break
			}
		}
	}
	return one
}

// boxColumnsOf guesses the columns that the owner has not given as ROLE=COLUMN. Box is nil if one of those is absent.
func boxColumnsOf(names, given []string) annotation.Columns {
	roles := map[string]string{}
	for _, pair := range given {
		role, column, _ := strings.Cut(pair, "=")
		if roles[role] = column; column != "" && !slices.Contains(names, column) {
			return annotation.Columns{}
		}
	}
	c := annotation.GuessColumns(names)
	if declared := annotation.GuessColumns(slices.Sorted(maps.Keys(roles))); declared.Box != nil {
		c.Form, c.Box = declared.Form, nil
		for _, role := range declared.Box {
			c.Box = append(c.Box, roles[role])
		}
	}
	if column, ok := roles[annotation.Corners]; ok {
		c.Form, c.Box = annotation.Corners, []string{column}
	}
	if column, ok := roles["kind"]; ok {
		c.Kind = column
	}
	c.Image = cmp.Or(roles["image"], c.Image)
	return c
}

// CheckColumns refuses roles that have no effect.
func (a Annotations) CheckColumns() error {
	var roles []string
	for _, pair := range a.Columns {
		if role, _, ok := strings.Cut(pair, "="); !ok || role != "image" && role != "kind" && role != annotation.Corners {
			roles = append(roles, role)
		}
	}
	if len(annotation.GuessColumns(roles).Box) != len(roles) {
		return errors.New("--box-columns takes image=COLUMN, kind=COLUMN, and the columns of xmin,ymin,xmax,ymax, of x,y,width,height or of cx,cy,width,height; bbox=COLUMN holds x, y, width and height in one, and corners=COLUMN the corners")
	}
	return nil
}

// declareFlawless says that the images in a folder such as good have no regions, if none has an annotation.
func (p *pairing) declareFlawless() {
	annotated := map[string]bool{}
	for _, image := range p.images {
		if folder := path.Base(path.Dir(image)); flawless.MatchString(folder) {
			annotated[folder] = annotated[folder] || p.covered[image]
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(annotated)) {
		if !annotated[folder] {
			p.spec.Places = append(p.spec.Places, annotation.Place{Images: "**/" + folder + "/*"})
		}
	}
}

// ignoreMasks keeps the masks that are read from being taken for images.
func (p *Proposal) ignoreMasks() error {
	if p.Annotations.Format != annotation.Masks {
		return nil
	}
	for _, file := range slices.Sorted(maps.Keys(p.annotated.claimed)) {
		if matchesPart(p.Layout.Ignore, file) {
			continue
		}
		var patterns []string
		for _, place := range p.Annotations.Places {
			patterns = append(patterns, strings.Split(strings.ReplaceAll(place.At, "NAME", "*")+"*", "/")...)
		}
		i := slices.IndexFunc(patterns, func(pattern string) bool {
			return matchesPart([]string{pattern}, file) && !slices.ContainsFunc(p.annotated.images, func(image string) bool { return matchesPart([]string{pattern}, image) })
		})
		if i < 0 {
			return fmt.Errorf("no name of a folder or file tells the mask %s from the images: put the masks into a folder of their own", file)
		}
		p.Layout.Ignore = append(p.Layout.Ignore, patterns[i])
	}
	return nil
}

// annotatedOutside reports that some annotations do not lie in a folder, which so cannot stand for the whole.
func (p *Proposal) annotatedOutside(folder string) bool {
	return p.annotated != nil && slices.ContainsFunc(slices.Collect(maps.Keys(p.annotated.claimed)), func(file string) bool { return !strings.HasPrefix(file, folder+"/") })
}

// labelTables are those of some tables that may label whole images. Beside annotations, text, JSON and
// XML files are theirs, unless the owner asks for labels.
func (p *Proposal) labelTables(tables []string) []string {
	if p.Annotations == nil {
		return tables
	}
	return slices.DeleteFunc(tables, func(file string) bool {
		if p.Layout.Table == (layout.Table{}) {
			return !datadir.IsTable(file) || annotation.NamesKinds(file) || slices.Contains(p.boxTables, file)
		}
		return !datadir.IsTable(file) && p.annotated.claimed[file] || annotation.NamesKinds(file)
	})
}

// proposeAnnotated lays out annotated images whose folders are no classes, and reports whether they are such.
func (p *Proposal) proposeAnnotated(t datadir.Dir, all []datadir.File) bool {
	if p.Annotations == nil || p.Layout.Table != (layout.Table{}) {
		return false
	}
	s := &p.Layout.Split
	images := slices.DeleteFunc(slices.Clone(p.annotated.images), func(image string) bool {
		return !p.annotated.covered[image] && path.Dir(image) == "." || s.Train != "" && !s.Trains(path.Dir(image))
	})
	if len(images) == 0 {
		return false
	}
	root, parts, generic := commonFolder(images), map[string]bool{}, true // whether a part has annotations
	for _, image := range images {
		folders := foldersOf(strings.TrimPrefix(image, root+"/"))
		generic = generic && !slices.ContainsFunc(folders, func(folder string) bool { return !isGeneric(folder) })
		if i := slices.IndexFunc(folders, layout.IsPart); i >= 0 {
			part := path.Join(root, path.Join(folders[:i+1]...))
			parts[part] = parts[part] || p.annotated.covered[image]
		}
	}
	if annotated, ok := parts[path.Join(root, "train")]; ok && !annotated && parts[path.Join(root, "test")] && !generic && s.Train == "" && s.Test == nil {
		s.Train, p.Layout.Paths = root, "*/CLASS/*"
		p.Remarks = append(p.Remarks, `only "test" has regions, as in sets for anomaly detection, so it is trained on too: evaluate nothing on it afterwards, or say --train train`)
		return true
	}
	if !generic {
		return false
	}
	labelled := *p
	tables := slices.DeleteFunc(p.labelTables(tablesOf(all)), func(file string) bool { return path.Base(file) == path.Base(p.given.UnitFile) })
	if found, err := proposeTable(t, &labelled, all, tables); found && err == nil {
		*p = labelled
		return true
	}
	if p.Layout.Paths = "**"; s.Train == "" {
		p.declare(splitOfParts(root, parts))
	}
	return true
}

// splitOfParts holds out the first of test and val that has annotations.
func splitOfParts(root string, parts map[string]bool) layout.Split {
	var train, held []string
	for _, part := range slices.Sorted(maps.Keys(parts)) {
		if layout.IsHeldOut(path.Base(part)) {
			held = append(held, part)
		} else {
			train = append(train, part)
		}
	}
	s := layout.Split{Train: root}
	if len(train) == 1 {
		s.Train, held = train[0], slices.DeleteFunc(held, func(part string) bool { return !parts[part] })
		held = held[:min(len(held), 1)]
	}
	for _, part := range held {
		s.Test = append(s.Test, layout.Literal(part))
	}
	return s
}
