package sampling

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

const specklesFile = "speckles.json"

func init() {
	method.All = append(method.All, phase.Method{Format: &sampler.Format{File: specklesFile, Open: func(_ *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
		var s speckles
		return &s, json.Unmarshal(content, &s)
	}}})
}

// speckles is an Annotator of random pixels, which have holes and touch at corners as no smooth outline does.
type speckles struct{ regions.Schema }

var (
	speckleKinds = []string{"tumour", `cyst, "≥=2"`, "rare"}
	// speckleOdds are the probabilities of each kind in each class, of 600, 300 and 100 units.
	speckleOdds = [][]float64{{0, 0.5, 0.005}, {0.25, 0.5, 0.005}, {0.75, 0.5, 0.005}}
)

func (s *speckles) Regions() regions.Schema { return s.Schema }

func (s *speckles) Annotation(g *sampler.Generator, index int) regions.Annotation {
	shape, random := g.Base.Codec().Image, rand.New(rand.NewPCG(1, uint64(index)))
	mask, objects := make([]uint8, shape.H*shape.W), []regions.Object(nil)
	for k, odds := range speckleOdds[g.Class(index)] {
		if has, fixed := g.WhereKinds[k]; has || !fixed && random.Float64() < odds {
			for range len(mask) / (1 + 4*k) {
				mask[random.IntN(len(mask))] = uint8(1 + k)
			}
			top, left := random.Float32()/2, random.Float32()/2
			objects = append(objects, regions.Object{Kind: k, Box: regions.Box{Top: top, Left: left, Bottom: top + 0.25, Right: left + 0.5}})
		}
	}
	if s.Boxes {
		return regions.FromBoxes(shape.H, shape.W, objects)
	}
	return regions.FromMask(shape.H, shape.W, mask)
}

func (s *speckles) Having(where map[int]bool) (units []float64, noise float64) {
	units = []float64{600, 300, 100}
	for class := range units {
		for k, has := range where {
			units[class] *= map[bool]float64{true: speckleOdds[class][k], false: 1 - speckleOdds[class][k]}[has]
		}
	}
	return units, 50
}

func withRegions(t *testing.T, r *released, boxes bool) *released {
	content, err := json.Marshal(regions.Schema{Kinds: speckleKinds, Boxes: boxes})
	must(t, err)
	r.add(t, specklesFile, content)
	return r
}

func TestWhereFixesKindsOfRegion(t *testing.T) {
	t.Parallel()
	plain, labelled := withRegions(t, tinyShare(t, asLoRA, false), false), withRegions(t, labelledShare(t), true)
	for _, c := range []struct {
		share              *released
		where, proportions string
		counts             []int
	}{
		{plain, "tumour=1", "", []int{0, 12, 12}},
		{plain, `tumour=no&cyst, "≥=2"=yes`, "", []int{8, 8, 8}},
		{labelled, "tumour=0", "", []int{16, 7, 1}},
		{labelled, "tumour=1", "", []int{0, 12, 12}},
		{labelled, "tumour=1&Effusion=1", "", []int{0, 6, 18}},
		{labelled, "tumour=1&label=c", "", []int{0, 0, 24}},
		{labelled, "tumour=1&sex=male", ProportionsBalanced, []int{0, 12, 12}},
	} {
		opts := c.share.options(t, 24)
		opts.Where, opts.Proportions, opts.Formats = strings.Split(c.where, "&"), c.proportions, []string{FormatFolder}
		report := mustSample(t, opts)
		set, err := Read(opts.Out)
		must(t, err)
		if counts := images.LayoutOf(set).Counts(); !slices.Equal(counts, c.counts) || !strings.Contains(report.Summary(), "tumour=") {
			t.Errorf("%s: the classes have %v images, and the summary is %s", c.where, counts, report.Summary())
		}
		for line := range strings.Lines(contents(t, opts.Out)[images.PairsFile]) {
			var pair struct{ Objects struct{ Category []int } }
			if must(t, json.Unmarshal([]byte(line), &pair)); slices.Contains(pair.Objects.Category, 0) != strings.Contains(c.where, "tumour=1") {
				t.Errorf("%s gives %s", c.where, line)
			}
		}
	}
}

func TestWhereRefusesKindsOfRegion(t *testing.T) {
	t.Parallel()
	opts := withRegions(t, tinyShare(t, asLoRA, false), false).options(t, 1)
	opts.Classes = []string{"a", "b"}
	for where, want := range map[string]string{
		"rare=1": "too few real units have rare=1", "tumour=1": "of the class a have tumour=1 to draw such images: choose among b, c",
		"tumour=2": "KIND=1 or KIND=0", "tumor=1": "are tumour, cyst", "tumour": "KIND=1", "tumour=1&tumour=0": "with tumour and without",
	} {
		opts.Where = strings.Split(where, "&")
		if _, err := Sample(t.Context(), opts, nil); !strings.Contains(fmt.Sprint(err), want) || disk.Exists(opts.Out) {
			t.Errorf("%s: %v", where, err)
		}
	}
}

func TestAConfigAloneChecksKindsAndFormats(t *testing.T) {
	run := &config.RunSpec{Sample: config.Sample{Images: 1, Sampler: "ddim", Steps: 1}}
	if err := (SampleOptions{Formats: []string{FormatYOLO}}).Check(run); !strings.Contains(fmt.Sprint(err), "has learnt none") {
		t.Error(err)
	}
	run.Data.Annotations = &config.Annotations{Kinds: []string{"tumour", "age"}}
	run.Data.Attributes = attributes.Columns{{Name: "age", Kind: attributes.Binned, Bins: []float64{40}}}
	for where, right := range map[string]bool{"tumour=1": true, "age=<40": true, "age=0": true, "age=39": false, "cyst=1": false} {
		if err := (SampleOptions{Where: []string{where}, Formats: []string{FormatYOLO}}).Check(run); (err == nil) != right {
			t.Errorf("%s: %v", where, err)
		}
	}
}

func TestRegionsGrowAndAreSharded(t *testing.T) {
	t.Parallel()
	for _, boxes := range []bool{false, true} {
		opts := withRegions(t, tinyShare(t, asLoRA, false), boxes).options(t, 7)
		opts.Where, opts.Formats = []string{"tumour=1"}, []string{FormatParquet}
		mustSample(t, opts)
		opts.Images, opts.Formats = new(12), []string{FormatParquet, FormatCOCO, FormatYOLO, FormatNPZ, FormatGrid}
		mustSample(t, opts)
		must(t, os.Remove(filepath.Join(opts.Out, disk.RecordFile)))
		opts.Images = new(50)
		if drawn := mustSample(t, inShard(opts, 0, 2)).Drawn + mustSample(t, inShard(opts, 1, 2)).Drawn; drawn != 38 {
			t.Errorf("%d images were drawn", drawn)
		}
		must(t, os.RemoveAll(filepath.Join(opts.Out, map[bool]string{false: images.MasksFolder, true: images.BoxesCSV}[boxes])))
		mustSample(t, SampleOptions{Files: opts.Files, Out: opts.Out, Finish: true})
		sameAsOneCall(t, opts)
	}
}

func TestCorrectedRegionsStay(t *testing.T) {
	t.Parallel()
	opts := withRegions(t, tinyShare(t, asLoRA, false), false).options(t, 0)
	opts.Images, opts.Counts, opts.Where, opts.Formats = nil, map[string]int{"b": 3}, []string{"tumour=1"}, []string{FormatCOCO, FormatYOLO}
	mustSample(t, opts)
	before := contents(t, opts.Out)
	firstLine, _, _ := strings.Cut(before["labels/b/000001.txt"], "\n")
	own := map[string]string{"masks/b/000000.png": "redrawn", "masks/notes.txt": "mine", "labels/b/000000.txt": "", "labels/b/000001.txt": firstLine + "\n", "labels/b.cache": "of YOLO"}
	write := func(name, content string) {
		must(t, os.WriteFile(filepath.Join(opts.Out, name), []byte(content), 0o644))
	}
	for name, content := range own {
		write(name, content)
	}
	opts.Counts = map[string]int{"b": 4, "c": 2}
	for _, name := range []string{images.COCOFile, images.YOLOFile, images.PairsFile} {
		write(name, "edited")
		if _, err := Sample(t.Context(), opts, nil); !strings.Contains(fmt.Sprint(err), name+" would be overwritten") {
			t.Errorf("an edited %s: %v", name, err)
		}
		write(name, before[name])
	}
	mustSample(t, opts)
	after := contents(t, opts.Out)
	for name, content := range before {
		if _, edited := own[name]; !edited && strings.Contains(name, "/") {
			own[name] = content
		}
	}
	for name, content := range own {
		if now, there := after[name]; now != content || !there {
			t.Errorf("%s has changed", name)
		}
	}
	if masks, _ := filepath.Glob(filepath.Join(opts.Out, images.MasksFolder, "*", "*.png")); len(masks) != 6 {
		t.Errorf("the masks are %v", masks)
	}
}

func TestAnExportSaysThatItDrawsNoRegions(t *testing.T) {
	r := withRegions(t, tinyShare(t, asLoRA, false), false)
	folder, report := export(t, ExportDiffusers, r.files)
	for _, text := range []string{report.Summary(), contents(t, folder)[cardFile]} {
		if !strings.Contains(text, "draws no masks") {
			t.Error(text)
		}
	}
	g, err := Open(r.files)
	must(t, err)
	if a, kinds := g.Annotation(2); !slices.Equal(kinds, speckleKinds) || len(a.Mask) != 64 {
		t.Error(a, kinds)
	}
}

func TestRegionsOpenInOtherLibraries(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("DPLODA_PYTHON names no Python with datasets, pycocotools and MONAI")
	}
	args := []string{filepath.Join("testdata", "read_regions.py")}
	for _, r := range []*released{withRegions(t, labelledShare(t), false), withRegions(t, tinyShare(t, asLoRA, false), true)} {
		for _, formats := range [][]string{{FormatNPZ, FormatCOCO, FormatYOLO}, {FormatParquet}} {
			opts := r.options(t, rowGroupImages+20)
			opts.Formats, args = formats, append(args, opts.Out)
			mustSample(t, opts)
		}
	}
	cmd := exec.CommandContext(t.Context(), python, args...)
	cmd.Env = append(os.Environ(), "HF_HOME="+t.TempDir(), "HF_HUB_OFFLINE=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
