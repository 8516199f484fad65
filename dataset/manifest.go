package dataset

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// NeedsManifest reports whether reading a folder takes more than exact paths: rows that MatchExact
// would not match, joined tables, a unit file of its own, or archives whose paths depend on what lies beside them.
func (s Source) NeedsManifest(g Grouping) bool {
	if s.Kind != KindFolder {
		return false
	}
	if s.Layout.Table.NamesGroups() || len(s.Layout.Join) > 0 || g.File != "" && g.spec(roster{source: &s}).File == "" {
		return true
	}
	t, err := layout.Open(s.Layout, s.Folder)
	if err != nil {
		return true // Manifest says why
	}
	_, packed := t.FS.(archive.FS)
	t.Close()
	if packed && s.Layout.Archives != archive.Folders {
		return true
	}
	exact := s
	exact.Layout.Table.Match = layout.Exact
	return s.Layout.Table.File != "" && slices.ContainsFunc([]Split{Train, Test}, func(split Split) bool {
		want, err1 := s.resolve(g, split)
		got, err2 := exact.resolve(g, split)
		return (err1 == nil) != (err2 == nil) || !slices.EqualFunc(got, want, layout.Entry.Equal)
	})
}

// Manifest is the content for the file Layout.Manifest: each image's exact path, class, unit and
// split, as the rest of the layout and g give them. It decodes no image. Its errors name files.
func (s Source) Manifest(g Grouping) ([]byte, error) {
	s.Layout.Manifest = ""
	if err := layout.Check(s.Layout, s.Folder, layout.Train, s.Classes, layout.Checks{LeaveOut: true, Resolving: true}); err != nil {
		return nil, err
	}
	train, err := s.resolve(g, Train)
	if err != nil {
		return nil, err
	}
	test, _ := s.resolve(g, Test) // a run that needs them is told what is wrong
	return layout.EncodeManifest(append(train, test...), s.Layout.Attributes.Schema()), nil
}

// resolve gives the sorted entries of a split without the manifest. If only their units cannot be
// found, it returns them beside the error.
func (s Source) resolve(g Grouping, split Split) ([]layout.Entry, error) {
	s.Layout.Manifest = ""
	l, err := s.list(split)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	entries := l.Entries(layout.Part(split == Test), s.Layout.Attributes.Schema())
	defer layout.SortEntries(entries)
	if g.File == "" {
		return entries, nil
	}
	r := roster{names: []string{}, unsure: true, source: &s, split: split, root: l.Root}
	var places []int
	for i, f := range l.Images {
		if f.Unusable != "" || !datadir.MayBeImage(f.Path) {
			r.leftOut = append(r.leftOut, f.Path)
		} else {
			r.names, places = append(r.names, f.Path), append(places, i)
		}
	}
	r.n = len(r.names)
	units, err := g.named(r)
	if err != nil {
		return entries, err
	}
	for file, i := range places {
		entries[i].Unit = units.nameOf(file)
	}
	return entries, units.conflict
}

// checkManifest refuses a manifest that the folder, its tables or the config have left behind, so
// that no correction is lost on a run. With a nil g it does not compare the units.
func (s Source) checkManifest(g *Grouping, split Split) error {
	then, err := layout.ReadManifest(s.Layout.Manifest, layout.Part(split == Test))
	if err != nil {
		return err
	}
	if g == nil {
		g = new(Grouping)
		for i := range then {
			then[i].Unit = ""
		}
	}
	now, err := s.resolve(*g, split)
	if err != nil && !errors.Is(err, ErrNoHeldOut) {
		return err
	}
	if change := layout.Outdated(then, now); change != "" {
		return fmt.Errorf("the manifest %s is out of date, since %s: %s", s.Layout.Manifest, change, layout.RenewManifest)
	}
	return nil
}

// byManifest gives each file the unit of its line.
func byManifest(r roster) (*Units, error) {
	entries, err := layout.ReadManifest(r.source.Layout.Manifest, layout.Part(r.split == Test))
	if err != nil {
		return nil, err
	}
	byFile := make(map[string]layout.Entry, len(entries))
	for _, e := range entries {
		byFile[e.File] = e
	}
	c := newCollector(r.n)
	for i, name := range r.names {
		switch e := byFile[name]; {
		case badUnitName(e.Unit) == "":
			c.add(i, e.Line, e.Unit)
		case !r.unsure:
			return nil, fmt.Errorf("the manifest %s has images without a unit: give every image one in the table of units; then %s", r.source.Layout.Manifest, layout.RenewManifest)
		}
	}
	u := c.units()
	c.checkLines(u, "the manifest")
	return u, nil
}

// unitInPath is the name that a folder or a pattern gives a file's unit; nil for other groupings.
func (g Grouping) unitInPath() func(file string) string {
	if p, err := layout.ParseUnitPattern(g.Pattern); err == nil {
		return p.Match
	}
	if g.Folder == 0 {
		return nil
	}
	return func(file string) string { return path.Base(layout.Above(file, g.Folder)) }
}
