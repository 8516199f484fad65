package main

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// nameConfig fills the path of the command's config, if it is known, into the placeholder CONFIG of a message's hints.
// The packages that write such hints do not know the path, and their messages also reach logs and other machines.
func nameConfig(cmd *cobra.Command, message string) string {
	if cmd == nil || !strings.Contains(message, " CONFIG") {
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
