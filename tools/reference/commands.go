package reference

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands are those that help lists, from cmd down.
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
	group := ""
	for _, cmd := range Commands(root)[1:] {
		level := "####"
		if cmd.Parent() == root {
			if level = "###"; cmd.GroupID != group {
				group = cmd.GroupID
				fmt.Fprintf(&body, "\n## %s\n", group)
			}
			index.WriteString(row(fmt.Sprintf("[%s](#%s-%[1]s)", cmd.Name(), root.Name()), cmd.Short))
		}
		fmt.Fprintf(&body, "\n%s %s\n\n%s.\n\n    %s\n", level, cmd.CommandPath(), cmd.Short, cmd.UseLine())
		if cmd.Long != "" {
			fmt.Fprintf(&body, "\n%s\n", markdown(cmd.Long))
		}
		if table := flagTable(cmd); table != "" {
			body.WriteString("\n" + tableHead("flag", "default", "meaning") + table)
		}
		if !cmd.HasAvailableSubCommands() {
			fmt.Fprintf(&body, "\nFor example:\n\n  %s\n", strings.ReplaceAll(cmd.Example, "\n", "\n  "))
		}
	}
	return "The exit code is 0 for success, 1 for a failure and 2 for a mistake in the command line or the config.\n\n" +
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

func flagTable(cmd *cobra.Command) (table string) {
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
		table += row(code(name), value, usage)
	})
	return table
}
