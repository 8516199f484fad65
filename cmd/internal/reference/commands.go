package reference

import (
	"fmt"
	"regexp"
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
	var index, body strings.Builder
	group, first := "", map[string]string{}
	for _, cmd := range Commands(root)[1:] {
		level := "####"
		if cmd.Parent() == root {
			if level = "###"; cmd.GroupID != group {
				group = cmd.GroupID
				fmt.Fprintf(&body, "\n## %s\n", group)
			}
			index.WriteString(row(fmt.Sprintf("[%s](#%s-%[1]s)", cmd.Name(), root.Name()), cmd.Short))
		}
		about := markdown(cmd.Long)
		if cmd.Parent() != root || about == "" { // else the index has the summary
			about = strings.TrimSpace(cmd.Short + ".\n\n" + about)
		}
		if usage := strings.TrimSuffix(cmd.UseLine(), " [flags]"); usage != cmd.CommandPath() {
			about = "    " + usage + "\n\n" + about
		}
		fmt.Fprintf(&body, "\n%s %s\n\n%s\n", level, cmd.CommandPath(), about)
		body.WriteString(flagSection(cmd, first))
		if !cmd.HasAvailableSubCommands() && strings.TrimSpace(cmd.Example) != cmd.CommandPath() {
			fmt.Fprintf(&body, "\nExample:\n\n  %s\n", strings.ReplaceAll(cmd.Example, "\n", "\n  "))
		}
	}
	return "The exit code is 0 for success, 1 for a failure, 2 for a mistake in the command line or the config, and 3 if a signal has stopped the work.\n" +
		"`dploda COMMAND --help` shows the usual flags, and `dploda help COMMAND` all.\n\n" +
		tableHead("command", "") + index.String() + body.String()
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
	var earlier []string
	shared := map[string][]string{}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		argument, usage := pflag.UnquoteUsage(f)
		name, value := strings.TrimSpace("--"+f.Name+" "+argument), code(f.DefValue)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		switch f.DefValue {
		case "", "0", "0s", "false", "[]":
			value = ""
		}
		r := row(code(name), value, usage)
		if at := first[r]; at == "" {
			table, first[r] = table+r, cmd.CommandPath()
		} else if shared[at] = append(shared[at], code("--"+f.Name)); len(shared[at]) == 1 {
			earlier = append(earlier, at)
		}
	})
	if table != "" {
		text = "\n" + tableHead("flag", "default", "meaning") + table
	}
	for i, at := range earlier {
		earlier[i] = fmt.Sprintf("%s as for [%s](#%s)", strings.Join(shared[at], ", "), strings.TrimPrefix(at, "dploda "), strings.ReplaceAll(at, " ", "-"))
	}
	if len(earlier) > 0 {
		text += "\nFlags " + strings.Join(earlier, "; ") + ".\n"
	}
	return text
}
