package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"
)

// output is how a command prints what came out: for people or, with --json, for programs.
type output struct{ json bool }

// unused says of the flags that were given that they have no effect, and why. Whoever gave one
// expects something of it, but what there is without it is still right.
func (o output) unused(cmd *cobra.Command, why string, flags ...string) {
	for _, name := range flags {
		if cmd.Flags().Changed(name) {
			o.note(cmd, fmt.Sprintf("--%s has no effect: %s", name, why))
		}
	}
}

// note is a word beside the result.
func (o output) note(cmd *cobra.Command, text string) {
	if text = completeHints(cmd, text); o.json {
		(&jsonLines{cmd.ErrOrStderr()}).Note(text)
		return
	}
	fmt.Fprintln(cmd.ErrOrStderr(), text)
}

// show prints v as JSON, or else text, which says the same.
func (o output) show(cmd *cobra.Command, v any, text string) error {
	out := cmd.OutOrStdout()
	if !o.json {
		_, err := io.WriteString(out, completeHints(cmd, text))
		return err
	}
	enc := json.NewEncoder(out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
