package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/run/setup/draft"
)

// readingFlags say what is read and who is protected. Whoever repeats one means both values, as with --label.
var readingFlags = []string{"image", "sheet", "train", "paths", "sequences", "units", "unit-column", "unit-folder", "unit-tag", "unit-pattern", "unit-array"}

// watchRepeats keeps a flag that takes one value from dropping an earlier one in silence.
func watchRepeats(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if slices.Contains([]string{"string", "int", "float64"}, f.Value.Type()) || f.Name == "resize" || f.Name == "archives" {
			f.Value = &singleValue{Value: f.Value, flag: f, cmd: cmd}
		}
	})
}

type singleValue struct {
	pflag.Value
	flag    *pflag.Flag
	cmd     *cobra.Command
	earlier string
}

func (v *singleValue) Set(text string) error {
	name := v.flag.Name
	switch earlier := v.earlier; {
	case !v.flag.Changed || text == earlier:
	case slices.Contains(readingFlags, name), name == "seeds": // Its last value would be taken for the number of runs.
		return fmt.Errorf("it takes one value, and %q was given before", earlier)
	case name == "skip-checks" || name == "crop-margins":
		text = earlier + "," + text
	default:
		fmt.Fprintf(v.cmd.ErrOrStderr(), "note: --%s %s has no effect, since --%[1]s %[3]s follows it\n", name, earlier, text)
	}
	v.earlier = text
	return v.Value.Set(text)
}

// overriddenFlags are notes on the flags of init that others leave without effect.
func overriddenFlags(o draft.Options) (notes []string) {
	if o.Size != 0 && o.Resize != [2]int{} && o.Size != max(o.Resize[0], o.Resize[1]) {
		notes = append(notes, "--size has no effect, since --resize takes its place")
	}
	if o.Public && o.ScoreOn != "" {
		notes = append(notes, "--score-on has no effect, since images that are --public are scored exactly, on their test images")
	}
	return notes
}
