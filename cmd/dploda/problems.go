package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// problemsVariable, set to json, also writes problems, warnings and how a command ended to standard error as lines of JSON,
// without private names or counts.
const problemsVariable = "DPLODA_PROBLEMS"

// flagOfKey has the config keys whose flag of 'dploda init' is not their last part.
var flagOfKey = map[string]string{
	"data.protects":    "protect",
	"data.class_names": "class", "data.attributes": "label", "data.annotations.values": "kind",
}

// flagFor returns the name of the flag that writes a config key.
func flagFor(key string) string {
	return cmp.Or(flagOfKey[key], strings.ReplaceAll(key[strings.LastIndex(key, ".")+1:], "_", "-"))
}

// aboutFlags returns the line that follows an error about images and names the flags for it; "" if there is none.
func aboutFlags(cmd *cobra.Command, err error) string {
	var problems problem.List
	switch {
	case cmd == nil:
	case errors.As(err, &problems):
		return flagsOf(cmd, problems)
	case errors.As(err, new(dataset.SurveyError)) && cmd.Flag("table") == nil:
		return "\nThe flags for reading a folder are those of 'dploda init'."
	}
	return ""
}

// withFlags adds to the lines that tell of some problems one with their flags.
func withFlags(cmd *cobra.Command, lines string, problems problem.List) string {
	return strings.TrimSuffix(lines, "\n") + flagsOf(cmd, problems) + "\n"
}

// flagsOf returns a line with the flags that set what some problems ask for. It names init unless cmd has them all.
func flagsOf(cmd *cobra.Command, problems problem.List) string {
	var settings []problem.Setting
	for _, p := range problems {
		settings = append(settings, p.Settings...)
	}
	if checks := problems.Checks(); checks != nil {
		settings = append(settings, problem.Setting{Key: "data.skip_checks", Value: strings.Join(checks, ",")})
	}
	var flags []string
	head := "\nAs flags: "
	for _, s := range settings {
		if cmd.Flag(flagFor(s.Key)) == nil {
			head = "\nAs flags of 'dploda init': "
		}
		flag := asFlag(s)
		if !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	if flags == nil {
		return ""
	}
	return head + terminal.Harmless(strings.Join(flags, ", "))
}

// asFlag is a setting as it is typed.
func asFlag(s problem.Setting) string {
	flag := "--" + flagFor(s.Key)
	switch {
	case strings.Contains(s.Value, "*") && !strings.Contains(s.Value, "'"): // as the manual writes patterns
		return flag + " '" + s.Value + "'"
	case s.Value != "":
		return flag + " " + terminal.Quote(s.Value)
	}
	return flag
}

// writeEvent writes a line of JSON for a program that has asked for problems.
func writeEvent(event any) {
	if os.Getenv(problemsVariable) == "json" {
		(&jsonLines{out: os.Stderr}).write(event)
	}
}

type problemEvent struct {
	Event   string   `json:"event"`
	Check   string   `json:"check"`
	Summary string   `json:"summary"`
	Flags   []string `json:"flags"`
	Label   string   `json:"label,omitempty"`
}

// writeKinds writes an event of some name for each kind.
func writeKinds(event string, kinds []problem.Kind) {
	for _, k := range kinds {
		flags := []string{}
		for key := range strings.FieldsSeq(k.Settings) {
			flags = append(flags, flagFor(key))
		}
		writeEvent(problemEvent{event, k.Check, k.Summary, flags, k.Label})
	}
}

// writeFailure writes the problems of an error, and announces its text.
func writeFailure(err error) {
	writeKinds("problem", problem.KindsOf(err))
	writeEvent(map[string]any{"event": "failed", "public": terminal.IsPublic(err)})
}

// errStopped ends a command that has said why.
var errStopped = errors.New("stopped")

// sayStopped says that a signal has ended the command early, and what follows from that. It returns errStopped.
func sayStopped(cmd *cobra.Command, next string) error {
	writeEvent(map[string]any{"event": "stopped"})
	fmt.Fprintln(cmd.ErrOrStderr(), "stopped; "+next)
	return errStopped
}
