package main

import (
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// usualFlags are all that --help shows of a command with many flags.
var usualFlags = map[string]string{
	"dploda demo":          "out workers dry-run",
	"dploda init":          "nominal-size protect epsilon size hours out unit-folder table",
	"dploda run":           "data out workers dry-run",
	"dploda sample":        "run out n classes seed format",
	"dploda classify":      "run adapt save test answer-for window leave-out json",
	"dploda retrain":       "run out n epochs",
	"dploda compare":       "sweep seeds data out dry-run",
	"dploda steer":         "run data out images",
	"dploda inspect data":  "list unit-folder table",
	"dploda sites host":    "site sites relay nominal-size epsilon size hours out unit-folder table",
	"dploda sites join":    "site invitation nominal-size map out unit-folder table",
	"dploda submit":        "cluster identity data wait out",
	"dploda cluster start": "data dir no-worker from-site new-ledger",
	"dploda cluster join":  "data dir address no-worker",
	"dploda coordinator":   "identity state listen init join data",
	"dploda worker":        "identity join token data threads",
}

// A flagGroup is a section of a command's help. It lists the flags that match its patterns, in their order.
type flagGroup struct{ title, patterns string }

// folderFlags divide the other flags of the commands that read a folder as init does. A flag stands in the first group that it matches.
var folderFlags = []flagGroup{
	{"The unit of privacy, if a person or object has several images", "protect unit*"},
	{"Classes and labels", "image label* skip-label bins values separator empty uncertain other missing decimal sheet paths class*"},
	{"Masks and boxes", "annotations kind box* unannotated unturned"},
	{"Files to read", "train test test-table ignore skip-dicom series archives follow-links slices slice-* sequences answer-for"},
	{"Pixels", "channels window photometric background resize fill crop-margins"},
	{"Models", "encoder base gradients method"},
}

// flagSections is the help of a command's own flags.
func flagSections(cmd *cobra.Command) string {
	groups := []flagGroup{{"Flags", "*"}}
	usual := usualFlags[cmd.CommandPath()]
	if usual != "" {
		groups = []flagGroup{{"Usual flags", usual}}
		if cmd.Flags().Lookup("table") != nil {
			groups = append(groups, folderFlags...)
		}
		groups = append(groups, flagGroup{"Other flags", "*"})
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
		if section.HasAvailableFlags() {
			sections = append(sections, g.title+":\n"+section.FlagUsagesWrapped(helpWidth))
		}
	}
	if usual != "" && !wholeHelp(cmd) {
		return fmt.Sprintf("%s\nAll flags: dploda help%s", sections[0], strings.TrimPrefix(cmd.CommandPath(), "dploda"))
	}
	return strings.Join(sections, "\n")
}
