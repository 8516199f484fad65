package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/spf13/pflag"
)

// labelFlags take the columns of labels, and what the owner declares of them.
func labelFlags(flags *pflag.FlagSet, l *survey.Labels) {
	flags.StringArrayVar(&l.Columns, "label", nil, "a `COLUMN` of --table that holds a label, with * for anything; may be repeated (data.table.label, data.attributes)")
	flags.StringArrayVar(&l.Skipped, "skip-label", nil, "a `COLUMN` that the * of --label does not stand for, with * for anything; may be repeated")
	declare := func(name, usage string, set func(c *attributes.Column, value string) error) {
		flags.Func(name, usage, func(text string) error {
			column, value, named := strings.Cut(text, "=")
			if !named && strings.Contains(usage, "[COLUMN=]") {
				column, value = "", text
			}
			if value == "" || named && column == "" {
				form, _ := pflag.UnquoteUsage(flags.Lookup(name))
				return errors.New("it must be " + form)
			}
			i := slices.IndexFunc(l.Declared, func(c attributes.Column) bool { return strings.EqualFold(c.Name, column) })
			if i < 0 {
				i, l.Declared = len(l.Declared), append(l.Declared, attributes.Column{Name: column})
			}
			return set(&l.Declared[i], value)
		})
	}
	declare("bins", "cut a label's numbers into bins at `COLUMN=EDGES`, such as age=40,60", func(c *attributes.Column, edges string) error {
		for edge := range strings.SplitSeq(edges, ",") {
			x, err := strconv.ParseFloat(strings.TrimSpace(edge), 64)
			if err != nil {
				return errors.New("the edges must be numbers, as in age=40,60")
			}
			c.Bins = append(c.Bins, x)
		}
		return nil
	})
	declare("values", "declare a label's public values as `COLUMN=A,B` (default: all that are found)", func(c *attributes.Column, text string) error {
		return appendValues(&c.Values, text)
	})
	declare("separator", "declare that a label's cells are lists, as `COLUMN=SIGN`, or with none that they are not (default: read off the cells)",
		func(c *attributes.Column, sign string) error { return setOnce(&c.Separator, sign) })
	declare("empty", "what a label's empty cells mean, as `[COLUMN=]VALUE`, such as no (default unknown)",
		func(c *attributes.Column, value string) error { return setOnce(&c.Empty, value) })
	declare("uncertain", "what -1 means in a column of 0 and 1, as `[COLUMN=]VALUE`, such as yes (default unknown)",
		func(c *attributes.Column, value string) error { return setOnce(&c.Uncertain, value) })
	declare("other", "what a label's undeclared values mean, as `[COLUMN=]VALUE` (default: unknown with --values, else they are refused)",
		func(c *attributes.Column, value string) error { return setOnce(&c.Other, value) })
	declare("missing", "cells that count as empty, as `[COLUMN=]A,B`, such as age=-1",
		func(c *attributes.Column, text string) error { return appendValues(&c.Missing, text) })
	declare("decimal", "the decimal sign of binned numbers, as `[COLUMN=]SIGN`: a point or a comma (default: read off the cells)",
		func(c *attributes.Column, sign string) error {
			if sign != "." && sign != "," {
				return errors.New("the sign must be . or ,")
			}
			return setOnce(&c.Decimal, sign)
		})
}

func appendValues(values *[]string, text string) error {
	r := csv.NewReader(strings.NewReader(text))
	r.TrimLeadingSpace = true
	more, err := r.Read()
	*values = append(*values, more...)
	return err
}

func setOnce(key *string, value string) error {
	if *key != "" && *key != "unknown" && *key != value { // Python declares the default first
		return fmt.Errorf("%q was given before: give one of them", *key)
	}
	*key = value
	return nil
}
