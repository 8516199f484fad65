package layout

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/plaintext"
	"github.com/dploda/dploda/internal/system/disk"
)

// Entry is a line of a manifest: all that decides how one file is read.
type Entry struct {
	File    string // its exact path within the data folder
	Class   string
	Unit    string // "" unless a table gives it
	Part    Part
	Problem string   // why it cannot be used
	Line    int      // in the file that it was read from
	Values  []string // of its attributes; "" is unknown
}

// Equal ignores Line.
func (e Entry) Equal(o Entry) bool {
	return e.File == o.File && e.Class == o.Class && e.Unit == o.Unit && e.Part == o.Part && e.Problem == o.Problem && slices.Equal(e.Values, o.Values)
}

// RenewManifest is the remedy for a manifest that is damaged or out of date.
const RenewManifest = "'dploda init CONFIG.yaml' writes the manifest again, and leaves the config as it is"

var (
	manifestColumns = []string{"file", "class", "unit", "split", "problem"}
	partNames       = map[Part]string{Train: "train", Test: "test"}
)

// Entries are the listing's files in its order, without units.
func (l *Listing) Entries(part Part, schema attributes.Schema) []Entry {
	all := make([]Entry, len(l.Images))
	for i, f := range l.Images {
		if all[i] = (Entry{File: path.Join(l.Root, f.Path), Part: part, Problem: f.Unusable, Values: valuesOf(schema, f.Attributes)}); f.Unusable == "" {
			all[i].Class = l.Classes[f.Class]
		}
	}
	return all
}

// SortEntries orders the entries of one part by their paths.
func SortEntries(all []Entry) {
	slices.SortFunc(all, func(a, b Entry) int { return strings.Compare(a.File, b.File) })
}

// EncodeManifest writes CSV. A cell that a spreadsheet would take for a formula gets an apostrophe.
func EncodeManifest(all []Entry, schema attributes.Schema) []byte {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	write := func(cells []string) {
		for i, cell := range cells {
			if strings.IndexAny(cell, "=+-@\t\r'") == 0 {
				cells[i] = "'" + cell
			}
		}
		_ = w.Write(cells) // to memory
	}
	header := slices.Clone(manifestColumns)
	for _, a := range schema {
		header = append(header, a.Name)
	}
	write(header)
	for _, e := range all {
		write(append([]string{e.File, e.Class, e.Unit, partNames[e.Part], e.Problem}, e.Values...))
	}
	w.Flush()
	return b.Bytes()
}

// ReadManifest returns the sorted entries of a part. Its errors hold no text of the file.
func ReadManifest(file string, part Part) ([]Entry, error) {
	content, err := disk.ReadRegular(file, table.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("the manifest cannot be read: %w; %s", err, RenewManifest)
	}
	all, err := parseManifest(content, part)
	if err != nil {
		return nil, fmt.Errorf("the manifest %s is damaged: %w; %s", file, err, RenewManifest)
	}
	return all, nil
}

// parseManifest is strict: nothing about the format is inferred from the rows.
func parseManifest(content []byte, part Part) (all []Entry, _ error) {
	text, _ := plaintext.Decode(content) // the names of files may be any bytes
	r := csv.NewReader(bytes.NewReader(text))
	if header, err := r.Read(); err != nil || !slices.Equal(header[:min(len(header), len(manifestColumns))], manifestColumns) {
		return nil, fmt.Errorf("its first line is not %s", strings.Join(manifestColumns, ","))
	}
	seen := map[string]bool{}
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			SortEntries(all)
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		for i, cell := range cells {
			cells[i] = strings.TrimPrefix(cell, "'")
		}
		e := Entry{File: cells[0], Class: cells[1], Unit: cells[2], Part: cells[3] == partNames[Test], Problem: cells[4], Values: cells[5:]}
		switch e.Line, _ = r.FieldPos(0); {
		case cells[3] != partNames[e.Part]:
			return nil, fmt.Errorf("the split on line %d is neither train nor test", e.Line)
		case !filepath.IsLocal(e.File) || path.Clean(e.File) != e.File:
			return nil, fmt.Errorf("line %d has no path within the data folder", e.Line)
		case e.Part != part:
		case seen[e.File]:
			return nil, fmt.Errorf("line %d repeats a file", e.Line)
		default:
			seen[e.File], all = true, append(all, e)
		}
	}
}

// listManifest lists a part as a manifest says, without a look at the folder.
func listManifest(t datadir.Dir, y Layout, part Part, names []string) (*Listing, error) {
	all, err := ReadManifest(y.Manifest, part)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 && part == Test {
		return nil, noHeldOut(t.Where)
	}
	l, texts := &Listing{Dir: t, Images: make([]datadir.File, len(all))}, make([]string, len(all))
	schema := y.Attributes.Schema()
	for i, e := range all {
		row, ok := rowOf(schema, e.Values)
		if !ok {
			return nil, fmt.Errorf("the manifest %s has other labels than data.attributes declares: %s", y.Manifest, RenewManifest)
		}
		l.Images[i], texts[i] = datadir.File{Path: e.File, Attributes: row, Unusable: e.Problem}, e.Class
	}
	l.label(texts, names, "has a class in the manifest that data.class_names does not hold")
	return l, nil
}

// Outdated describes the first difference between a manifest's entries and the present ones, both
// sorted; "" if there is none.
func Outdated(then, now []Entry) string {
	for i := range max(len(then), len(now)) {
		switch {
		case i == len(then) || i < len(now) && now[i].File < then[i].File:
			return now[i].File + " is new"
		case i == len(now) || then[i].File != now[i].File:
			return then[i].File + " is gone"
		case then[i].Class != now[i].Class:
			return fmt.Sprintf("the class of %s was %q and is %q", now[i].File, cmp.Or(then[i].Class, "none"), cmp.Or(now[i].Class, "none"))
		case !slices.Equal(then[i].Values, now[i].Values):
			return now[i].File + " has other labels"
		case then[i].Unit != now[i].Unit:
			return now[i].File + " has another unit"
		}
	}
	return ""
}
