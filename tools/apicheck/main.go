// Command apicheck holds the exported API of the module in the working folder against that of
// an earlier version, which -w wrote:
//
//	apicheck -w FILE            records the API
//	apicheck FILE               prints what a program written against that version could stumble over
//	apicheck -grown LIST FILE   prints the names that were added since, unless LIST has them
//	apicheck -accept LIST FILE  writes LIST
//
// It ends with 1 if it prints anything. A name whose signature needs a type of an internal package may
// change: no program outside the module can use it.
package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"io"
	"os"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

func main() {
	var broken []string
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 1:
		broken, err = check(args[0])
	case len(args) == 2 && args[0] == "-w":
		err = record(args[1])
	case len(args) == 3 && args[0] == "-grown":
		broken, err = unreviewed(args[2], args[1])
	case len(args) == 3 && args[0] == "-accept":
		err = accept(args[2], args[1])
	default:
		err = errors.New("usage: apicheck [-w | -grown LIST | -accept LIST] FILE")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(2)
	}
	for _, b := range broken {
		fmt.Println(b)
	}
	if len(broken) > 0 {
		os.Exit(1)
	}
}

// check returns the incompatible changes of all packages since the file was written.
func check(file string) (broken []string, err error) {
	then, now, err := versions(file)
	if err != nil {
		return nil, err
	}
	for path, old := range then {
		if internal(path) || old.Name() == "main" {
			continue
		}
		pkg, ok := now[path]
		if !ok {
			broken = append(broken, path+": removed")
			continue
		}
		for _, c := range apidiff.Changes(old, pkg).Changes {
			name, _, _ := strings.Cut(c.Message, ": ")
			if !c.Compatible && usable(old, name) {
				broken = append(broken, path+"."+c.Message)
			}
		}
	}
	return broken, nil
}

// versions are the packages of the file and of the working folder, by their paths.
func versions(file string) (then, now map[string]*types.Package, err error) {
	if then, err = read(file); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	now, err = load()
	return then, now, err
}

// usable says whether a program outside the module could use a name of the package, written
// as apidiff writes it: Name, Type.Member or (*Type[T]).Member.
func usable(pkg *types.Package, name string) bool {
	typ, member, _ := strings.Cut(strings.Trim(name, "(*"), ".")
	typ, _, _ = strings.Cut(strings.TrimSuffix(typ, ")"), "[")
	o := pkg.Scope().Lookup(typ)
	if o != nil && member != "" {
		o, _, _ = types.LookupFieldOrMethod(o.Type(), true, pkg, member)
	}
	return o == nil || !internal(types.TypeString(o.Type(), nil))
}

func internal(text string) bool { return strings.Contains(text+"/", "/internal/") }

// record writes the API of the working folder's module.
func record(file string) error {
	pkgs, err := load()
	if err != nil {
		return err
	}
	var content bytes.Buffer
	z := zip.NewWriter(&content)
	for path, pkg := range pkgs {
		w, err := z.Create(path + ".x")
		if err != nil {
			return err
		}
		if err := gcexportdata.Write(w, token.NewFileSet(), pkg); err != nil {
			return fmt.Errorf("package %s: %w", path, err)
		}
	}
	if err := z.Close(); err != nil {
		return err
	}
	return os.WriteFile(file, content.Bytes(), 0o644)
}

// read takes what record or `apidiff -m -w` wrote: a zip archive with export data of each package.
func read(file string) (map[string]*types.Package, error) {
	z, err := zip.OpenReader(file)
	if err != nil {
		return nil, err
	}
	defer z.Close()
	found := map[string]*types.Package{}
	for _, entry := range z.File {
		path, ok := strings.CutSuffix(entry.Name, ".x")
		if !ok {
			continue // the module's own path
		}
		r, err := entry.Open()
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(r)
		if err := errors.Join(err, r.Close()); err != nil {
			return nil, err
		}
		if found[path], err = gcexportdata.Read(bytes.NewReader(content), token.NewFileSet(), map[string]*types.Package{}, path); err != nil {
			return nil, fmt.Errorf("package %s: %w", path, err)
		}
	}
	if len(found) == 0 {
		return nil, errors.New("it holds no packages")
	}
	return found, nil
}

// load compiles the working folder's module.
func load() (map[string]*types.Package, error) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes}, "./...")
	if err != nil {
		return nil, err
	}
	found := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, p.Errors[0]
		}
		found[p.PkgPath] = p.Types
	}
	return found, nil
}
