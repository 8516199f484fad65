package config

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestStoredConfigsMeanWhatTheyMeant: testdata/released holds configs, and the hash, the text
// and the shareable part that the first release made of each. Two name hardly a key: they hold
// the defaults.
func TestStoredConfigsMeanWhatTheyMeant(t *testing.T) {
	files, err := filepath.Glob("testdata/released/*.yaml")
	if err != nil || len(files) < 4 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, path := range files {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(strings.TrimSuffix(path, ".yaml") + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		var got string
		if strings.HasPrefix(filepath.Base(path), "pretrain-") {
			p, err := ParsePretrain(path, content, nil)
			if err != nil {
				t.Fatal(err)
			}
			got = "# sha256 " + p.Hash() + "\n" + string(p.Resolved())
		} else {
			r, err := ParseRun(path, content, nil)
			if err != nil {
				t.Fatal(err)
			}
			got = "# sha256 " + r.Hash() + "\n" + string(r.Resolved()) + "---\n" + string(r.Shareable())
		}
		if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s: %s", path, diff)
		}
	}
}

// TestLaterKeysLeaveStoredConfigsAlone adds a key to every section, before all others: at its
// default it changes no text, and so no hash; elsewhere the text has it.
func TestLaterKeysLeaveStoredConfigsAlone(t *testing.T) {
	run, err := LoadRun("testdata/released/run-private.yaml")
	if err != nil {
		t.Fatal(err)
	}
	usual := defaultRun()
	usual.Superseded = withSections(Superseded{})
	run.Teacher, run.Distill = new(*usual.Teacher), new(*usual.Distill)
	usual.Direct, usual.Score, run.Direct, run.Score = DefaultDirect(), DefaultScore(), DefaultDirect(), DefaultScore()
	usual.Mixture, run.Mixture = DefaultMixture(), DefaultMixture()
	usual.Guide, run.Guide, usual.Labels, run.Labels = DefaultGuide(), DefaultGuide(), DefaultLabelStatistics(), DefaultLabelStatistics()
	usual.Regions, run.Regions, usual.Data.Annotations, run.Data.Annotations = DefaultRegions(), DefaultRegions(), &Annotations{}, &Annotations{}
	usual.Sites, run.Sites = &Sites{}, &Sites{}
	everySection(t, *run, usual, FrozenRunKeys)

	base, err := LoadPretrain("testdata/released/pretrain-broad.yaml")
	if err != nil {
		t.Fatal(err)
	}
	first := defaultPretrain()
	base.Knowledge, base.Autoencoder = &Knowledge{}, DefaultAutoencoder()
	first.Train.Handwriting, first.Knowledge, first.Autoencoder = &Handwriting{}, &Knowledge{}, DefaultAutoencoder()
	first.Data.Annotations, base.Data.Annotations = &Annotations{}, &Annotations{}
	everySection(t, *base, first, FrozenPretrainKeys)
}

func everySection(t *testing.T, spec, defaults any, first map[string]string) {
	t.Helper()
	want := string(marshal(textOf(spec, defaults, first)))
	later, usual := withLaterKeys(reflect.ValueOf(spec)), withLaterKeys(reflect.ValueOf(defaults))
	if got := string(marshal(textOf(later.Interface(), usual.Interface(), first))); got != want {
		t.Errorf("later keys at their defaults change the text: %s", cmp.Diff(want, got))
	}
	var sections []string
	for _, k := range keysOf("", later) {
		if strings.HasSuffix(k.Path, laterKey) {
			sections = append(sections, k.Path)
		}
	}
	if len(sections) < len(first) { // a later version has more
		t.Errorf("%d sections have a later key, and the first release had %d: %q", len(sections), len(first), sections)
	}
	for _, key := range sections {
		value, _ := find(later, key)
		value.SetInt(laterDefault + 1)
		if got := string(marshal(textOf(later.Interface(), usual.Interface(), first))); strings.Count(got, laterKey+": 8\n") != 1 {
			t.Errorf("%s is not at its default, and the text says\n%s", key, got)
		}
		value.SetInt(laterDefault)
	}
}

const (
	laterKey     = "added_later"
	laterDefault = 7
)

// withLaterKeys is a copy of a section as a version would have it that knows one more key in
// it and in each within it.
func withLaterKeys(old reflect.Value) reflect.Value {
	kept := slices.Collect(fields(old.Type()))
	values := make([]reflect.Value, len(kept))
	types := []reflect.StructField{{Name: "AddedLater", Type: reflect.TypeFor[int](), Tag: `yaml:"` + laterKey + `"`}}
	for i, f := range kept {
		values[i] = old.FieldByIndex(f.Index)
		if section(f.Type) != nil {
			inner := withLaterKeys(reflect.Indirect(values[i]))
			if values[i] = inner; f.Type.Kind() == reflect.Pointer {
				values[i] = inner.Addr()
			}
		}
		types = append(types, reflect.StructField{Name: f.Name, Type: values[i].Type(), Tag: f.Tag})
	}
	grown := reflect.New(reflect.StructOf(types)).Elem()
	grown.Field(0).SetInt(laterDefault)
	for i, v := range values {
		grown.Field(i + 1).Set(v)
	}
	return grown
}
