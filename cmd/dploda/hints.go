package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// completeHints makes the commands that a message advises run as printed. The packages that write such hints do
// not know this command line, and their messages also reach logs and other machines.
func completeHints(cmd *cobra.Command, message string) string {
	if cmd == nil || !strings.Contains(message, "dploda ") {
		return message
	}
	return nameConfig(cmd, hint.ReplaceAllStringFunc(message, func(found string) string {
		m := hint.FindStringSubmatch(found)
		return m[1] + passOn(cmd, m[2]) + m[3]
	}))
}

// hint matches a command in quotes, or one that is set off by spaces and reaches to the line's end or comment.
var hint = regexp.MustCompile(`(?m)('|  )(dploda(?: (?:\\.|[^\s'#\\])+)+)('|$| +#)`)

// passedOn are the flags by which two commands mean the same ledger and the same images.
var passedOn = []string{"state", "cluster", "identity", "data"}

// passOn adds to an advised command the flags that it shares with this one.
func passOn(cmd *cobra.Command, advised string) string {
	words := strings.Fields(advised)
	target, rest, err := cmd.Root().Find(words[1:])
	if err != nil || !isOperators(cmd) || !isOperators(target) {
		return advised
	}
	if len(rest) == 0 && target.Use != "show" && !strings.HasSuffix(target.Use, "[NAME]") { // it is spoken of, not advised
		return advised
	}
	if strings.HasSuffix(target.Use, "[CONFIG]") && rest[0] == "--run" {
		if path := configOf(cmd); path != "" {
			advised = strings.Replace(advised, " --run", " "+terminal.Quote(path)+" --run", 1)
		}
	}
	ownLedger := slices.Contains(rest, "--state") || slices.Contains(rest, "--cluster")
	for _, name := range passedOn {
		own := cmd.Flag(name)
		if own == nil || !own.Changed || target.Flag(name) == nil || slices.Contains(rest, "--"+name) ||
			ownLedger && (name == "state" || name == "cluster") {
			continue
		}
		value := own.Value.String()
		if list, ok := own.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		advised += " --" + name + " " + terminal.Quote(value)
	}
	return advised
}

// isOperators reports whether a command acts on a ledger, a job or a run. A service has flags of the same names for its own files.
func isOperators(cmd *cobra.Command) bool {
	group, _, _ := strings.Cut(commandName(cmd), " ")
	return slices.Contains([]string{
		"init", "plan", "run", "domain", "ledger", "accuracy", "nearest", "sites", "submit", "start", "stop", "wait", "fetch", "logs",
	}, group)
}

// nameConfig fills the path of the command's config, if it is known, into the placeholder CONFIG.
func nameConfig(cmd *cobra.Command, message string) string {
	if !strings.Contains(message, " CONFIG") {
		return message
	}
	path := configOf(cmd)
	if path == "" {
		return message
	}
	path = " " + terminal.Quote(path)
	return strings.NewReplacer(" CONFIG.yaml", path, " CONFIG ", path+" ", " CONFIG'", path+"'").Replace(message)
}

// configOf returns the config that the command was given, or else the one whose default folder it was given, or "".
func configOf(cmd *cobra.Command) string {
	folder := cmd.Flags().Arg(0)
	if folder != "" && (strings.Contains(cmd.Use, "CONFIG") || isConfig(folder)) {
		return folder
	}
	if run := cmd.Flags().Lookup("run"); run != nil {
		folder = run.Value.String()
	}
	for _, ending := range []string{".yaml", ".yml"} {
		if path := filepath.Base(folder) + ending; defaultOut(path) == filepath.Clean(folder) && disk.Exists(path) {
			return path
		}
	}
	return ""
}

// hinting is an observer that completes the hints of its notes.
type hinting struct {
	watch.Observer
	cmd *cobra.Command
}

func (h hinting) Note(text string) { h.Observer.Note(completeHints(h.cmd, text)) }

func (h hinting) Progress(p watch.Progress) {
	p.Waiting = completeHints(h.cmd, p.Waiting)
	h.Observer.Progress(p)
}
