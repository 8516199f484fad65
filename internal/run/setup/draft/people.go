package draft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

func (o Options) grouping() dataset.Grouping {
	return dataset.Grouping{
		File: o.Units, Column: o.UnitColumn, Folder: max(o.UnitFolder, 0), Tag: o.UnitTag, Pattern: o.UnitPattern, Array: o.UnitArray,
		EmptyIsOwn: o.UnitFallback != "",
	}
}

// Undeclared reports that nothing but the owner's word on who is protected is missing from the options.
func (o Options) Undeclared() bool {
	return !o.Public && o.Protects == "" && o.grouping() == dataset.Grouping{} && o.check() == nil
}

// SignsOfPeople returns what suggests that a person has several images in a folder, each with the settings that would
// group them. It writes and downloads nothing, and leaves all other faults of the folder to New.
func SignsOfPeople(ctx context.Context, dir string, o Options) problem.List {
	const size = 16 // the signs are in names, tables and tags
	d, err := New(ctx, dir, Options{
		Epsilon: o.Epsilon, Nominal: o.Nominal, Known: o.Known, Size: size, NoEncoder: true,
		Channels: o.Channels, Window: o.Window, Background: o.Background, Photometric: o.Photometric, SkipChecks: o.SkipChecks,
	})
	if err == nil {
		return d.Found.People
	}
	signs, _ := errors.AsType[problem.List](err)
	return slices.DeleteFunc(signs, func(p problem.Problem) bool { return p.Check != config.CheckPeople })
}

// whoIsProtected says that in one sentence, with how strongly. It names nobody.
func whoIsProtected(spec *config.RunSpec, row forecast.Row) string {
	data, one := spec.Data, "image"
	if data.Grouped() {
		one = "unit"
	}
	var who string
	switch {
	case data.Protects == config.ProtectsPerson && (slices.Contains(data.SkipChecks, config.CheckPeople) || slices.Contains(data.SkipChecks, config.CheckCopies)):
		who = "each " + one + "; the results will NOT say that persons are protected, since the check people or copies is skipped"
	case data.Protects == config.ProtectsPerson:
		who, one = "each person with all their images, as you declared", "person"
	case data.UnitSources() > 0:
		who = "each unit, which is " + data.UnitRule() + ", and so a patient only if all their images are one unit (declare that with --protect person)"
	case data.Protects == config.ProtectsImage:
		who = "each single " + singular(data) + " as you declared, but not a patient or other person who has several"
	default:
		who = "each single " + singular(data) + ", but NOT a patient or other person who has several (group their images or, if nobody has several, declare --protect person)"
	}
	sentence := fmt.Sprintf("protected at ε %g: %s", spec.Privacy.Epsilon, who)
	if row.Membership != nil {
		sentence += fmt.Sprintf("; the best possible test for one %s's presence %s", one, (*row.Membership)[:1])
	}
	return sentence
}

// singular is what a unit is where the owner has grouped nothing.
func singular(data config.Data) string {
	if data.Slices.Count > 0 {
		return "volume"
	}
	return "image"
}
