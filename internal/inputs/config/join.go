package config

import (
	"path/filepath"
	"strings"
)

// Join is a further table within the data folder (layout.Join).
type Join struct {
	File      string   `yaml:"file"`
	Key       []string `yaml:"key,omitempty"`
	To        []string `yaml:"to,omitempty"`
	ByName    bool     `yaml:"by_name,omitempty"`
	Sheet     string   `yaml:"sheet,omitempty"`
	NoHeader  bool     `yaml:"no_header,omitempty"`
	Separator string   `yaml:"separator,omitempty"`
}

func (d *Data) checkJoins(c *checker) {
	c.require("data.join", len(d.Join) == 0 || d.Table.File != "", "adds to data.table, which is not given")
	for _, j := range d.Join {
		c.require("data.join", filepath.IsLocal(j.File), "must name files within the data folder")
		c.require("data.join", len(j.To) == 0 || len(j.To) == len(j.Key), "must name as many columns in to as in key")
		c.require("data.join", !j.ByName || len(j.Key) == 1, "takes by_name for a single column in key")
		c.require("data.join", j.Separator == "" || j.NoHeader && isSeparator(j.Separator), "takes a separator as data.table.separator does")
	}
}

func isSeparator(s string) bool { return len(s) == 1 && strings.Contains(",;|\t ", s) }
