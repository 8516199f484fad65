package main

import (
	"os/signal"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// helpWidth is the most columns of a line of help.
const helpWidth = 100

func init() {
	cobra.EnableCommandSorting = false // addCommands has the order
	cobra.AddTemplateFunc("wrap", wrap)
	cobra.AddTemplateFunc("flagSections", flagSections)
	cobra.AddTemplateFunc("wholeHelp", wholeHelp)
	cobra.AddTemplateFunc("width", func() int { return helpWidth })
}

// group begins a section of the root's help, and returns the function that adds a command to it.
// An example is shown by the command that it calls, and by those above that one.
func group(root *cobra.Command, title string) func(cmd *cobra.Command, examples ...string) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	return func(cmd *cobra.Command, examples ...string) {
		cmd.GroupID = title
		root.AddCommand(cmd)
		for _, example := range examples {
			called, _, _ := root.Find(strings.Fields(example))
			for c := called; c.HasParent(); c = c.Parent() {
				c.Example = strings.TrimPrefix(c.Example+"\n  "+root.Name()+" "+example, "\n")
			}
		}
	}
}

// firstHelp stands in 'dploda --help' in the place of all commands.
const firstHelp = `A first run:
  dploda demo                                                # try it on built-in images
  dploda init pictures --nominal-size 5000                   # write run.yaml for about 5000 images
  dploda domain register pictures --epsilon 8 --delta 1e-5   # give these images a privacy budget
  dploda run run.yaml                                        # train; publish only run/run/share
  dploda sample --run run/run --n 10000 --out more           # draw more images, at no cost in ε

Several machines:
  dploda cluster   # spread a run over machines, and survive the loss of any one
  dploda sites     # train one model with other sites, while no image leaves its own

All commands: dploda help
One command:  dploda COMMAND --help
`

// wholeHelp reports whether the help was asked for by the command help, which leaves nothing out.
func wholeHelp(cmd *cobra.Command) bool {
	help, _, _ := cmd.Root().Find([]string{"help"})
	return help.CalledAs() == "help"
}

// setHelp makes cobra's help begin with the summary, and fit helpWidth.
func setHelp(root *cobra.Command) {
	root.SetHelpTemplate("{{.Short}}\n\n{{with .Long}}{{wrap .}}\n\n{{end}}{{if or .HasParent (wholeHelp .)}}{{.UsageString}}{{else}}" + firstHelp + "{{end}}")
	root.SetUsageTemplate(strings.NewReplacer(
		"  {{.UseLine}}", `{{wrap (print "  " .UseLine)}}`,
		"Flags:\n{{.LocalFlags.FlagUsages |", "{{flagSections . |",
		"FlagUsages |", "FlagUsagesWrapped width |",
	).Replace(root.UsageTemplate()))
	usual := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		signal.Reset(syscall.SIGPIPE) // see onHangUp: cobra would complain of a reader that has seen enough
		usual(cmd, args)
	})
	root.SetHelpCommandGroupID(root.Groups()[len(root.Groups())-1].ID)
}

// wrap refills the paragraphs that have a line wider than helpWidth. Indented lines, which are
// tables and commands, are broken one by one.
func wrap(text string) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		lines := strings.Split(p, "\n")
		prose, wide := true, false
		for _, line := range lines {
			prose = prose && !strings.HasPrefix(line, " ")
			wide = wide || utf8.RuneCountInString(line) > helpWidth
		}
		if prose && wide {
			lines = []string{strings.Join(lines, " ")}
		}
		for k, line := range lines {
			lines[k] = breakLine(line)
		}
		paragraphs[i] = strings.Join(lines, "\n")
	}
	return strings.Join(paragraphs, "\n\n")
}

// breakLine breaks a line at spaces. What follows an indented one is indented further.
func breakLine(line string) string {
	runes, indent := []rune(line), len(line)-len(strings.TrimLeft(line, " "))
	if len(runes) <= helpWidth {
		return line
	}
	at := strings.LastIndexByte(string(runes[:helpWidth+1]), ' ')
	if at <= 2*indent {
		return line // one long word
	}
	return line[:at] + "\n" + breakLine(strings.Repeat(" ", min(2*indent, indent+4))+line[at+1:])
}

// parent is a command that only has subcommands.
func parent(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: noArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(subcommands...)
	return cmd
}
