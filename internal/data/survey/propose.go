// Package survey guesses the layout of a data folder from names and tables, for init and inspect.
package survey

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// A Proposal is the likeliest reading of an image folder, found from names and tables alone.
type Proposal struct {
	Layout  layout.Layout
	Classes []string // in the order of their labels; nil: as the layout finds them
	Within  string   // the sub-folder that holds the whole data set, if one does
	// Remarks are worth the owner's reading. Questions can only be answered by the owner: which of several readings is
	// right, or whether names may be published. Layout is the likeliest reading even if there are questions.
	Remarks, Questions problem.Notes
	OfClasses          error // a question that is settled if the owner declares the classes

	Evidence Evidence // for Layout.Attributes

	Annotations *annotation.Spec // without their kinds; nil: none were found
	NameFiles   []string         // files that may name the kinds of region
	Images      []string         // of all splits
	Unread      []Unread         // files that look like annotations, but are not part of Annotations
	Grounds     []Grounds

	annotated    *pairing
	byStem       map[string]string // of Images
	statedFormat string            // a question about a table of boxes
	boxTables    []string
	unknownNotes string // a file that may be an annotation, and is of no known format
	given        Given
	lacksLabel   bool // the labels' table lacks the column that --label names
	isText       bool // the labels' table is not a workbook
}

// Given is what the owner has said beside the layout.
type Given struct {
	UnitFolder           int
	UnitFile, UnitColumn string
	Labels               Labels
	Annotations          Annotations
	Classes              bool // the owner has declared the classes
}

func (p *Proposal) ask(kind problem.Kind, format string, args ...any) {
	p.Questions = append(p.Questions, kind.Errorf(format, args...))
}

// Propose returns the likeliest reading of a folder. known holds the parts of the layout that the owner has given. The
// resulting layout declares everything that a run would otherwise guess.
func Propose(dir string, known layout.Layout, given Given) (*Proposal, error) {
	guessed := known.Archives == ""
	if guessed {
		known.Archives = archiveMode(dir, known)
	}
	t, err := layout.Open(known, dir)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	p, err := propose(t, known, given)
	if err == nil && guessed && known.Archives != "" && len(p.Questions) > 0 {
		last := &p.Questions[len(p.Questions)-1]
		*last = fmt.Errorf("%w; beside --paths or --table say --archives %s", *last, known.Archives)
	}
	return p, err
}

// archiveMode returns a value for data.archives if the default way of mounting archives does not suit the folder, and
// else "".
func archiveMode(dir string, y layout.Layout) string {
	names := archive.List(dir, y.Mount())
	// A given table or pattern refers to the paths that the default mode gives.
	if len(names) == 0 || y.Paths != "" || y.Table.File != "" && y.Table.File != archive.RecordTable {
		return ""
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "/") }) {
		return archive.Folders
	}
	if t, err := layout.Open(y, dir); err == nil {
		defer t.Close()
		if mounted, ok := t.FS.(archive.FS); ok && mounted.Outside(HoldsAnnotation) {
			return archive.Folders
		}
	}
	y.Archives = archive.Folders
	t, err := layout.Open(y, dir)
	if err != nil {
		return "" // Propose opens the folder again, and reports the error
	}
	defer t.Close()
	if t.FS.(archive.FS).Sharded {
		return archive.Folders
	}
	// A download in parts: numbered archives that begin with the same folder.
	var stems []string
	tops := map[string]bool{}
	for _, name := range names {
		entries, _ := fs.ReadDir(t, archive.Stem(name))
		for _, e := range entries {
			if t.Ignores(e.Name()) {
				continue
			}
			if !e.IsDir() || archive.SetOf(name) != archive.SetOf(names[0]) {
				return ""
			}
			tops[e.Name()] = true
		}
		stems = append(stems, archive.Stem(name))
	}
	if len(names) > 1 && len(tops) == 1 && !ArePeople(stems, FewOfAPerson*len(stems)) {
		return archive.Merge
	}
	return ""
}

// propose does Propose's work on an open folder. It asks no question that known or given answers.
func propose(t datadir.Dir, known layout.Layout, given Given) (*Proposal, error) {
	p := &Proposal{Layout: known, given: given}
	if mounted, ok := t.FS.(archive.FS); ok && mounted.ShowSidecars(func(file string, head []byte) bool { return beginsLike(file, head, false) != "" }) {
		p.boxTables = []string{archive.RecordTable} // the sidecars are YOLO boxes, and must not be read as labels
	}
	all, err := t.Files()
	if err != nil {
		return nil, err
	}
	if known.Paths != "" && known.Table != (layout.Table{}) {
		return nil, problem.NoTable.New("--paths takes the classes from the images' paths, and --table, --label, --image and --sheet are for a table: leave out one or the other")
	}
	masks, doubtful := masksOf(all)
	if p.declareNNUNet(all); p.Layout.Paths != "" {
		masks = sparingClasses(masks, t, p.Layout)
	}
	p.Layout.Ignore = slices.Concat(known.Ignore, masks, companionsOf(all))
	if err := p.findAnnotations(t, all, masks, doubtful); err != nil {
		return nil, err
	}
	doubtful = slices.DeleteFunc(doubtful, func(folder string) bool { return matchesPart(p.Layout.Ignore, folder) })
	t.Ignore = p.Layout.Ignore
	if all = unignored(t, all); p.Layout.Paths == "" && !p.proposeAnnotated(t, all) {
		asked := p.Questions != nil
		if err := proposeClasses(t, p, all); err != nil && asked && p.Layout.Table == (layout.Table{}) { // unread annotations may be the cause
			p.Layout.Paths = "**"
		} else if err != nil || p.Within != "" {
			return p, err
		}
		if len(doubtful) > 0 && p.Layout.Table.File == "" && p.Layout.Paths == "" {
			p.ask(problem.MaybeMasks, "%s may hold masks, or a class: say --ignore %s (data.ignore) for masks, or --paths 'CLASS/*' if each folder is a class", layout.Joined(layout.Quoted(doubtful)), terminal.Quote(doubtful[0]))
		}
	}
	t.Ignore = p.Layout.Ignore
	if p.Layout.Split.Train == "" {
		p.declare(layout.GuessFolders(t, p.Layout.Paths != ""))
	}
	if strings.Contains(p.Layout.Paths, "CLASS") {
		if l, err := layout.ListDir(p.Layout, borrowed(t), layout.Train, nil); err == nil { // the caller's listing reports an error
			p.judgeNumbers(l.Classes)
		}
	}
	p.nameUnused(t, unignored(t, all), known)
	if masks = slices.DeleteFunc(slices.Clone(known.Ignore), func(pattern string) bool { return !namesMasks(pattern) }); len(masks) > 0 && p.Annotations == nil {
		p.Remarks = append(p.Remarks, problem.SetAside.Errorf("the masks in %s are set aside: the synthetic images will come without masks", layout.Joined(layout.Quoted(masks))))
	}
	if p.unknownNotes != "" && p.Questions == nil {
		p.Remarks = append(p.Remarks, problem.SetAside.Errorf("any boxes or outlines in files such as %s are set aside: %s", p.unknownNotes, ComeWithout))
	}
	p.Remarks = append(p.Remarks, withoutEffect(t, known)...)
	return p, nil
}

func unignored(t datadir.Dir, all []datadir.File) []datadir.File {
	return slices.DeleteFunc(all, func(f datadir.File) bool { return slices.ContainsFunc(strings.Split(f.Path, "/"), t.Ignores) })
}

// declare adopts the folders of a guessed split, unless the owner has named them.
func (p *Proposal) declare(guess layout.Split) {
	if s := &p.Layout.Split; s.Train == "" {
		if s.Train = guess.Train; s.Test == nil {
			s.Test = guess.Test
		}
	}
}

// proposeClasses finds where the classes come from: folders, a table or paths.
func proposeClasses(t datadir.Dir, p *Proposal, all []datadir.File) error {
	folders := &Proposal{Layout: p.Layout}
	folders.declare(layout.GuessFolders(t, false))
	split := folders.Layout.Split
	var images []string
	for _, f := range all {
		if datadir.MayBeImage(f.Path) && split.Trains(path.Dir(f.Path)) {
			images = append(images, strings.TrimPrefix(f.Path, path.Clean(split.Train)+"/"))
		}
	}
	if len(images) == 0 {
		return problem.Damaged.Errorf("%s holds no images of a known kind: %s", t.Where, inventory(all))
	}
	s, tables := shapeOf(images), p.labelTables(tablesOf(all))
	mounted, _ := t.FS.(archive.FS)
	sharded := p.Layout.Archives == archive.Folders && mounted.Sharded
	if s.depths[1] > 0 && s.deepest == 1 && (len(s.folders) > 1 || len(tables) == 0) && !s.generic() && !sharded && p.Layout.Table == (layout.Table{}) {
		mentionTable(t, p, all, tables)
		p.Layout.Ignore, p.Layout.Split = append(p.Layout.Ignore, notesOf(all)...), split
		p.checkFolders(s)
		return orderClasses(t, p)
	}
	if found, err := proposeTable(t, p, all, tables); found || err != nil {
		return err
	}
	if p.Layout.Table != (layout.Table{}) {
		return problem.NoTable.Errorf("--label, --image and --sheet are for a table that names the images, and %s has none: put one there, or leave them out if the folders are the classes", t.Where)
	}
	if split.Train != "." {
		p.Layout.Split = split
	}
	err := proposePaths(t, p, s, all)
	if tables = unusedOf(p.Layout, all).tables; err != nil && tables != nil {
		err = fmt.Errorf("%w; no labels were understood in %s", err, layout.Joined(tables))
	}
	return err
}

// mentionTable asks which is right if a table and the folders disagree about the classes. The folders may only say where or when
// the images were taken.
func mentionTable(t datadir.Dir, p *Proposal, all []datadir.File, tables []string) {
	other := &Proposal{Layout: p.Layout, given: Given{Classes: true}}
	if found, err := proposeTable(t, other, all, tables); !found || err != nil {
		return
	}
	spec := other.Layout.Table
	if !labelName.MatchString(plain(spec.Label)) && spec.Label != "2" && spec.Label != "value" {
		return
	}
	l, err := layout.ListDir(other.Layout, borrowed(t), layout.Train, nil)
	if err != nil {
		return
	}
	classOf, folderOf := map[string]int{}, map[int]string{} // the two maps stay consistent if table and folders divide the images alike
	for _, f := range l.Images {
		folder := path.Dir(f.Path)
		if f.Unusable != "" {
			continue
		}
		class, seen := classOf[folder]
		same, taken := folderOf[f.Class]
		if seen && class != f.Class || taken && same != folder {
			p.ask(problem.UnclearTable, "the folders are taken for the classes, and %s gives the images others in its column %q: if those are meant, say --table %s --image %s --label %s (data.table), and else --paths 'CLASS/*'",
				spec.File, spec.Label, terminal.Quote(spec.File), terminal.Quote(spec.Image), terminal.Quote(spec.Label))
			return
		}
		classOf[folder], folderOf[f.Class] = f.Class, folder
	}
}

// borrowed wraps a folder so that its Close does nothing.
func borrowed(t datadir.Dir) datadir.Dir {
	if files, ok := t.FS.(fs.StatFS); ok {
		t.FS = struct{ fs.StatFS }{files}
	} else {
		t.FS = struct{ fs.FS }{t.FS}
	}
	return t
}

// orderClasses puts the class folders into the order of the numbers in their names.
func orderClasses(t datadir.Dir, p *Proposal) error {
	if p.Layout.Paths != "" {
		return nil
	}
	l, err := layout.ListDir(p.Layout, borrowed(t), layout.Train, nil)
	if err != nil {
		return err
	}
	p.Classes = slices.SortedFunc(slices.Values(l.Classes), table.CompareNatural)
	p.judgeNumbers(p.Classes)
	return nil
}

// shape summarises how a folder's images are nested.
type shape struct {
	images  []string
	folders map[string]int // the images below each folder at the top
	depths  map[int]int    // the number of images at each depth
	deepest int
}

func shapeOf(images []string) shape {
	s := shape{images: images, folders: map[string]int{}, depths: map[int]int{}}
	for _, at := range images {
		depth := strings.Count(at, "/")
		if s.depths[depth]++; depth > 0 {
			first, _, _ := strings.Cut(at, "/")
			s.folders[first]++
		}
		s.deepest = max(s.deepest, depth)
	}
	return s
}

func (s shape) names() []string { return slices.SortedFunc(maps.Keys(s.folders), table.CompareNatural) }

// generic reports whether all top-level folders have names such as train or images, and none has the name of a class.
func (s shape) generic() bool {
	for name := range s.folders {
		if !layout.IsPart(name) && !collectionName.MatchString(name) {
			return false
		}
	}
	return true
}

var collectionName = regexp.MustCompile(`(?i)^(.*[^a-z])?(images?|imgs?|pictures?|pics|photos?|jpe?g(images)?|png|data|dataset|raw|all|files|(part|fold|batch|chunk|shard|folder|subset|set|disk|cd|dvd)[-_ .]?[0-9a-h])([-_ .]?\d+)?$`)

var imagesFolder = regexp.MustCompile(`(?i)^(jpeg|raw|original|input)?[-_ ]?(images?|imgs?|img_dir)$`)

// checkFolders asks about folders that look more like people than classes, since the names of classes are published.
func (p *Proposal) checkFolders(s shape) {
	names := s.names()
	if i := slices.IndexFunc(names, imagesFolder.MatchString); i >= 0 && len(names) > 1 && !slices.ContainsFunc(names, maskFolder.MatchString) {
		other := names[(i+1)%len(names)]
		p.ask(problem.MaybeMasks, "%q is called like no class, so that %q beside it may hold masks or copies: say --ignore %s (data.ignore), or --paths 'CLASS/*' if each folder is a class", names[i], other, terminal.Quote(other))
	}
	if len(names) < 2 || p.given.UnitFolder != 1 && !ArePeople(names, len(s.images)) {
		return
	}
	p.Layout.Paths = "*/*"
	remedy := "--paths '*/*' --unit-folder 1 (data.paths, data.unit_folder)"
	if p.given.UnitFolder == 1 {
		remedy = "--paths '*/*' (data.paths)"
	}
	p.ask(problem.NamedPeople, "%d folders may be people and no classes, such as %q: the names of classes are published, and those of people must not be. If each is a person or an object of its own, say %s: all images are of one class then, and those of a folder belong together. If each is a class, say --paths 'CLASS/*'", len(names), names[0], remedy)
}

// AlikeClasses remarks on classes whose names are so alike that they are probably one class.
func AlikeClasses(names []string) problem.Notes { return alike("class", "classes", names) }

// AlikeKinds is AlikeClasses for kinds of region.
func AlikeKinds(names []string) problem.Notes { return alike("category", "categories", names) }

// Such signs set ER+ apart from ER-, and <5 from >5.
var (
	meaningfulSign = regexp.MustCompile(`[-−+±<>≤≥]`)
	innerHyphen    = regexp.MustCompile(`([\pL\d]) ?- ?([\pL\d])`)
)

func alike(singular, plural string, names []string) (remarks problem.Notes) {
	known := map[string]string{}
	for _, name := range names {
		key := table.Fold(name) + strings.Join(meaningfulSign.FindAllString(innerHyphen.ReplaceAllString(name, "$1$2"), -1), "")
		if other, ok := known[key]; ok && table.Fold(name) != "" {
			remarks = append(remarks, problem.AlikeNames.Errorf("the %s %q and %q differ in capitals, spaces or signs only: if they are the same %s, give them one name", plural, other, name, singular))
		}
		known[key] = name
		if strings.TrimSpace(name) != name {
			remarks = append(remarks, problem.Aside.Errorf("the %s %q has a space around its name, which is likely a slip", singular, name))
		}
	}
	return remarks
}

// ArePeople reports whether folders seem to hold one person or object each. That is so if they have names such as
// patient7, or if there are many and they either have few images each or are named by codes.
func ArePeople(names []string, images int) bool {
	var numbered, coded int
	for _, name := range names {
		if idName.MatchString(name) {
			numbered++
		}
		if codeName.MatchString(name) {
			coded++
		}
	}
	few := images < FewOfAPerson*len(names)
	return namedAsPeople(names) || len(names) >= manyFolders && 2*coded > len(names) || few && (len(names) >= manyFolders || len(names) > 2 && 2*numbered > len(names))
}

// namedAsPeople reports whether most folders have names such as patient7.
func namedAsPeople(names []string) bool {
	people := 0
	for _, name := range names {
		if personName.MatchString(name) || len(names) > 4 && cohortID.MatchString(name) {
			people++
		}
	}
	return 2*people > len(names)
}

const (
	// A person rarely has FewOfAPerson images, and a class mostly has more.
	FewOfAPerson = 20
	manyFolders  = 30
)

var (
	personName = regexp.MustCompile(`(?i)^(.*[^a-z])?(patients?|pat|pt|pid|mrn|subjects?|subj|sub|persons?|people|participant|proband|case|client|customer|donor|volunteer|employee|user|study|series|animal|mouse|serial|device|sn)[-_ .#]*[0-9]+([^a-z].*)?$`)
	codeName   = regexp.MustCompile(`^[A-Za-z]{1,4}[-_ ]?\d+\w*$`)
	cohortID   = regexp.MustCompile(`^[A-Za-z].*[-_]\d{4,}([-_].*)?$`) // as LIDC-IDRI-0001
	// idName matches an id: letters and many digits, or a number with leading zeros.
	idName = regexp.MustCompile(`^([A-Za-z]{0,4}[-_ ]?(\d{3,}|0\d+)|[0-9a-fA-F]{8,}|[\d.]{12,}|[0-9a-fA-F-]{36})$`)
)

// proposePaths proposes a pattern of paths, for images whose classes come neither from a table nor from the top-level
// folders.
func proposePaths(t datadir.Dir, p *Proposal, s shape, all []datadir.File) error {
	names := s.names()
	boxes := besideEach(all)
	switch {
	case boxes != "" && p.Annotations == nil:
		p.Layout.Paths = "**"
		p.ask(problem.NoClassFolders, "each image has a file of notes, such as %s: likely a caption, or boxes around objects in another format than YOLO's or VOC's. Neither is read, and the synthetic images will come without them. To train on whole images of one class, say --paths '**' (data.paths)", boxes)
	case s.deepest == 0:
		return looseImages(t, s, all, p.Layout.Split.Train)
	case s.deepest == 1 && len(names) == 1: // one class, unless the files' names tell more
		p.Layout.Ignore = append(p.Layout.Ignore, notesOf(all)...)
		if pattern, classes := likelyBeginnings(s.images); pattern != "" && s.generic() {
			p.ask(problem.NoClassFolders, "the images' names may begin with their classes (%s): say --paths '*/%s' (data.paths) if they do, or --paths '*/*' if all images are of one class", layout.Joined(layout.Quoted(classes)), pattern)
		}
		return orderClasses(t, p)
	case s.deepest == 1:
		return problem.NoClassFolders.Errorf("%s has images in %s, which are parts of a collection and no classes, and no table beside them gives each image a class: put the images into a folder for each class, or beside them a table with the columns image and label", t.Where, layout.Joined(layout.Quoted(names)))
	case len(names) == 1 && s.depths[0] == 0:
		if _, mounted := t.FS.(archive.FS); !mounted && p.Layout.Split.Train == "" && p.Questions == nil && !p.annotatedOutside(names[0]) {
			p.Within = names[0]
			return nil
		}
		if inner, err := borrowed(t).Descend(names[0]); err == nil && p.Layout.Split.Train == "" && p.Layout.Split.Test == nil {
			guess := layout.GuessFolders(inner, false)
			p.Layout.Split.Train = path.Join(names[0], guess.Train)
			for _, test := range guess.Test {
				p.Layout.Split.Test = append(p.Layout.Split.Test, path.Join(layout.Literal(names[0]), test))
			}
			return proposeClasses(t, p, all)
		}
		p.Layout.Split.Train = path.Join(p.Layout.Split.Train, names[0])
		for i, test := range p.Layout.Split.Test {
			if _, err := fs.Stat(t, path.Join(layout.Unescape(test), names[0])); err == nil {
				p.Layout.Split.Test[i] = path.Join(test, layout.Literal(names[0]))
			}
		}
		return proposeClasses(t, p, all)
	default:
		return nested(t, p, s)
	}
	return nil
}

// looseImages returns the error for images that lie in no sub-folder, with advice on giving them classes.
func looseImages(t datadir.Dir, s shape, all []datadir.File, root string) error {
	i := slices.IndexFunc(s.images, func(at string) bool { return codec.FormatOf(t, path.Join(root, at)) != nil })
	if i < 0 {
		return problem.Damaged.Errorf("%s holds no images of a known kind: %s", t.Where, inventory(all))
	}
	remedy := "put them into DIR/CLASS, into one folder if they are all of one class (or say --paths '*'), or put a table with the columns image and label beside them"
	if pattern, classes := likelyBeginnings(s.images); pattern != "" {
		remedy = fmt.Sprintf("if their names begin with the class (%s), say --paths '%s' (data.paths); else %s", layout.Joined(layout.Quoted(classes)), pattern, remedy)
	}
	return problem.NoClassFolders.Errorf("%s holds images, such as %s, %s, but no folder for each class: %s", t.Where, s.images[i], codec.FormatOf(t, path.Join(root, s.images[i])).Name, remedy)
}

// likelyBeginnings finds a pattern such as CLASS_* by which the files' names begin with their classes, and returns it
// with those classes.
func likelyBeginnings(images []string) (pattern string, classes []string) {
	names := make([]string, len(images))
	for i, at := range images {
		names[i] = path.Base(at)
	}
	for _, sign := range []string{"_", "-", ".", " (", " ", ""} {
		pattern = "CLASS" + sign + "*"
		if classes = beginnings(names, pattern); classes != nil {
			return pattern, classes
		}
	}
	return "", nil
}

// beginnings returns the classes that a pattern reads from the names. It returns nil unless all names match, and give 2
// to 50 classes of at least two images on average.
func beginnings(names []string, pattern string) []string {
	p, err := layout.ParsePaths(pattern, nil)
	if err != nil {
		return nil
	}
	counts := map[string]int{}
	for _, name := range names {
		class, ok := p.Match(name)
		if !ok {
			return nil
		}
		counts[class]++
	}
	if n := len(counts); n < 2 || n > 50 || 2*n > len(names) {
		return nil
	}
	return slices.Sorted(maps.Keys(counts))
}

// nested proposes a reading of folders in folders.
func nested(t datadir.Dir, p *Proposal, s shape) error {
	inner := map[string]int{} // for each name on the second level, how many top-level folders have it
	seen := map[string]bool{}
	for _, at := range s.images {
		if parts := strings.Split(at, "/"); len(parts) > 2 && !seen[parts[0]+"/"+parts[1]] {
			seen[parts[0]+"/"+parts[1]] = true
			inner[parts[1]]++
		}
	}
	outer, second := s.names(), slices.SortedFunc(maps.Keys(inner), table.CompareNatural)
	if slices.ContainsFunc(second, layout.TrainFolder.MatchString) {
		return fmt.Errorf("%s holds several collections, %s, each with images for training and for tests of its own: give the folder of one", t.Where, layout.Joined(layout.Quoted(outer)))
	}
	below := "*"
	if s.deepest > 2 || s.depths[1] > 0 {
		below = "**"
	}
	outerUnits := p.given.UnitFolder == s.deepest || ArePeople(outer, len(s.images))
	secondUnits := p.given.UnitFolder == s.deepest-1 || ArePeople(second, len(s.images))
	if !outerUnits && !secondUnits {
		outerUnits, secondUnits = areIdentifiers(outer, second), areIdentifiers(second, outer)
	}
	units := ""
	switch {
	case outerUnits && secondUnits:
		p.Layout.Paths, units = "**", " --unit-folder 2"
	case outerUnits:
		p.Layout.Paths, units = "*/CLASS/"+below, " --unit-folder 2"
	case secondUnits:
		p.Layout.Paths, units = "CLASS/*/"+below, " --unit-folder 1"
	case len(second) > 1 && len(seen) > len(second)+len(second)/2: // most names on the second level recur in several folders
		p.Layout.Paths = "*/CLASS/" + below
	default:
		p.Layout.Paths = "CLASS/**"
	}
	if s.deepest > 2 || units == fmt.Sprint(" --unit-folder ", p.given.UnitFolder) {
		units = "" // the people's folders lie at several depths, or the owner has already given this depth
	}
	another, ofUnits := "", ""
	if p.given.UnitFolder == 0 {
		ofUnits = ". If folders are people or objects, whose images belong together, --unit-folder (data.unit_folder) says so: 1 for those that the images lie in, 2 for the ones above"
	}
	if p.given.UnitFolder == 0 || !outerUnits && !secondUnits {
		another = fmt.Sprintf("; another way is '%s'", other(p.Layout.Paths))
	}
	p.ask(problem.NoClassFolders, "folders within folders, such as %s: say which are the classes, whose names are published, likely with --paths '%s'%s%s (data.paths)%s", path.Dir(s.images[0]), p.Layout.Paths, units, another, ofUnits)
	return nil
}

// areIdentifiers reports whether the folders of one level look like identifiers, compared with the other level: there are
// many more of them, and most hold a number. The number of images in a folder does not count.
func areIdentifiers(names, others []string) bool {
	numbered := 0
	for _, name := range names {
		if strings.ContainsAny(name, "0123456789") {
			numbered++
		}
	}
	return len(others) > 1 && len(names) > 5*len(others) && 2*numbered > len(names)
}

// other returns the pattern that is most often the right one if this one is wrong.
func other(pattern string) string {
	if strings.HasPrefix(pattern, "CLASS") {
		return "*/CLASS/**"
	}
	return "CLASS/**"
}
