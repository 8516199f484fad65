package main

import (
	"path"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A flagGroup is a section of a command's help. It lists the flags that match its patterns, in their order.
type flagGroup struct{ title, patterns string }

// flagGroups are those of the commands with many flags. A flag stands in the first group that it matches.
var flagGroups = map[string][]flagGroup{
	"dploda init": {
		{"Usual flags", "nominal-size epsilon size hours out"},
		{"The unit of privacy, if a person or object has several images", "unit*"},
		{"Labels", "table image label* skip-label bins values separator empty uncertain other missing decimal sheet paths class*"},
		{"Files to read", "train test test-table ignore skip-dicom archives follow-links slices slice-*"},
		{"Pixels", "channels window background resize fill crop-margins"},
		{"Models", "encoder base gradients method"},
		{"Other flags", "*"},
	},
}

// flagSections is the help of a command's own flags.
func flagSections(cmd *cobra.Command) string {
	groups := flagGroups[cmd.CommandPath()]
	if groups == nil {
		groups = []flagGroup{{"Flags", "*"}}
	}
	var sections []string
	listed := map[string]bool{}
	for _, g := range groups {
		section := new(pflag.FlagSet)
		for pattern := range strings.FieldsSeq(g.patterns) {
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				if matches, _ := path.Match(pattern, f.Name); matches && !listed[f.Name] {
					listed[f.Name] = true
					section.AddFlag(f)
				}
			})
		}
		sections = append(sections, g.title+":\n"+section.FlagUsagesWrapped(helpWidth))
	}
	return strings.Join(sections, "\n")
}
