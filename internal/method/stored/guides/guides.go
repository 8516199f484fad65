// Package guides reads guides of formats 3 to 5. It converts their settings to today's, and adds the one thing that
// today's guide lacks: a class may have several means.
package guides

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
)

// Format opens the files that Holds accepts.
var Format = &sampler.Format{File: guide.File, Open: open, Describe: describe}

// settings are the keys of a file's settings that today's guide names otherwise, or does not have.
type settings struct {
	Direct     bool            `json:"direct"`
	Components int             `json:"components"`
	Encoder    json.RawMessage `json:"encoder"`
	Tokens     json.RawMessage `json:"tokens"`
}

// Holds reports whether a file is a guide of these formats. A direct classifier, which has the same versions, is not.
func Holds(content []byte) bool {
	_, metadata, _ := safetensors.Decode(content)
	var s settings
	_ = json.Unmarshal([]byte(metadata[sampler.KeySettings]), &s) // read names the damage
	return !s.Direct && slices.Contains([]string{"3", "4", "5"}, metadata["dploda."+guide.Container.Kind])
}

// convert returns the settings in today's format, and the number of components of each class.
func convert(stored []byte) (converted map[string]any, components int, _ error) {
	var s settings
	var keys map[string]json.RawMessage
	if json.Unmarshal(stored, &s) != nil || json.Unmarshal(stored, &keys) != nil ||
		s.Components < 0 || s.Components > textures.MaxCohort {
		return nil, 0, errors.New("its settings are damaged")
	}
	converted = map[string]any{}
	for key, value := range keys {
		if key != "components" && key != "encoder" && key != "tokens" {
			converted[key] = value
		}
	}
	switch {
	case s.Tokens != nil:
		both := map[string]any{"encoder": s.Encoder, "tokens": s.Tokens}
		converted["blocks"] = []map[string]any{{"name": "tokens", "settings": both}}
	case s.Encoder != nil:
		converted["blocks"] = []map[string]any{{"name": "pooled", "settings": s.Encoder}}
	}
	return converted, s.Components, nil
}

// Link steers by a guide of these formats.
type Link struct {
	guide.Link
	Stored     json.RawMessage  // the file's own settings
	components map[string]Means // by the prefix of their kind of statistics; empty where each class has one mean
}

// Read decodes a file that Holds accepts.
func Read(content []byte) (Link, error) {
	tensors, metadata, err := safetensors.Decode(content)
	if err != nil {
		return Link{}, err
	}
	l := Link{Stored: []byte(metadata[sampler.KeySettings]), components: map[string]Means{}}
	converted, n, err := convert(l.Stored)
	if err != nil {
		return Link{}, err
	}
	if content, err = guide.Container.Encode(converted, tensors); err != nil {
		return Link{}, err
	}
	if l.Link, err = guide.Read(content); err != nil || n == 0 {
		return l, err
	}
	for _, kind := range l.Statistics() {
		m := Means{Classes: l.Classes, N: n, Dim: kind.Dim()}
		if m.Offsets, err = sampler.Values(tensors, kind.Prefix+"offsets", m.Classes, n, m.Dim); err != nil {
			return Link{}, err
		}
		if m.Proportions, err = sampler.Values(tensors, kind.Prefix+"proportions", m.Classes, n); err != nil {
			return Link{}, err
		}
		l.components[kind.Prefix] = m
	}
	return l, nil
}

func open(g *sampler.Generator, _ *sampler.Recipe, content []byte) (sampler.Link, error) {
	l, err := Read(content)
	if err != nil {
		return nil, err
	}
	return l, l.Check(g)
}

func describe(content []byte) (string, error) {
	l, err := Read(content)
	if err != nil {
		return "", err
	}
	return l.String(), nil
}

// Export implements sampler.Exporter. The pipeline gets the stored file, and so its stored settings.
func (l Link) Export(g *sampler.Generator) sampler.Export {
	e := l.Link.Export(g)
	e.Settings["guide"] = l.Stored
	return e
}
