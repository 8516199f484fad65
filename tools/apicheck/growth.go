package main

import (
	"fmt"
	"go/types"
	"os"
	"slices"
	"strings"
)

const listHead = `# The exported names that the newest release does not have. Each will be a promise: unexport it, or move it
# under internal/, if you can. Written by 'DPLODA_ACCEPT_API=1 .ci/run api'.
`

// unreviewed compares the names that were added since the file was written with a list of them.
func unreviewed(file, list string) (problems []string, err error) {
	added, err := additions(file)
	if err != nil {
		return nil, err
	}
	content, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	listed := strings.Fields(strings.TrimPrefix(string(content), listHead))
	for _, name := range added {
		if !slices.Contains(listed, name) {
			problems = append(problems, fmt.Sprintf("%s: added, and not in %s", name, list))
		}
	}
	for _, name := range listed {
		if !slices.Contains(added, name) {
			problems = append(problems, fmt.Sprintf("%s: in %s, and no addition", name, list))
		}
	}
	return problems, nil
}

// accept writes that list.
func accept(file, list string) error {
	added, err := additions(file)
	if err != nil {
		return err
	}
	return os.WriteFile(list, []byte(listHead+strings.Join(append(added, ""), "\n")), 0o644)
}

// additions are sorted. Developers' tools promise nothing.
func additions(file string) (added []string, err error) {
	then, now, err := versions(file)
	for path, pkg := range now {
		if internal(path) || pkg.Name() == "main" || strings.Contains(path, "/tools/") {
			continue
		}
		old := exported(then[path])
		for name := range exported(pkg) {
			if !old[name] {
				added = append(added, path+"."+name)
			}
		}
	}
	slices.Sort(added)
	return added, err
}

// exported are a package's names, and the fields and methods of its types as Type.Member.
func exported(pkg *types.Package) map[string]bool {
	names := map[string]bool{}
	if pkg == nil {
		return names
	}
	for _, name := range pkg.Scope().Names() {
		o := pkg.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		names[name] = true
		if _, ok := o.(*types.TypeName); ok {
			for _, member := range members(o.Type(), map[types.Type]bool{}) {
				if member.Exported() {
					names[name+"."+member.Name()] = true
				}
			}
		}
	}
	return names
}

// members are a type's methods and fields, promoted ones too.
func members(t types.Type, seen map[types.Type]bool) (found []types.Object) {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	if seen[t] {
		return nil
	}
	seen[t] = true
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		for m := range types.NewMethodSet(receiver).Methods() {
			found = append(found, m.Obj())
		}
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if found = append(found, f); f.Embedded() {
				found = append(found, members(f.Type(), seen)...)
			}
		}
	}
	return found
}
