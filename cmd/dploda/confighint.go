package main

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/watch"
)

// configHint matches a command that a message advises for the run's config. The packages that write such messages do
// not know the config's path, and their messages also reach logs and other machines, which should not learn it.
var configHint = regexp.MustCompile(`(dploda (?:init|run|plan|submit|accuracy|nearest|sites [a-z]+) )CONFIG(?:\.yaml)?`)

// nameConfig puts the path of the command's config into the hints of a message, if it is known.
func nameConfig(cmd *cobra.Command, message string) string {
	if cmd == nil || !configHint.MatchString(message) {
		return message
	}
	path := configOf(cmd)
	if path == "" {
		return message
	}
	return configHint.ReplaceAllString(message, "${1}"+strings.ReplaceAll(terminal.Quote(path), "$", "$$"))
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

// hinting is an observer that names the config in the hints of its notes.
type hinting struct {
	watch.Observer
	cmd *cobra.Command
}

func (h hinting) Note(text string) { h.Observer.Note(nameConfig(h.cmd, text)) }

func (h hinting) Progress(p watch.Progress) {
	p.Waiting = nameConfig(h.cmd, p.Waiting)
	h.Observer.Progress(p)
}
