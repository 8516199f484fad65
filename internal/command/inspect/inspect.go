// Package inspect says what is in a file or folder that dploda writes or reads. It knows
// formats and no run: what the pipeline writes, the pipeline's tests hold against it.
package inspect

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// Path says what is in a file or folder that dploda writes: value encodes as
// JSON, text has the same facts for people. A file is known by its first bytes
// and, where these say nothing, by its name. Its whole content is checked as
// far as its format allows. Secrets and the values of private state are in
// neither result. The error of an unknown or damaged file is one sentence with
// its path. A base that is shipped inside the program is named as in a config:
// builtin:demo.
func Path(path string) (value any, text string, err error) {
	found, err := inspect(path)
	if err != nil {
		return nil, "", err
	}
	var t terminal.Table
	fmt.Fprintf(&t, "%s: %s\n", path, found.title())
	found.rows(&t)
	return found, terminal.Harmless(t.String()), nil
}

// facts is what a file holds; it encodes as a JSON object.
type facts interface {
	path() string
	title() string          // one line, without the path
	rows(t *terminal.Table) // the rest
}

// header begins every JSON object.
type header struct {
	Kind string `json:"kind"`
	Path string `json:"path"`
}

func (h header) path() string { return h.Path }

// rows serves the facts whose title says all.
func (header) rows(*terminal.Table) {}

// pretrainState is the state of a pre-training under way, in its folder.
const pretrainState = "pretrain.state"

// errUnknown is in the chain of the error of what dploda does not write.
var errUnknown = errors.New("dploda does not write such files")

func inspect(path string) (facts, error) {
	if pretrained.IsBuiltin(path) {
		return inspectBase(path)
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("there is no file or folder %s", path)
	case err != nil:
		return nil, err
	case info.IsDir():
		return inspectFolder(path, inspectParts)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is neither a file nor a folder: %w", path, errUnknown)
	}
	return inspectFile(path, info.Size())
}

// fileFormat is one kind of file: how to know it and how to read it.
type fileFormat struct {
	content func(head []byte) bool // nil: its content has no mark
	name    *regexp.Regexp         // of the base name
	read    func(path string) (facts, error)
}

// headSize is how many bytes of a file fileFormat.content sees at most.
const headSize = 64

// fileFormats are tried in this order, first all by content, then all by name.
var fileFormats = []fileFormat{
	{begins("PK\x03\x04", "PK\x05\x06"), regexp.MustCompile(`\.npz$`), inspectNPZ},
	{begins("PAR1"), regexp.MustCompile(`\.parquet$`), inspectParquet},
	{begins("\x89PNG\r\n"), regexp.MustCompile(`\.png$`), inspectPNG},
	{begins("dploda ledger events "), regexp.MustCompile(`^ledger\.export$`), inspectLedger},
	{begins("dploda image tags "), regexp.MustCompile(`\.(tags(\.pending)?|withdrawn)$`), note("image-tags", "the keyed tags of one version of a data domain's images, or of a withdrawn person, private to the site")},
	{begins("dploda kept images "), regexp.MustCompile(`^[0-9a-f]{32}\.images$`), note("kept-images", "images of a data set as a run has decoded them, as private as their files; it may be deleted, which costs time")},
	{begins("dploda checkpoint bundle "), regexp.MustCompile(`\.bundle$`), inspectBundle},
	{begins("dploda sections "), regexp.MustCompile(`\.dploda$|^pretrain\.state$`), inspectSections},
	{looksLikeIdx, regexp.MustCompile(`idx\d-(ubyte|short)(\.gz)?$`), inspectIdx},
	{looksLikeSafetensors, regexp.MustCompile(`\.safetensors$`), inspectSafetensors},
	{begins(`{"info":{"description":"synthetic images of dploda"`), regexp.MustCompile(`^coco\.json$`), note("coco", "the masks or boxes of the images beside it, as COCO has them")},
	{begins("# Ultralytics needs"), regexp.MustCompile(`^$`), note("yolo", "the categories in the labels beside it, for YOLO")}, // a config may have its name
	{begins("image,class,xmin,"), regexp.MustCompile(`^boxes\.csv$`), note("boxes", "a table with a row for each box")},
	{begins(`{"file_name":`), regexp.MustCompile(`^metadata\.jsonl$`), note("image-classes", "the class or the regions of each image beside it, for Hugging Face datasets")},
	{begins(`{"step":`), regexp.MustCompile(`\.jsonl$`), inspectMetrics},
	{looksLikeEvents, regexp.MustCompile(`tfevents`), inspectEvents},
	{begins("time=", `{"time":`), regexp.MustCompile(`\.log$`), inspectLog},
	{looksLikeJSON, regexp.MustCompile(`\.json$`), inspectJSON},
	{begins("<!DOCTYPE html>"), regexp.MustCompile(`\.html$`), inspectPage},
	{begins(statementTitle), regexp.MustCompile(`^PRIVACY\.md$`), inspectStatementText},
	{nil, regexp.MustCompile(`\.ya?ml$`), inspectConfig},
	{nil, regexp.MustCompile(`^table\.(md|tex)$`), note("comparison-table", "a comparison's table, for a paper; results.json beside it has its figures")},
	{nil, regexp.MustCompile(`^(pipeline|guide|mixture|labels|prototypes|monai_networks)\.py$`), note("pipeline-code", "code by which diffusers draws images from this folder")},
	{nil, regexp.MustCompile(`^README\.md$`), note("card", "a description of the folder that it is in, such as a data set card")},
	{nil, regexp.MustCompile(`^(metadata|origins)\.csv$`), note("image-table", "the labels or origins of the images beside it")},
	{nil, regexp.MustCompile(`^SHA256SUMS$`), note("file-list", "the hashes of all other files in this folder, which 'dploda ledger verify' checks")},
	{nil, regexp.MustCompile(`^\.gitattributes$`), note("git-attributes", "rules by which git leaves the files of this folder as they are")},
	{nil, regexp.MustCompile(`^LICENSE-BASE\.txt$`), note("licence", "the licence of the base model")},
	{nil, regexp.MustCompile(`^\.dploda\.sha256$`), note("record", "the hashes by which dploda tells its own files in this folder from yours")},
	{nil, regexp.MustCompile(`^lock$`), note("lock", "a lock, held by the process that works in this folder")},
	{nil, regexp.MustCompile(`^place$`), note("place", "where a state folder was last written to, by which a copy of it is known")},
	{nil, regexp.MustCompile(`^raft\.db$`), note("raft-log", "a site's ledger as its coordinator keeps it: inspect an export of it, private/ledger.export of a finished run")},
}

// noteFacts is a file of which no more is known than what it is for.
type noteFacts struct {
	header
	About string `json:"about"`
}

func (f *noteFacts) title() string { return f.About }

func note(kind, about string) func(string) (facts, error) {
	return func(path string) (facts, error) { return &noteFacts{header{kind, path}, about}, nil }
}

// keyName is the name of a run's secret in a state folder.
var keyName = regexp.MustCompile(`^([0-9a-f]{32})\.key$`)

func inspectFile(path string, size int64) (facts, error) {
	name := filepath.Base(path)
	// Before any look at its bytes: no word about a secret depends on them.
	if name == "site.key" {
		return note("site-key", "the key of a site's image tags; without it images that were charged are not known again")(path)
	}
	if m := keyName.FindStringSubmatch(name); m != nil {
		return &secretFacts{header{"run-secret", path}, m[1]}, nil
	}
	if isTextFile(path) {
		return inspectTextPart(path)
	}
	head, err := readHead(path)
	if err != nil {
		return nil, err
	}
	for _, f := range fileFormats {
		if f.content != nil && f.content(head) {
			return f.read(path)
		}
	}
	for _, f := range fileFormats {
		if f.name.MatchString(name) {
			return f.read(path)
		}
	}
	if size == 0 && filepath.Base(filepath.Dir(path)) == "stages" {
		return note("stage-mark", "the mark that stage "+name+" is done")(path)
	}
	if size == 0 {
		return nil, fmt.Errorf("%s is empty: %w", path, errUnknown)
	}
	return nil, fmt.Errorf("%s is in no known format: %w", path, errUnknown)
}

func readHead(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, err := io.ReadFull(f, head)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	return head[:n], nil
}

func begins(magics ...string) func([]byte) bool {
	return func(head []byte) bool {
		return slices.ContainsFunc(magics, func(m string) bool { return bytes.HasPrefix(head, []byte(m)) })
	}
}

func looksLikeJSON(head []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(head, " \t\r\n"), []byte("{"))
}

// inspectFolder knows a folder by the files in it, and leaves one without a kind of its own to otherwise.
func inspectFolder(path string, otherwise func(string, []fs.DirEntry) (facts, error)) (facts, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	found, err := inspectKnownFolder(path, entries)
	if found == nil && err == nil {
		return otherwise(path, entries)
	}
	return found, err
}

// inspectKnownFolder returns nil for a folder without a kind of its own.
func inspectKnownFolder(path string, entries []fs.DirEntry) (facts, error) {
	switch {
	case disk.Exists(path, "run.json"):
		return inspectRun(path)
	case isTextFolder(path):
		return inspectTextPart(path)
	case isAutoencoder(path):
		return inspectAutoencoder(path)
	case pretrained.IsFolder(path) && !disk.Exists(path, "report.json"): // a run's share/ holds more than a network
		return inspectBase(path)
	case disk.Exists(path, pretrainState):
		return inspectSections(filepath.Join(path, pretrainState))
	case disk.Exists(path, "ledger", "raft.db"):
		return inspectState(path)
	case disk.Exists(path, "..", results.SampledFile) && slices.Contains([]string{"png16", "dicom"}, filepath.Base(path)):
		return note("unrounded-images", "synthetic images of 16 bits, in a folder for each class")(path)
	case besidePairs(path) && filepath.Base(path) == images.MasksFolder:
		return note("masks", "a mask for each image beside it: PNG files whose palette's indices are 0 or a category")(path)
	case besidePairs(path) && filepath.Base(path) == images.YOLOFolder:
		return note("yolo-labels", "the regions of each image beside it, for YOLO")(path)
	}
	return inspectImageFolder(path, entries)
}

// besidePairs reports a folder of synthetic images that have regions, or one of their masks or labels.
func besidePairs(path string) bool { return disk.Exists(path, "..", images.PairsFile) }

// folderFacts are the parts of a folder without a kind of its own, such as
// share/.
type folderFacts struct {
	header
	Parts   []facts  `json:"parts"`
	Unknown []string `json:"unknown,omitempty"`
}

func (f *folderFacts) title() string {
	return fmt.Sprintf("a folder with %s", terminal.Count(len(f.Parts), "part"))
}

func (f *folderFacts) rows(t *terminal.Table) {
	for _, p := range f.Parts {
		t.Row(filepath.Base(p.path()), "%s", p.title())
	}
	for _, name := range f.Unknown {
		t.Row(name, "not known")
	}
}

// inspectParts looks at everything in a folder, one level deep.
func inspectParts(path string, entries []fs.DirEntry) (facts, error) {
	found := &folderFacts{header: header{Kind: "folder", Path: path}}
	for _, e := range entries {
		part, err := inspectPart(filepath.Join(path, e.Name()), e)
		switch {
		case errors.Is(err, errUnknown):
			found.Unknown = append(found.Unknown, e.Name())
		case err != nil:
			return nil, err
		default:
			found.Parts = append(found.Parts, part)
		}
	}
	if len(found.Parts) == 0 {
		return nil, fmt.Errorf("%s holds nothing that is known: %w; for images to train on there is 'dploda inspect data'", path, errUnknown)
	}
	return found, nil
}

func inspectPart(path string, e fs.DirEntry) (facts, error) {
	if !e.IsDir() {
		return inspect(path)
	}
	return inspectFolder(path, func(string, []fs.DirEntry) (facts, error) { return nil, errUnknown })
}
