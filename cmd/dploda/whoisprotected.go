package main

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/draft"
)

const severalImages = `May one person, such as a patient, have several of these images: slices, views or visits?
A person who has is protected far less than ε says, unless the images are grouped.
  y  yes, or I am not sure: help me to group them
  n  no, each image is of another person
  x  the images are not of people
[y/n/x]`

// A grouping is a way to tell whose an image is.
type grouping struct {
	text     string
	settings func(*dialogue) []problem.Setting
}

func setting(key, value string) []problem.Setting { return []problem.Setting{{Key: key, Value: value}} }

var groupings = []grouping{
	{"each person has a folder", func(d *dialogue) []problem.Setting {
		return setting("data.unit_folder", strconv.Itoa(d.number("Which folder is the person's: 1 for the one that an image lies in, 2 for the one above it?", 100)))
	}},
	{"a part of each file's name is the person's", func(d *dialogue) []problem.Setting {
		return setting("data.unit_pattern", d.ask("Write a name with UNIT for that part and * for anything else, such as UNIT_slice*:",
			func(answer string) bool { return strings.Contains(answer, "UNIT") }))
	}},
	{"the DICOM tag PatientID", func(*dialogue) []problem.Setting { return setting("data.unit_tag", "PatientID") }},
	{"a table has each image's path and person", func(d *dialogue) []problem.Setting {
		given := func(answer string) bool { return answer != "" }
		return append(setting("data.units", d.ask("The table's file:", given)), setting("data.unit_column", d.ask("The column of the persons:", given))...)
	}},
	{"it cannot be told, so protect only single images", func(*dialogue) []problem.Setting { return nil }},
}

// askWhoIsProtected sets --protect and the flags that group images, from the owner's answers.
func (f *draftFlags) askWhoIsProtected(cmd *cobra.Command, folder string) error {
	d := newDialogue(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr())
	protect := config.ProtectsImage
	var settings []problem.Setting
	switch d.word(severalImages, "yes", "no", "x") {
	case "no":
		protect = config.ProtectsPerson
	case "yes":
		if settings = f.askForGrouping(d, folder); settings != nil {
			protect = config.ProtectsPerson
			f.Nominal = d.number("About how many people are there? The number becomes public, so give a round one:", 100_000_000)
		}
	}
	if d.err != nil {
		return fmt.Errorf("nothing was written: answer the question, or give --protect (%w)", d.err)
	}
	for _, s := range settings {
		if err := cmd.Flags().Set(flagFor(s.Key), s.Value); err != nil {
			return err
		}
	}
	if f.Protects = protect; settings != nil {
		settings = append(settings, setting("data.nominal_size", strconv.Itoa(f.Nominal))...)
	}
	fmt.Fprintf(d.out, "To give these answers in a script: %s\n\n", asFlags(append(settings, setting("data.protects", protect)...)))
	return nil
}

// askForGrouping offers first what the folder suggests. It returns nil if the images cannot be grouped.
func (f *draftFlags) askForGrouping(d *dialogue, folder string) []problem.Setting {
	fmt.Fprintln(d.out, "Looking for signs of whose each image is ...")
	var ways []grouping
	for _, sign := range draft.SignsOfPeople(d.ctx, folder, f.Options) {
		if len(sign.Settings) > 0 && !slices.ContainsFunc(sign.Settings, func(s problem.Setting) bool { return s.Value == "" }) {
			text := fmt.Sprintf("%s, found in the folder: %s", asFlags(sign.Settings), sign.Evidence)
			ways = append(ways, grouping{text, func(*dialogue) []problem.Setting { return sign.Settings }})
		}
	}
	ways = append(ways, groupings...)
	question := "What tells whose an image is?"
	if example := someFile(folder); example != "" {
		question += fmt.Sprintf(" One file is %q.", example)
	}
	for i, way := range ways {
		question += fmt.Sprintf("\n  %d  %s", i+1, way.text)
	}
	if n := d.number(terminal.Harmless(fmt.Sprintf("%s\n[1-%d]", question, len(ways))), len(ways)); n > 0 {
		return ways[n-1].settings(d)
	}
	return nil
}

// someFile returns the path of a file that has many beside it, and so is likely an image.
func someFile(folder string) (example string) {
	const skipped = 20
	seen := 0
	_ = fs.WalkDir(os.DirFS(folder), ".", func(path string, e fs.DirEntry, err error) error { // an example is not needed
		if err != nil || seen > skipped {
			return fs.SkipAll
		}
		if !e.IsDir() {
			example, seen = path, seen+1
		}
		return nil
	})
	return example
}

func asFlags(settings []problem.Setting) string {
	var flags []string
	for _, s := range settings {
		flags = append(flags, asFlag(s))
	}
	return strings.Join(flags, " ")
}
