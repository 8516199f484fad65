package survey

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Annotations holds what the owner has said about masks or boxes, by init's flags.
type Annotations struct {
	// Each of Places is a folder, a file, a name with * as a wildcard, or IMAGES=AT as in annotation.Spec.Places. Each
	// of Kinds is NAME or NAME=VALUES. Each of Columns is ROLE=COLUMN.
	Places, Kinds, Columns []string
	Missing                string
	// Boxes and Unturned are as in annotation.Spec. With None, no annotation is read.
	Boxes, Unturned, None bool
	// Outlines and Upright declare that Boxes and Unturned are false.
	Outlines, Upright bool
}

// Asked reports whether the owner has given any flag that expects annotations.
func (a Annotations) Asked() bool {
	return a.Places != nil || a.Kinds != nil || a.Columns != nil || a.Missing != "" || a.Boxes || a.Unturned
}

// Declared returns what the owner says of the categories and conventions.
func (a Annotations) Declared() annotation.Declared {
	return annotation.Declared{Kinds: a.Kinds, Columns: a.Columns, Outlines: a.Outlines, Upright: a.Upright}
}

// names reports whether the owner's places name a file, or a folder that holds it.
func (a Annotations) names(file string) bool {
	return slices.ContainsFunc(a.Places, func(place string) bool {
		if _, at, ok := strings.Cut(place, "="); ok {
			pattern := strings.NewReplacer(`\*\*/`, "(.*/)?", `\*\*`, ".*", `\*`, "[^/]*", "NAME", "[^/]+").Replace(regexp.QuoteMeta(at))
			named, _ := regexp.MatchString(`^`+pattern+`([-_ ]?\d+)?(\.[^/]*)?$`, file) // an invalid pattern matches nothing
			return named
		}
		return strings.HasPrefix(file+"/", path.Clean(place)+"/") || matchesPart([]string{place}, file)
	})
}

// matchesPart reports whether one of the patterns matches the name of a file, or of a folder above it.
func matchesPart(patterns []string, file string) bool {
	return slices.ContainsFunc(strings.Split(file, "/"), func(part string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := path.Match(pattern, part); return ok })
	})
}

var (
	noMask       = regexp.MustCompile(`(?i)superpixel|overlay|segmentationobject|visuali[sz]`)
	noObjects    = regexp.MustCompile(`(?i)^(captions|image_info)|submission`)
	otherObjects = regexp.MustCompile(`(?i)^(person_keypoints|panoptic).*\.json$`) // COCO ships these beside its instances file
	formatColumn = regexp.MustCompile(`^(b?box(format|mode)|format)$`)
	counterName  = regexp.MustCompile(`(?i)^(id|frame|name)$`) // such a column may number the rows, or name categories
	flawless     = regexp.MustCompile(`(?i)^(good|ok|normal|healthy|negative|no[-_ ]?(defect|tumou?r|finding|lesion)s?|defect[-_ ]?free)$`)
)

// findAnnotations sets p.Annotations, without their kinds, to the first format that it finds. masks and doubtful are
// the results of masksOf.
func (p *Proposal) findAnnotations(t datadir.Dir, all []datadir.File, masks, doubtful []string) error {
	given := &p.given.Annotations
	given.Places = slices.Clone(given.Places)
	for i, place := range given.Places {
		given.Places[i] = within(t, place)
	}
	if !slices.ContainsFunc(all, func(f datadir.File) bool { return imagesFolder.MatchString(path.Base(path.Dir(f.Path))) }) {
		doubtful = nil
	}
	files, others := p.sortFiles(all, slices.Concat(masks, doubtful))
	var found []*pairing
	damage := ""
	for _, format := range annotation.Formats() {
		one := p.pair(t, format, files[format])
		if damage = cmp.Or(damage, one.damage); len(one.covered) > 0 {
			found = append(found, one)
		}
	}
	switch {
	case found == nil && given.Asked() && damage != "":
		return problem.BadAnnotations.Errorf("%s: %s", t.Where, damage)
	case found == nil && given.Asked():
		return problem.NoAnnotations.Errorf("no masks or boxes of the images were found in %s%s: say where they lie with --annotations, as a folder, a file, or patterns such as 'images/NAME=masks/NAME_mask' (docs/labels.md#masks-and-boxes)",
			t.Where, map[bool]string{true: " that fit --boxes or --box-columns"}[given.Boxes || given.Columns != nil])
	case found == nil:
		p.askAboutUnread(t, all, slices.DeleteFunc(others, func(file string) bool { return datadir.MayBeImage(file) && !matchesPart(masks, file) }), damage)
		return nil
	}
	best := found[0]
	for _, place := range given.Places {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(best.claimed)), Annotations{Places: []string{place}}.names) {
			return problem.RivalAnnotations.Errorf("--annotations %s names nothing that is read beside %s: a run reads one format, and one place for an image", terminal.Quote(place), best.spec.Line())
		}
	}
	if p.Annotations, p.annotated = &best.spec, best; given.Missing == "" {
		p.declareFlawless()
	}
	if !given.None {
		p.accountFor(t, found, others)
	}
	return p.ignoreMasks()
}

// sortFiles sets p.Images and p.NameFiles. It returns the files that may be annotations, both by format and as one
// list.
func (p *Proposal) sortFiles(all []datadir.File, masks []string) (byFormat map[string][]string, others []string) {
	given, byFormat := p.given.Annotations, map[string][]string{}
	for _, f := range all {
		format, named := annotation.FormatOf(f.Path), given.names(f.Path)
		switch isImage := format == annotation.Masks; {
		case f.Unusable != "":
		case isImage && !named && !matchesPart(masks, f.Path):
			p.Images = append(p.Images, f.Path)
		case annotation.NamesKinds(f.Path):
			p.NameFiles = append(p.NameFiles, f.Path)
		case named:
			byFormat[format], others = append(byFormat[format], f.Path), append(others, f.Path)
		case given.Places != nil, isImage && noMask.MatchString(f.Path), noObjects.MatchString(path.Base(f.Path)):
		case otherObjects.MatchString(path.Base(f.Path)):
			others = append(others, f.Path)
		default:
			if others = append(others, f.Path); format != annotation.NPY || calledMask(f.Path) {
				byFormat[format] = append(byFormat[format], f.Path)
			}
		}
	}
	return byFormat, others
}

// within removes the data folder from the start of a path, if the owner typed it: data/masks becomes masks.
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

// pair pairs the images with the files whose endings belong to one format.
func (p *Proposal) pair(t datadir.Dir, format string, files []string) *pairing {
	given := p.given.Annotations
	one := &pairing{Dir: t, images: p.Images, covered: map[string]*coverage{}, claimed: map[string]bool{},
		spec: annotation.Spec{Format: format, Boxes: given.Boxes, Missing: given.Missing, Unturned: given.Unturned}}
	if given.Boxes && (format == annotation.Masks || format == annotation.NPY) || given.Columns != nil && format != annotation.Table {
		return one
	}
	switch _, mounted := t.FS.(archive.FS); format {
	case annotation.Masks:
		if place := (annotation.Place{Images: "**/NAME", At: "**/" + archive.MaskFolder + "/NAME"}); mounted && given.Places == nil {
			one.add(place, one.located(place))
		}
	case annotation.YOLO, annotation.VOC:
		if !slices.ContainsFunc(sample(files, 200), func(file string) bool { return signatures[format].Match(head(t, file)) }) {
			return one
		}
	case annotation.COCO:
		files = slices.DeleteFunc(p.sharedAmong(files), func(file string) bool { return !signatures[format].Match(head(t, file)) })
	case annotation.Table:
		files = p.boxTablesAmong(t, p.sharedAmong(files), &one.spec.Columns)
	}
	if len(files) == 0 {
		return one
	}
	for _, place := range given.Places {
		if from, at, ok := strings.Cut(place, "="); ok {
			one.add(annotation.Place{Images: from, At: at}, one.located(annotation.Place{Images: from, At: at}))
		}
	}
	switch {
	case one.spec.Places != nil:
	case !annotation.Shared(format):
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

// boxTablesAmong finds the first table with columns of boxes, and stores those in *columns. It returns all tables that
// have the same columns.
func (p *Proposal) boxTablesAmong(t datadir.Dir, files []string, columns *annotation.Columns) (tables []string) {
	// Hugging Face's metadata.jsonl repeats what other tables say, so try it last.
	slices.SortStableFunc(files, func(a, b string) int { return strings.Count(a, "metadata.jsonl") - strings.Count(b, "metadata.jsonl") })
	for _, file := range files {
		names, first, _ := columnsOf(t, file) // likeAnnotation reports an unreadable table
		c := boxColumnsOf(names, first, p.given.Annotations.Columns)
		if (hasBoxes(names) || c.Box != nil) && !slices.Contains(names, annotation.ObjectBoxes) { // a table with ObjectBoxes has a row for each image, and may hold its labels
			p.boxTables = append(p.boxTables, file)
		}
		if columns.Box == nil && c.Box != nil && c.Image != "" {
			*columns = c
		}
		if c.Box != nil && reflect.DeepEqual(c, *columns) {
			tables = append(tables, file)
			if i := slices.IndexFunc(names, func(name string) bool { return formatColumn.MatchString(plain(name)) }); i >= 0 && len(c.Box) == 1 && p.given.Annotations.Columns == nil {
				p.statedFormat = fmt.Sprintf("%s states the format of its boxes in the column %q: say --box-columns bbox=%s for left, top, width and height, or --box-columns corners=%[3]s", file, names[i], c.Box[0])
			}
		}
	}
	return tables
}

// boxColumnsOf guesses the columns that the owner has not given as ROLE=COLUMN. The result's Box is nil if a given
// column is absent.
func boxColumnsOf(names, first, given []string) annotation.Columns {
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
	if column, ok := roles["rotation"]; ok {
		c.Rotation = column
	}
	if slices.ContainsFunc(c.Size, func(column string) bool { return slices.Contains(c.Box, column) }) {
		c.Size = nil
	}
	isFile := func(cell string) bool { return annotation.Stem(cell) != cell && datadir.MayBeImage(cell) }
	if i, guessed := slices.IndexFunc(first, isFile), slices.Index(names, c.Image); i >= 0 && i < len(names) && (guessed < 0 || counterName.MatchString(c.Image) && !isFile(first[guessed])) {
		c.Image = names[i]
	}
	c.Image = cmp.Or(roles["image"], c.Image)
	return c
}

// CheckColumns refuses roles that have no effect.
func (a Annotations) CheckColumns() error {
	var roles []string
	for _, pair := range a.Columns {
		if role, _, ok := strings.Cut(pair, "="); !ok || role != "image" && role != "kind" && role != "rotation" && role != annotation.Corners {
			roles = append(roles, role)
		}
	}
	if len(annotation.GuessColumns(roles).Box) != len(roles) {
		return problem.BoxColumns.New("--box-columns takes image=COLUMN, kind=COLUMN, rotation=COLUMN, and the columns of xmin,ymin,xmax,ymax, of x,y,width,height or of cx,cy,width,height; bbox=COLUMN holds x, y, width and height in one, and corners=COLUMN the corners")
	}
	return nil
}

// declareFlawless declares that the images in a folder named like "good" or "normal" have no regions, if none of them
// has an annotation.
func (p *Proposal) declareFlawless() {
	folders, images := groupImages(p.annotated.images, func(image string) string { return flawless.FindString(path.Base(path.Dir(image))) })
	for _, folder := range folders {
		question := problem.RareUnannotated.Errorf("whether the images in %q show no region: say --unannotated empty, or give each an annotation", folder)
		if !p.anyAnnotated(images[folder], question) {
			p.Annotations.Places = append(p.Annotations.Places, annotation.Place{Images: "**/" + folder + "/*"})
			p.Grounds = append(p.Grounds, Grounds{images[folder], question})
		}
	}
}

// ignoreMasks keeps the masks that are read from being taken for images.
func (p *Proposal) ignoreMasks() error {
	if p.Annotations.Format != annotation.Masks {
		return nil
	}
	for _, file := range slices.Sorted(maps.Keys(p.annotated.claimed)) {
		if matchesPart(p.Layout.Ignore, file) || matchesPart([]string{archive.MaskFolder}, file) {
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
			return problem.MaybeMasks.Errorf("no name of a folder or file tells the mask %s from the images: put the masks into a folder of their own", file)
		}
		p.Layout.Ignore = append(p.Layout.Ignore, patterns[i])
	}
	return nil
}

// annotatedOutside reports whether some annotations lie outside a folder, in which case that folder is not the whole
// data set.
func (p *Proposal) annotatedOutside(folder string) bool {
	return p.annotated != nil && slices.ContainsFunc(slices.Collect(maps.Keys(p.annotated.claimed)), func(file string) bool { return !strings.HasPrefix(file, folder+"/") })
}

// labelTables returns the tables that may label whole images. In a folder with annotations it drops text, JSON and XML
// files and tables of boxes. If the owner has asked for a table of labels, it drops only the files that the annotations
// use.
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

// proposeAnnotated proposes a layout for annotated images whose folders are not classes. It reports whether the images
// are of that sort.
func (p *Proposal) proposeAnnotated(t datadir.Dir, all []datadir.File) bool {
	if p.Annotations == nil || p.Layout.Table != (layout.Table{}) {
		return false
	}
	s := &p.Layout.Split
	images := slices.DeleteFunc(slices.Clone(p.annotated.images), func(image string) bool {
		return p.annotated.covered[image] == nil && path.Dir(image) == "." || s.Train != "" && !s.Trains(path.Dir(image))
	})
	if len(images) == 0 {
		return false
	}
	root := commonFolder(images)
	below := func(image string) []string { return foldersOf(strings.TrimPrefix(image, root+"/")) }
	generic := !slices.ContainsFunc(images, func(image string) bool {
		return slices.ContainsFunc(below(image), func(folder string) bool { return !isGeneric(folder) })
	})
	parts := map[string]bool{} // whether each has annotations
	if s.Train == "" {
		names, members := groupImages(images, func(image string) string {
			if i := slices.IndexFunc(below(image), layout.IsPart); i >= 0 {
				return path.Join(root, path.Join(below(image)[:i+1]...))
			}
			return ""
		})
		for _, part := range names {
			parts[part] = p.anyAnnotated(members[part], problem.RareAnnotated.Errorf("whether %q counts as annotated, and so which images are trained on or held out: say --train and --test", part))
		}
	}
	if annotated, ok := parts[path.Join(root, "train")]; ok && !annotated && parts[path.Join(root, "test")] && !generic && s.Test == nil {
		s.Train, p.Layout.Paths = root, "*/CLASS/*"
		p.Remarks = append(p.Remarks, problem.Aside.New(`only "test" has regions, as in sets for anomaly detection, so it is trained on too: evaluate nothing on it afterwards, or say --train train`))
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

// splitOfParts makes a split of folders such as train, val and test. parts says whether each has annotations. With a
// single training folder, only the first held-out folder that has annotations is tested on.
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
