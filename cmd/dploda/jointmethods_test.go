package main

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func (h hospital) write(content []byte, parts ...string) {
	h.t.Helper()
	path := h.path(parts...)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// labelledPatients have two images each. Only south knows of smokers, and of livers.
func labelledPatients(h hospital) []string {
	writeTintedClasses(h.t, h.path("cells"), 300)
	table := "file,patient,type,organ,smoker\n"
	for i := range 600 {
		class, organ := []string{"basophil", "platelet"}[i/300], map[string]string{"north": "skin", "south": "liver"}[h.name]
		table += fmt.Sprintf("%s/%d.png,p%d,%s,%s,%s\n", class, i%300, i/2, class, []string{"lung", organ}[i/2%2], []string{"no", "yes"}[i/4%2])
	}
	h.write([]byte(table), "cells", "labels.csv")
	flags := []string{"--table", "labels.csv", "--unit-column", "patient", "--label", "type", "--label", "organ", "--encoder", vittest.Write(h.t, 1)}
	if h.name == "south" {
		return append(flags, "--label", "smoker", "--map", "liver=liver")
	}
	return slices.Concat(flags, shortRun, []string{"--set=guide.steps=15", "--set=guide.encoder_steps=1"})
}

// maskedImages have one kind of region, which is another at each site.
func maskedImages(h hospital) []string {
	writeTintedClasses(h.t, h.path("drawn"), 300)
	for i := range 300 {
		mask := image.NewGray(image.Rect(0, 0, 24, 24))
		draw.Draw(mask, image.Rect(4, 4, 12+i%9, 12+i%11), image.NewUniform(color.White), image.Point{}, draw.Src)
		file := testfiles.PNG(h.t, mask)
		name := fmt.Sprint(i, ".png")
		h.write(file, "cells", "masks", name)
		h.write(read(h.t, h.path("drawn", "platelet", name)), "cells", "images", name)
	}
	if h.name == "south" {
		return []string{"--kind", "tool=255", "--map", "tool=tool"}
	}
	return append([]string{"--kind", "polyp=255"}, shortRun...)
}

func lodaAlone(h hospital) []string {
	flags := slices.DeleteFunc(tinyClasses(h), func(flag string) bool { return strings.Contains(flag, "mixture.") || strings.Contains(flag, "guide.") })
	if h.name == "north" {
		flags = append(flags, "--method", "loda", "--trusted", "2")
	}
	return flags
}

func TestEveryMethodRunsJointly(t *testing.T) {
	testtier.Need(t, "runs two sites three times")
	for name, c := range map[string]struct {
		prepare func(hospital) []string
		stated  []string
	}{
		"labels": {labelledPatients, []string{`"liver"`, `"skin"`, `"smoker"`, `"unit": "group`, "linear.safetensors"}},
		"masks":  {maskedImages, []string{`"polyp"`, `"tool"`}},
		"loda":   {lodaAlone, []string{`"trusted": 2`}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all, code := proposeJointRun(t, c.prepare, "north", "south")
			var running []*process
			for _, h := range all {
				start(t, h.with("sites", "approve", h.path("run.yaml"), code)...).endsWith(0, "now registered")
				running = append(running, start(t, h.runs()...))
			}
			for _, p := range running {
				p.endsWith(0, "privacy spent")
			}
			files, _ := filepath.Glob(all[0].path("run", "share", "*.safetensors"))
			for _, file := range append(files, "samples.npz") {
				if name := filepath.Base(file); !bytes.Equal(read(t, all[0].path("run", "share", name)), read(t, all[1].path("run", "share", name))) {
					t.Errorf("the sites have different bytes in %s", name)
				}
			}
			for _, h := range all {
				statement := h.path("run", "share", "privacy.json")
				start(t, "ledger", "verify", statement).endsWith(0, "verified")
				for _, want := range c.stated {
					if !bytes.Contains(read(t, statement), []byte(want)) {
						t.Errorf("the statement of %s lacks %s", h.name, want)
					}
				}
			}
		})
	}
}
