package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/dploda/dploda/tools/reference"
)

func TestHelpCanBeSkimmed(t *testing.T) {
	for _, cmd := range reference.Commands(newRoot()) {
		var help strings.Builder
		cmd.SetOut(&help)
		if err := cmd.Help(); err != nil || !strings.HasPrefix(help.String(), cmd.Short+"\n") {
			t.Errorf("the help of %s does not begin with its summary: %v", cmd.CommandPath(), err)
		}
		for line := range strings.SplitSeq(help.String(), "\n") {
			if utf8.RuneCountInString(line) > helpWidth {
				t.Errorf("the help of %s has a line of more than %d columns:\n%s", cmd.CommandPath(), helpWidth, line)
			}
		}
		if !cmd.HasParent() {
			if strings.Contains(help.String(), "Additional Commands") {
				t.Error("a command is in no group")
			}
			continue
		}
		if cmd.Example == "" {
			t.Errorf("%s has no example: add one in commands.go", cmd.CommandPath())
		}
		for line := range strings.SplitSeq(cmd.Example, "\n") {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "dploda "); ok {
				checkExample(t, rest)
			}
		}
	}
}

func TestInitListsItsUsualFlagsFirst(t *testing.T) {
	cmd, _, _ := newRoot().Find([]string{"init"})
	var listed []string
	for _, m := range regexp.MustCompile(`(?m)^ {6}--([\w-]+)`).FindAllStringSubmatch(cmd.UsageString(), -1) {
		listed = append(listed, m[1])
	}
	if !strings.HasPrefix(strings.Join(listed, " "), "nominal-size epsilon size hours out ") {
		t.Errorf("the order is %v", listed)
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(listed, f.Name) || regexp.MustCompile(`^(its?|their|that|the same) `).MatchString(f.Usage) {
			t.Errorf("--%s is not listed, or its text leans on another: %s", f.Name, f.Usage)
		}
	})
}

// checkExample parses an example's flags and arguments, and runs nothing.
func checkExample(t *testing.T, example string) {
	example, _, _ = strings.Cut(example, " #")
	cmd, args, err := newRoot().Find(strings.Fields(strings.TrimSuffix(example, `\`)))
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if err != nil {
		t.Errorf("the example 'dploda %s': %v", example, err)
	}
}

func TestAMistypedCommandGetsASuggestion(t *testing.T) {
	for typed, want := range map[string]string{
		"smaple":                `there is no command "smaple"; did you mean sample? (see 'dploda --help')`,
		"smaple --run run/demo": `there is no command "smaple"; did you mean sample? (see 'dploda --help')`,
		"sta":                   "did you mean status or stop or start?",
		"frobnicate":            `there is no command "frobnicate" (see 'dploda --help')`,
	} {
		root := newRoot()
		root.SetArgs(strings.Fields(typed))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("dploda %s: %v, want %s", typed, err, want)
		}
	}
}

func TestWrap(t *testing.T) {
	words := strings.TrimSpace(strings.Repeat("εεεε ", 20)) // 99 columns
	for text, want := range map[string]string{
		words + "\nb\n\n  c   d":   words + "\nb\n\n  c   d",
		words + " a\nb\n\nc\nd":    words + "\na b\n\nc\nd",
		"a:\n  " + words + "\n  b": "a:\n  " + words[:len(words)-9] + "\n    εεεε\n  b",
	} {
		if got := wrap(text); got != want {
			t.Errorf("%q becomes\n%s", text, got)
		}
	}
}

func TestAWrongProcessorVariableIsAUsageError(t *testing.T) {
	t.Setenv("DPLODA_CPU_BF16", "yes")
	refused(t, exitUsage, `DPLODA_CPU_BF16 is "yes": set it to emulated, or leave it out`, "version")
}
