// Licenses writes the licences and notices of all code that dploda's programs contain, on any
// platform. It fails if a module has none. Run it in the root of the repository:
//
//	go run -C tools ./licenses ../THIRD_PARTY_LICENSES.txt
package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const preface = `dploda contains Go's standard library and the modules below, unmodified. The source of a module
is available at the address that is its name, and with 'go mod download NAME@VERSION'.
Portions of this software are copyright The FreeType Project (www.freetype.org), under the FreeType License.
`

var (
	platforms   = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64"}
	licenseFile = regexp.MustCompile(`(?i)^(un)?licen[cs]e|^(copying|copyright|notice|patents)`)
	// elsewhere are the licences of code that gonum has ported, of the fonts in x/image, and the one of FreeType's two that is taken.
	elsewhere = []string{"THIRD_PARTY_LICENSES/*", "font/gofont/ttfs/README", "licenses/ftl.txt"}
)

// module is a dependency, with the folders of its linked packages and those above them.
type module struct {
	root    string
	folders map[string]bool
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: licenses FILE")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

func write(path string) error {
	modules, err := linkedModules()
	if err != nil {
		return err
	}
	text := []byte(preface)
	for _, name := range slices.Sorted(maps.Keys(modules)) {
		m := modules[name]
		files := m.licenses()
		if len(files) == 0 {
			return fmt.Errorf("%s has no licence file in %s", name, m.root)
		}
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			text = fmt.Appendf(text, "\n==== %s%s\n\n%s", name, filepath.ToSlash(strings.TrimPrefix(file, m.root)), content)
		}
	}
	return os.WriteFile(path, text, 0o644)
}

// linkedModules returns the dependencies by NAME@VERSION.
func linkedModules() (map[string]module, error) {
	const format = `{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}`
	modules := map[string]module{}
	for _, platform := range platforms {
		system, architecture, _ := strings.Cut(platform, "/")
		list := exec.Command("go", "list", "-deps", "-buildvcs=false", "-tags=cuda", "-f", format, "./cmd/dploda", "./cmd/gpucheck")
		list.Dir = ".."
		list.Env, list.Stderr = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+architecture), os.Stderr
		out, err := list.Output()
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(out)) {
			fields := strings.Split(strings.TrimSpace(line), "|")
			name, root := fields[0], fields[1]
			if _, known := modules[name]; !known {
				modules[name] = module{root, map[string]bool{}}
			}
			for folder := fields[2]; len(folder) >= len(root); folder = filepath.Dir(folder) {
				modules[name].folders[folder] = true
			}
		}
	}
	// Go's licence is that of x/sys. Debian and Homebrew remove the file from GOROOT.
	for name, m := range modules {
		if strings.HasPrefix(name, "golang.org/x/sys@") {
			modules["Go"] = m
		}
	}
	return modules, nil
}

func (m module) licenses() (files []string) {
	for _, folder := range slices.Sorted(maps.Keys(m.folders)) {
		entries, _ := os.ReadDir(folder) // go list has just read it
		for _, e := range entries {
			if !e.IsDir() && licenseFile.MatchString(e.Name()) && filepath.Ext(e.Name()) != ".go" {
				files = append(files, filepath.Join(folder, e.Name()))
			}
		}
	}
	for _, pattern := range elsewhere {
		found, _ := filepath.Glob(filepath.Join(m.root, pattern))
		files = append(files, found...)
	}
	return files
}
