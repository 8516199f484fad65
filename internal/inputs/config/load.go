// Package config reads the YAML files that describe runs. It is the only place where defaults are filled in and values
// are checked.
//
// A key's value comes from a flag, else from the environment (privacy.epsilon is DPLODA_PRIVACY_EPSILON), else from the
// file, else from the default. The caller sets flags on the returned spec, and validates it again. A run's file may ask
// for tuned defaults, which the caller then supplies (see WithTuned).
package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/parser"

	"github.com/dploda/dploda/internal/system/disk"
)

// MaxFile bounds a config file, in bytes.
const MaxFile = 1 << 20

// Lookup finds an environment variable, as os.LookupEnv does.
type Lookup func(name string) (string, bool)

// LoadRun reads a run's file, with the process's environment.
func LoadRun(path string) (*RunSpec, error) {
	return load(path, ParseRun, func(r *RunSpec) *Data { return &r.Data })
}

// ParseRun is LoadRun for a file's content. name is the file's name in errors. env may be nil.
func ParseRun(name string, content []byte, env Lookup) (*RunSpec, error) {
	spec := defaultRun()
	return parse(name, content, env, &spec)
}

// LoadPretrain reads a pre-training's file, with the process's environment.
func LoadPretrain(path string) (*PretrainSpec, error) {
	return load(path, ParsePretrain, func(p *PretrainSpec) *Data { return &p.Data })
}

// load parses a config file, and records the file's folder in the spec's Data.
func load[S any](path string, parse func(string, []byte, Lookup) (*S, error), data func(*S) *Data) (*S, error) {
	content, err := read(path)
	if err != nil {
		return nil, err
	}
	spec, err := parse(path, content, os.LookupEnv)
	if err == nil {
		data(spec).PlaceBeside(filepath.Dir(path))
	}
	return spec, err
}

// PlaceBeside records the folder of the config file. If the manifest or the cohort's list lies there, its path is made
// absolute, so that workers and coordinators find it and no file in the working directory can shadow it.
func (d *Data) PlaceBeside(folder string) {
	d.Beside = folder
	for _, list := range []*string{&d.Manifest, &d.Cohort} {
		if *list == "" || filepath.IsAbs(*list) {
			continue
		}
		whole, err := filepath.Abs(filepath.Join(folder, *list))
		if _, missing := os.Stat(whole); err == nil && missing == nil {
			*list = whole
		}
	}
}

// RecoverLists takes a manifest or a cohort's list that is missing from a folder that has one of its name.
func (d *Data) RecoverLists(folder string) {
	for _, list := range []*string{&d.Manifest, &d.Cohort} {
		if *list == "" || disk.Exists(*list) {
			continue
		}
		if kept, err := disk.Abs(filepath.Join(folder, filepath.Base(*list))); err == nil && disk.Exists(kept) {
			*list = kept
		}
	}
}

// ReadRun reads a run's file and ignores the environment.
func ReadRun(path string) (*RunSpec, error) {
	content, err := read(path)
	if err != nil {
		return nil, err
	}
	return ParseRun(path, content, nil)
}

// ParsePretrain is to LoadPretrain what ParseRun is to LoadRun.
func ParsePretrain(name string, content []byte, env Lookup) (*PretrainSpec, error) {
	spec := defaultPretrain()
	return parse(name, content, env, &spec)
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no config file %s; examples/ has some to begin with", path)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, err
	}
	if len(content) > MaxFile {
		return nil, fmt.Errorf("%s is not a config file: it is larger than %d bytes", path, MaxFile)
	}
	return content, nil
}

// spec is a type that this package reads.
type spec[T any] interface {
	*T
	fill()
	Validate() error
}

// parse fills s, which holds the defaults, from the file and the environment. Each of set then changes further keys of s.
func parse[T any, S spec[T]](name string, content []byte, env Lookup, s S, set ...func() []Override) (S, error) {
	doc, err := parseDocument(name, content, reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	spec := reflect.ValueOf(s).Elem()
	for f := range fields(spec.Type()) {
		if f.Type.Kind() != reflect.Pointer || !doc.has(yamlName(f)) {
			continue
		}
		if defaults, listed := newSection(f.Type); listed {
			spec.FieldByIndex(f.Index).Set(defaults)
		}
	}
	if err := doc.decode(s); err != nil {
		return nil, err
	}
	overrides, err := applyEnvironment((*T)(s), env)
	if err != nil {
		return nil, err
	}
	for _, set := range set {
		overrides = append(overrides, set()...)
	}
	spec.FieldByName("Overrides").Set(reflect.ValueOf(overrides))
	s.fill()
	if run, ok := any(s).(interface{ keepFile(*document) }); ok {
		run.keepFile(doc)
	}
	if run, ok := any(s).(*RunSpec); ok {
		run.lowerFinalRate(doc)
	}
	if err := s.Validate(); err != nil {
		return nil, doc.locate(err, overrides)
	}
	return s, nil
}

// setValue sets a key's field to what text would mean as its value in a file. A string is taken literally unless it is
// quoted, so a # in a path begins no comment. Empty text clears a string, and leaves a field of any other type
// unchanged.
func setValue(key, text string, field reflect.Value) error {
	text = strings.TrimSpace(text)
	isText := field.Kind() == reflect.String
	switch {
	case isText && (text == "" || text == "null" || text == "~"):
		field.SetString("")
		return nil
	case text == "":
		return nil
	case isText && !strings.ContainsAny(text[:1], `"'`):
		field.SetString(text)
		return nil
	}
	impossible := fmt.Errorf("%s must be %s, not %q", key, describe(field.Type()), text)
	file, err := parser.ParseBytes([]byte(text), 0)
	if err != nil || len(file.Docs) != 1 || file.Docs[0].Body == nil {
		return impossible
	}
	d := &document{lines: strings.Split(text, "\n"), keys: map[string]place{}}
	node, err := d.value(key, file.Docs[0].Body, field.Type())
	if slip, ok := errors.AsType[*SyntaxError](err); ok {
		return errors.New(slip.Problem)
	}
	if err := yaml.NodeToValue(node, field.Addr().Interface()); err != nil {
		return impossible
	}
	return nil
}

// find is the field of a key that Keys lists. A section that is absent is added with its
// defaults.
func find(v reflect.Value, key string) (field reflect.Value, added bool) {
	name, rest, nested := strings.Cut(key, ".")
	for f := range fields(v.Type()) {
		if yamlName(f) != name {
			continue
		}
		if field = v.FieldByIndex(f.Index); !nested {
			return field, false
		}
		if added = field.Kind() == reflect.Pointer && field.IsNil(); added {
			defaults, _ := newSection(f.Type)
			field.Set(defaults)
		}
		field, below := find(reflect.Indirect(field), rest)
		return field, added || below
	}
	panic("config: no key " + key)
}
