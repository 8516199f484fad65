package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/dploda/dploda/cmd/internal/reference"
)

func TestHelpCanBeSkimmed(t *testing.T) {
	for _, cmd := range reference.Commands(newRoot()) {
		words := strings.Fields(cmd.CommandPath())[1:]
		brief, whole := helpOf(t, append(words, "--help")...), helpOf(t, append([]string{"help"}, words...)...)
		if !strings.HasPrefix(brief, cmd.Short+"\n") || !strings.HasPrefix(whole, cmd.Short+"\n") {
			t.Errorf("the help of %s does not begin with its summary", cmd.CommandPath())
		}
		if n := len(flagsIn(brief)); n > 10 || n < len(flagsIn(whole)) && !strings.Contains(brief, strings.TrimSpace("dploda help "+strings.Join(words, " "))) {
			t.Errorf("%s --help shows %d flags, or not where the others are: name at most ten in usualFlags", cmd.CommandPath(), n)
		}
		if usual := usualFlags[cmd.CommandPath()]; usual != "" && strings.Join(flagsIn(brief), " ") != usual {
			t.Errorf("%s --help shows %v, want %s", cmd.CommandPath(), flagsIn(brief), usual)
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !slices.Contains(flagsIn(whole), f.Name) {
				t.Errorf("the whole help of %s lacks --%s", cmd.CommandPath(), f.Name)
			}
		})
		for line := range strings.SplitSeq(brief+whole, "\n") {
			if utf8.RuneCountInString(line) > helpWidth {
				t.Errorf("the help of %s has a line of more than %d columns:\n%s", cmd.CommandPath(), helpWidth, line)
			}
		}
		if !cmd.HasParent() {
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

func helpOf(t *testing.T, args ...string) string {
	var help strings.Builder
	root := newRoot()
	root.SetOut(&help)
	root.SetArgs(args)
	if err := root.Execute(); err != nil {
		t.Errorf("dploda %v: %v", args, err)
	}
	return help.String()
}

func flagsIn(help string) (names []string) {
	for _, m := range regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([\w-]+)`).FindAllStringSubmatch(help, -1) {
		names = append(names, m[1])
	}
	return names
}

// --help has the commands of a first run. The command help and the shell's completion have all.
func TestTheFirstHelpIsShortAndTheRestIsThere(t *testing.T) {
	brief, whole, completed := helpOf(t, "--help"), helpOf(t, "help"), helpOf(t, "__complete", "")
	if strings.Count(brief, "\n") > 24 || strings.Contains(whole, "Additional Commands") {
		t.Errorf("--help does not fit a screen, or a command is in no group:\n%s\n%s", brief, whole)
	}
	for _, m := range regexp.MustCompile(`(?m)^  dploda (.*?)   `).FindAllStringSubmatch(brief, -1) {
		checkExample(t, m[1])
	}
	for _, cmd := range newRoot().Commands() {
		if !strings.Contains(whole, "\n  "+cmd.Name()+" ") || !strings.Contains(completed, cmd.Name()+"\t") {
			t.Errorf("%s is not listed, or not completed", cmd.Name())
		}
	}
	if flags := helpOf(t, "__complete", "init", "--unit"); !strings.Contains(flags, "--unit-tag\t") {
		t.Errorf("init's flags complete to %s", flags)
	}
}

func TestTheHelpsLimitsAreThoseOfTheReadme(t *testing.T) {
	_, readme, _ := strings.Cut(string(read(t, "..", "..", "README.md")), "## Limits")
	readme, _, _ = strings.Cut(readme, "\n## ")
	_, limits, _ := strings.Cut(newRoot().Long, "Limits:")
	figures := regexp.MustCompile(`\d+`).FindAllString(limits, -1)
	for _, figure := range figures {
		if !regexp.MustCompile(`\b` + figure + `\b`).MatchString(readme) {
			t.Errorf("--help has the limit %s, and README.md has not", figure)
		}
	}
	if len(figures) == 0 {
		t.Error("--help names no limits")
	}
}

func TestNoFlagOfInitLeansOnAnother(t *testing.T) {
	cmd, _, _ := newRoot().Find([]string{"init"})
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if regexp.MustCompile(`^(its?|their|that|the same) `).MatchString(f.Usage) {
			t.Errorf("--%s: %s", f.Name, f.Usage)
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
