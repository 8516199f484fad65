package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// lenders lists, for a command, the others whose code and therefore whose messages it shares.
var lenders = map[string][]string{
	"run": {"init"}, "plan": {"init", "submit"}, "compare": {"init"}, "submit": {"init"}, "accuracy": {"init"}, "nearest": {"init"},
	"pretrain": {"init"}, "features": {"init"}, "denoise": {"init"}, "steer": {"init"}, "inspect data": {"init", "run"}, "init": {"submit"},
	"coordinator": {"run", "init"}, "worker": {"init"},
	"cluster start": {"coordinator", "worker", "run", "init"}, "cluster join": {"coordinator", "worker", "run", "init"},
	"sites host": {"init", "submit"}, "sites join": {"sites host", "init", "submit"}, "sites approve": {"domain register"},
	"sites rename": {"sites host"},
}

var (
	commandLine = regexp.MustCompile("(?:'|`|  )(?:dploda|hf|git) [^'`\n]*|dploda init [^,;]*|gdcmconv \\S+")
	flagName    = regexp.MustCompile(`(?:^|[ (])--([a-z][a-z-]*)`)
)

// foreignFlags are those that a message names outside a command line, and that the command lacks.
func foreignFlags(cmd *cobra.Command, message string) (names []string) {
	for _, m := range flagName.FindAllStringSubmatch(commandLine.ReplaceAllString(message, ""), -1) {
		if name := m[1]; name != "help" && cmd.Flag(name) == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// attributeFlags adds to a message which command has the flags that this one lacks.
func attributeFlags(cmd *cobra.Command, message string) string {
	if cmd == nil || strings.HasPrefix(message, "unknown flag") {
		return message
	}
	foreign := foreignFlags(cmd, message)
	for _, name := range lenders[commandName(cmd)] {
		lender, _, _ := cmd.Root().Find(strings.Fields(name))
		var lent []string
		foreign = slices.DeleteFunc(foreign, func(flag string) bool {
			if lender.Flag(flag) != nil {
				lent = append(lent, "--"+flag)
			}
			return lender.Flag(flag) != nil
		})
		if lent != nil && !strings.Contains(message, "of '"+lender.CommandPath()+"'") {
			message += fmt.Sprintf(" (it is '%s' that takes %s)", lender.CommandPath(), strings.Join(lent, ", "))
		}
	}
	return message
}
