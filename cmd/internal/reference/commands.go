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
		about := markdown(cmd.Long)
		if cmd.Parent() != root || about == "" { // else the text begins with what the summary says
			about = strings.TrimSpace(cmd.Short + ".\n\n" + about)
		}
		if usage := strings.TrimSuffix(cmd.UseLine(), " [flags]"); usage != cmd.CommandPath() {
			about = "    " + usage + "\n\n" + about
		}
		fmt.Fprintf(&body, "\n%s %s\n\n%s\n", level, cmd.CommandPath(), about)
		body.WriteString(flagSection(cmd, first))
		if !cmd.HasAvailableSubCommands() && strings.TrimSpace(cmd.Example) != cmd.CommandPath() {
			fmt.Fprintf(&body, "\n  %s\n", strings.ReplaceAll(cmd.Example, "\n", "\n  "))
		}
	}
	return "The exit code is 0 for success, 1 for a failure, 2 for a mistake in the command line or the config, and 3 if a signal has stopped the work.\n" +
		"`dploda COMMAND --help` shows the usual flags, and `dploda help COMMAND` all. A flag that several commands have alike is described once, and the others link to it.\n" +
		body.String()
}

var indented = regexp.MustCompile(`(?m)^ `)

// markdown keeps the layout of a help text's paragraphs that have indented lines.
func markdown(help string) string {
	paragraphs := strings.Split(help, "\n\n")
	for i, p := range paragraphs {
		if indented.MatchString(p) {
			paragraphs[i] = "```text\n" + p + "\n```"
		} else {
			paragraphs[i] = cellEscapes.Replace(p)
		}
	}
	return strings.Join(paragraphs, "\n\n")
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
