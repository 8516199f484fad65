package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/cmd/internal/reference"
)

// TestAdviceNamesCommandsThatExist: what messages, help and documentation tell a person to type
// there is, with its flags.
func TestAdviceNamesCommandsThatExist(t *testing.T) {
	t.Parallel()
	root := filepath.Join("..", "..")
	quoted := map[string]*regexp.Regexp{
		".go": regexp.MustCompile("(?m)(?:'|^  )dploda ([^'`\n;|#]*)"), // also a line of its own in a help text
		".md": regexp.MustCompile("`dploda ([^`\n;|]*)"),
	}
	block, line := regexp.MustCompile("(?s)```.*?```"), regexp.MustCompile("(?m)^dploda ([^|#\n]*)")
	commands, found := newRoot(), 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == "shared" || strings.HasPrefix(d.Name(), ".") && path != root):
			return fs.SkipDir
		case d.IsDir() || strings.HasSuffix(path, "_test.go") || quoted[filepath.Ext(path)] == nil:
			return nil
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		var named [][]string
		for text := range strings.Lines(string(content)) {
			if strings.Contains(text, "dploda ") { // which is much faster than the patterns
				named = append(named, quoted[filepath.Ext(path)].FindAllStringSubmatch(text, -1)...)
			}
		}
		if filepath.Ext(path) == ".md" {
			for _, b := range block.FindAllString(string(content), -1) {
				named = append(named, line.FindAllStringSubmatch(b, -1)...)
			}
		}
		for _, m := range named {
			found++
			if wrong := mistake(commands, strings.Fields(m[1])); wrong != "" && m[1] != "seal 1" { // a salt
				t.Errorf("%s names 'dploda %s', where there is no %s", path, strings.TrimSpace(m[1]), wrong)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if found < 200 {
		t.Errorf("%d commands were found: the test sees little", found)
	}
}

// mistake is the first of the words that names no command or flag; empty if all do.
func mistake(cmd *cobra.Command, words []string) string {
	if len(words) > 0 && words[0] == "help" {
		words = words[1:]
	}
	for _, word := range words {
		name, _, _ := strings.Cut(strings.Trim(word, `,.:"[]\`), "=")
		flag, isFlag := strings.CutPrefix(name, "--")
		switch {
		case isFlag && flag != "help" && flag != "" && cmd.Flags().Lookup(flag) == nil:
			return name
		case isFlag || !cmd.HasSubCommands() || name == strings.ToUpper(name): // FILE, of one that has both
			continue
		}
		next, _, err := cmd.Find([]string{name})
		if err != nil || next == cmd {
			return name
		}
		cmd = next
	}
	return ""
}

// selfContained commands give the code that they share inputs of their own, and start other commands.
var selfContained = []string{"demo", "audit", "chaos", "cluster trial"}

// unreachable has, for a flag, the functions and commands in which its message cannot appear or is right.
var unreachable = []struct{ commands, holders, flags, why string }{
	{".*", `(survey|annotation)\..*|dataset\.(survey|setAside|namesOfValues|complete|accountFor|forFiles|selectDICOM|proposeSkipped|ask).*`, ".*",
		"a survey asks by init's flags, and aboutFlags says so after a dataset.SurveyError"},
	{"init|plan|inspect data", `inputs\.(Folder|openFiles)`, "data", "init has read its folder, and the sentences name data.folder too"},
	{"init", "cuda.plans", "device", "the forecast of a GPU's memory drops this error"},
	{"init|plan", `main\.(connect|onCluster)`, "cluster|identity", "they take the cluster from the variables that the sentences name"},
	{"run|inspect|coordinator|cluster (start|join)", `teacher\.open|pretrained\.PublicFeatures`, "base", "only a sampling of a stored teacher gets there"},
	{"export|retrain", `sampling\..*`, "n|counts|classes|proportions|steps|threads|format|adapter|shard|finish|where", "they leave these options of a sampling at their defaults"},
	{"retrain", "main.queue", "guidance|eta", "it leaves them at their defaults"},
	{"coordinator|cluster (start|join)", `sampling\..*|jobs.CompleteRun|api.checkSource|retrain.ReadReport`, ".*", "the sample or retrain that queued the job prints it"},
	{"retrain", `(codec|annotation)\..*`, ".*", "it reads only samples.npz"},
	{".*", `ledger.admit|cluster\.Serve\w+`, "unit|role", "it says how a domain was registered, or a certificate issued"},
	{".*", "coordinator.findVersion", "cluster", "it is part of a command line"},
	{".*", "inputs.ExportDrawn", "export-data", "only that flag leads there"},
	{".*", "replica.vet|runner.makeIdentity", "init|join|from-run", "only a cluster's coordinator gets there"},
	{"status|wait|replicas remove|sample|retrain|submit", "|api.Actions", "state", "it says how to start the coordinator that the line is about"},
	{"run|submit|domain register|sites (approve|allow)|cluster invite|version", "cluster.Served|main.machineFolder|statedir.Dir", "dir|state", "they only look whether there is a ledger"},
	{"submit", "statedir.remedy|coordinator.(notLocked|Error)", "state", "it has no ledger of its own, and passes over one that it cannot read"},
	{"inspect|submit", "ledger.errBeforeDomains", "state", "no release wrote such a ledger"},
	{"inspect|sites approve", "teacher.Open", "base", "they open no sampling chain"},
}

// TestMessagesNameOnlyFlagsOfTheirCommand follows every command's code to all of its sentences. A flag there is
// the command's own, or the sentence says whose it is.
func TestMessagesNameOnlyFlagsOfTheirCommand(t *testing.T) {
	t.Parallel()
	code, commands, flagged := loadSource(t), reference.Commands(newRoot()), 0
	for _, cmd := range commands {
		made := code.commands[cmd.Short]
		if slices.Contains(selfContained, commandName(cmd)) || cmd.HasSubCommands() && !cmd.HasLocalFlags() {
			continue
		} else if made == nil {
			t.Fatalf("the code of %s was not found", cmd.CommandPath())
		}
		for _, m := range code.messages(made) {
			if len(strings.Fields(m.text)) < 4 { // shorter ones are parts of command lines
				continue
			}
			flagged++
			for _, flag := range foreignFlags(cmd, m.text) {
				if !slices.ContainsFunc(commands, func(owner *cobra.Command) bool { return owner.Flag(flag) != nil && mentions(m.text, owner) }) &&
					!isUnreachable(cmd, m, flag) && !isOfWrapped(cmd, flag) {
					t.Errorf("%s has no --%s, which %s names: %q", commandName(cmd), flag, m.holder, m.text)
				}
			}
		}
	}
	if flagged < 500 {
		t.Errorf("%d messages with flags were found: the test sees little", flagged)
	}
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

// wraps lists the commands that carry out others with flags of their own choice, and pass on their messages.
var wraps = map[string][]string{
	"coordinator": {"run"}, "cluster start": {"coordinator", "worker", "run"}, "cluster join": {"coordinator", "worker", "run"},
	"sites host": {"init", "submit"}, "sites join": {"sites host", "init", "submit"}, "sites approve": {"domain register"},
	"sites rename": {"sites host"},
}

func isOfWrapped(cmd *cobra.Command, flag string) bool {
	return slices.ContainsFunc(wraps[commandName(cmd)], func(name string) bool {
		wrapped, _, _ := cmd.Root().Find(strings.Fields(name))
		return wrapped.Flag(flag) != nil
	})
}

// mentions reports that a text names a command, its group, or the service that it starts.
func mentions(text string, cmd *cobra.Command) bool {
	name, _, _ := strings.Cut(commandName(cmd), " ")
	return strings.Contains(text, "dploda "+name) || (name == "coordinator" || name == "worker") && strings.Contains(text, name)
}

var wholePatterns = map[string]*regexp.Regexp{}

func isUnreachable(cmd *cobra.Command, m message, flag string) bool {
	is := func(pattern, text string) bool {
		if wholePatterns[pattern] == nil {
			wholePatterns[pattern] = regexp.MustCompile("^(" + pattern + ")$")
		}
		return wholePatterns[pattern].MatchString(text)
	}
	for _, u := range unreachable {
		if is(u.commands, commandName(cmd)) && is(u.holders, m.holder) && is(u.flags, flag) {
			return true
		}
	}
	return false
}

// repeatedAdvice is the flag of a command line that its output tells the user to give, "" if there is none.
// run holds the output of every test against it.
func repeatedAdvice(args []string, output string) string {
	for i, given := range args {
		if !strings.HasPrefix(given, "--") || !strings.Contains(output, given) {
			continue
		}
		if i+1 < len(args) && !strings.HasPrefix(args[i+1], "--") {
			given += " " + args[i+1]
		}
		if advice, err := regexp.Compile(`(?m)(^with|\b(say|give|add|pass)|unit with) ` + regexp.QuoteMeta(given) + `([ ,;]|$)`); err == nil && advice.MatchString(strings.ReplaceAll(output, "'", "")) {
			return given
		}
	}
	return ""
}

func TestRepeatedAdviceIsFound(t *testing.T) {
	args := strings.Fields("init pictures --fill --hours 1 --paths */*")
	for output, want := range map[string]string{"with --hours 1, an": "--hours 1", "with --hours 10, an": "", "give --fill to": "--fill", "say --paths '*/*'": "--paths */*", "--fill keeps": ""} {
		if got := repeatedAdvice(args, output); got != want {
			t.Errorf("%q in %q, want %q", got, output, want)
		}
	}
}
