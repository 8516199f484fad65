package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
)

// Sweep is a run's file with lists of values for some of its keys.
type Sweep struct {
	Keys   []string     // those with several values
	Points [][]Override // all combinations of the values; the last key changes fastest

	seeds   []uint64
	path    string
	content []byte
}

// sweepFlag is the Source of a swept value.
const sweepFlag = "--sweep"

// LoadSweep reads a run's file as a comparison. Each axis is KEY=VALUE,VALUE, with values in YAML. seedsText is the
// number of seeds, or their list.
func LoadSweep(path string, axes []string, seedsText string) (*CompareSpec, error) {
	var err error
	s := &Sweep{path: path, Points: [][]Override{nil}}
	if s.content, err = read(path); err != nil {
		return nil, err
	}
	r, err := s.Run(nil)
	if err != nil {
		return nil, err
	}
	if r.Sites != nil {
		return nil, fmt.Errorf("%s is a joint run, which cannot be swept: the sites agree on one config", path)
	}
	if s.seeds, err = parseSeeds(seedsText); err != nil {
		return nil, err
	}
	seeds := len(s.seeds)
	for _, axis := range axes {
		key, values, err := parseAxis(axis, r.Data.Public)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s %s: %w", sweepFlag, axis, err)
		case slices.ContainsFunc(s.Points[0], func(o Override) bool { return o.Key == key }):
			return nil, fmt.Errorf("%s names %s twice: list all its values in one", sweepFlag, key)
		case len(s.Points)*len(values)*seeds > mostCells:
			return nil, fmt.Errorf("the sweep has more than %d runs", mostCells)
		}
		var points [][]Override
		for _, p := range s.Points {
			for _, value := range values {
				points = append(points, append(slices.Clip(p), Override{Key: key, Source: sweepFlag, Value: value}))
			}
		}
		if s.Points = points; len(values) > 1 {
			s.Keys = append(s.Keys, key)
		}
	}
	privacy := ComparePrivacy{r.Privacy.Domain, r.Privacy.Delta, r.Privacy.Adjacency}
	return &CompareSpec{Name: r.Name, Data: r.Data, Privacy: privacy, Seeds: seeds, Overrides: r.Overrides, Sweep: s}, nil
}

// parseAxis returns the values as Key.Text writes them. Those of a section are null and {}.
func parseAxis(axis string, public bool) (key string, values []string, _ error) {
	key, text, _ := strings.Cut(axis, "=")
	all := withSections(defaultRun())
	keys, names := map[string]Key{}, []string{}
	for _, k := range Keys(&all) {
		keys[k.Path], names = k, append(names, k.Path)
	}
	k, known := keys[key]
	switch section, _, _ := strings.Cut(key, "."); {
	case !known && nearest(key, names) != "":
		return "", nil, fmt.Errorf("a run has no such key; did you mean %q?", nearest(key, names))
	case !known:
		return "", nil, fmt.Errorf("a run has no key %q: write it with its section, as in adapter.rank=2,4", key)
	case key == "seed":
		return "", nil, fmt.Errorf("give their number or their list with --seeds")
	case key == "name", key == "privacy.domain", key == "privacy.adjacency" && !public, section == "sites",
		section == "data" && !strings.HasPrefix(key, "data.transform."):
		return "", nil, fmt.Errorf("the runs of a sweep share their name, their images and their data domain")
	}
	var list *ast.SequenceNode
	if file, err := parser.ParseBytes([]byte("["+text+"]"), 0); err == nil && len(file.Docs) == 1 {
		list, _ = file.Docs[0].Body.(*ast.SequenceNode)
	}
	if list == nil || len(list.Values) == 0 {
		return "", nil, fmt.Errorf("write the values with commas between them, as in adapter.rank=2,4")
	}
	if inner, ok := list.Values[0].(*ast.SequenceNode); ok && len(list.Values) == 1 && len(inner.Values) > 0 && k.Field.Type.Kind() != reflect.Slice {
		list = inner // the list has its own brackets
	}
	for _, node := range list.Values {
		value := node.String()
		if k.Section() == nil {
			k.Value.SetZero()
			if err := setValue(key, value, k.Value); err != nil {
				return "", nil, err
			}
			value = k.Text()
		} else if k.Value.Kind() != reflect.Pointer || value != "null" && value != "{}" {
			return "", nil, fmt.Errorf("it is a section: sweep its keys or, if a run can do without it, null and {}")
		}
		if slices.Contains(values, value) {
			return "", nil, fmt.Errorf("it holds %s twice", value)
		}
		values = append(values, value)
	}
	return key, values, nil
}

// Run is LoadRun with some keys set to other values. The images' transform follows a new shape, unless it is set too.
func (s *Sweep) Run(values []Override) (*RunSpec, error) {
	r := defaultRun()
	_, err := parse(s.path, s.content, os.LookupEnv, &r, func() []Override {
		shape := slices.Clone(r.shape())
		for _, o := range values {
			field, _ := find(reflect.ValueOf(&r).Elem(), o.Key)
			if section(field.Type()) == nil {
				field.SetZero()
				_ = setValue(o.Key, o.Value, field) // parseAxis has tried it
			} else if o.Value == "{}" && field.IsNil() {
				defaults, _ := newSection(field.Type())
				field.Set(defaults)
			}
		}
		for _, o := range values { // after the keys, which would bring their section back
			if field, _ := find(reflect.ValueOf(&r).Elem(), o.Key); section(field.Type()) != nil && o.Value == "null" {
				field.SetZero()
			}
		}
		if !slices.Equal(shape, r.shape()) && !slices.ContainsFunc(values, func(o Override) bool { return slices.Contains(shapeKeys, o.Key) }) {
			r.followShape()
		}
		return values
	})
	r.Data.PlaceBeside(filepath.Dir(s.path))
	return &r, err
}

var shapeKeys = []string{"data.transform.channels", "data.transform.resize", "data.transform.crop", "data.transform.pad"}

func (r *RunSpec) shape() []int {
	if r.Direct != nil {
		return r.Direct.Image
	}
	return r.Image
}

// followShape makes the transform and the thumbnail fit the shape of the run's images.
func (r *RunSpec) followShape() {
	shape, t := r.shape(), &r.Data.Transform
	if len(shape) != 3 {
		return // Validate refuses it
	}
	t.Channels = map[int]string{1: "grey", 3: "rgb"}[shape[0]]
	if !slices.Equal(t.Size(), shape[1:]) {
		t.KeepProportions = t.KeepProportions || t.Pad != nil && !t.Fill
		t.Resize, t.Crop, t.Pad = shape[1:], nil, nil
	}
	if s := r.Thumbnail; len(s) == 2 && (s[0] >= shape[1] || s[1] >= shape[2]) {
		r.Thumbnail = nil
	}
}

// Decided lists the keys of a run with tuned defaults that are not to be tuned.
func (r *RunSpec) Decided() (keys []string) {
	for _, k := range r.TunedKeys() {
		if r.file.decides(k.Path, r.Overrides) {
			keys = append(keys, k.Path)
		}
	}
	return keys
}

func (d *document) decides(key string, overrides []Override) bool {
	return d.has(key) || slices.ContainsFunc(overrides, func(o Override) bool { return o.Key == key })
}
