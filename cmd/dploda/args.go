package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
)

func noArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case cmd.HasSubCommands():
		typed := strings.TrimPrefix(cmd.CommandPath()+" "+args[0], cmd.Root().Name()+" ")
		return terminal.Usage(fmt.Errorf("there is no command %q%s (see '%s --help')", typed, suggestion(cmd, args[0]), cmd.CommandPath()))
	}
	return terminal.Usage(fmt.Errorf("%s takes no argument, but got %q", commandName(cmd), args[0]))
}

// suggestion names the subcommands that begin with a word or are within two edits of it.
func suggestion(cmd *cobra.Command, word string) string {
	cmd.SuggestionsMinimumDistance = 2
	names := cmd.SuggestionsFor(word)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("; did you mean %s?", strings.Join(names, " or "))
}

// commandName is what was typed behind dploda: "inspect data".
func commandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

func oneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return terminal.Usage(fmt.Errorf("%s takes one argument, %s, but got %d", commandName(cmd), what, len(args)))
		}
		return nil
	}
}

func atMostOneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return terminal.Usage(fmt.Errorf("%s takes at most one argument, %s, but got %d", commandName(cmd), what, len(args)))
		}
		return nil
	}
}

// optional is the argument that may be left out.
func optional(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// given is a flag's variable, or nil if the flag was not given.
func given[T any](cmd *cobra.Command, flag string, value *T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return value
}

// defaultOut is run/NAME for a config file NAME.yaml.
func defaultOut(config string) string {
	return filepath.Join("run", strings.TrimSuffix(filepath.Base(config), filepath.Ext(config)))
}
