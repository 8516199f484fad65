package reference

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands returns cmd and all commands below it that help lists.
func Commands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, Commands(sub)...)
		}
	}
	return all
}

// developers is the group of commands that get one line each.
const developers = "Tools for developers"

func commandPage(root *cobra.Command) string {
	var body strings.Builder
	group, first := "", map[string]string{}
	for _, cmd := range Commands(root)[1:] {
		level := "####"
		if cmd.Parent() == root {
			if level = "###"; cmd.GroupID != group {
				group = cmd.GroupID
				fmt.Fprintf(&body, "\n## %s\n", group)
			}
		}
		usage := strings.TrimSuffix(cmd.UseLine(), " [flags]")
		if group == developers {
			fmt.Fprintf(&body, "\n- %s: %s.\n", code(usage), cmd.Short)
			continue
		}
		fmt.Fprintf(&body, "\n%s %s\n\n", level, cmd.CommandPath())
		if usage != cmd.CommandPath() {
			fmt.Fprintf(&body, "    %s\n\n", usage)
		}
		about := cmd.Short + "."
		if cmd.Parent() == root && cmd.Long != "" { // the guides go through the subcommands
			about = opening(cmd.Long)
		}
		body.WriteString(about + "\n" + flagSection(cmd, first))
	}
	return "This page says what each command does, and lists its flags. A flag that several commands have alike is described once, and the others link to it.\n" +
		"`dploda help COMMAND` adds details and examples, and [the guides](../README.md) show the commands in use.\n\n" +
		"The exit code is 0 for success, 1 for a failure, 2 for a mistake in the command line or the config, and 3 if a signal has stopped the work.\n" +
		body.String()
}

var indented = regexp.MustCompile(`(?m)^ `)

// opening is the first paragraph of a help text, with the indented one that it may introduce.
func opening(help string) string {
	paragraphs := strings.Split(help, "\n\n")
	text := cellEscapes.Replace(paragraphs[0])
	if len(paragraphs) > 1 && indented.MatchString(paragraphs[1]) {
		text += "\n\n```text\n" + paragraphs[1] + "\n```"
	}
	return text
}

// flagSection has a table of a command's flags. Those that an earlier command has alike are links to it:
// first names that command for each row.
func flagSection(cmd *cobra.Command, first map[string]string) (text string) {
	var table string
	var links []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		argument, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + argument)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			usage += " (default " + code(f.DefValue) + ")"
		}
		r := row(code(name), usage)
		if at := first[r]; at == "" {
			table, first[r] = table+r, cmd.CommandPath()
		} else {
			links = append(links, fmt.Sprintf("[`--%s`](#%s)", f.Name, strings.ReplaceAll(at, " ", "-")))
		}
	})
	if table != "" {
		text = "\n" + tableHead("flag", "meaning") + table
	}
	if len(links) > 0 {
		text += "\nAlso " + strings.Join(links, ", ") + ".\n"
	}
	return text
}
