package reference

import (
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/inputs/config"
)

var variableName = regexp.MustCompile(`^[A-Z][A-Z0-9_]+$`)

// Variables returns the names of the environment variables that the program at root reads, but for
// those of keys.
func Variables(root string) ([]string, error) {
	src, err := parseSource(root)
	return slices.Sorted(maps.Keys(src.variables())), err
}

// variables are the constants called …Variable, and the names that are read by a literal.
func (s *source) variables() map[string]string {
	meanings := map[string]string{}
	for _, name := range s.getenv {
		meanings[name] = ""
	}
	for _, c := range s.constants {
		if strings.HasSuffix(c.name, "Variable") && variableName.MatchString(c.value) {
			meanings[c.value] = predicate(c.name, c.comment)
		}
	}
	return meanings
}

func environmentPage(src *source, root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, `## Keys

Every [key of a config](config.md) can be set by a variable: %s, then the key in capitals with %s for its dots. It
overrides the file, and adds the key's section where that is absent. Each command prints what was overridden:

    $ %s=3 dploda plan run.yaml
    %s

## Variables

`, code("DPLODA_"), code("_"), config.Variable("privacy.epsilon"), config.Override{Key: "privacy.epsilon", Source: config.Variable("privacy.epsilon"), Value: "3", Was: "10"})
	b.WriteString(tableHead("variable", "meaning"))
	meanings := src.variables()
	for _, name := range slices.Sorted(maps.Keys(meanings)) {
		meaning := meanings[name]
		if flags := flagsOf(root, name); flags != nil {
			meaning = "gives the default of " + strings.Join(flags, " and ") + "."
		}
		if meaning == "" && !strings.HasPrefix(name, "DPLODA_") {
			meaning = "as for other programs"
		}
		b.WriteString(row(code(name), meaning))
	}
	b.WriteString("\n## Files\n\n" + describedFiles)
	return b.String()
}

// describedFiles says where the main files lie.
//
//go:embed files.md
var describedFiles string

// flagsOf returns the flags whose help names a variable.
func flagsOf(root *cobra.Command, variable string) (flags []string) {
	named := regexp.MustCompile(`\$` + variable + `\b`)
	for _, cmd := range Commands(root) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if name := code("--" + f.Name); named.MatchString(f.Usage) && !slices.Contains(flags, name) {
				flags = append(flags, name)
			}
		})
	}
	return flags
}
