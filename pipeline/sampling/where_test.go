package sampling

import (
	"encoding/csv"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

var clinic = attributes.Table{ClassColumn: "label", Classes: []string{"a", "b", "c"}, Schema: attributes.Columns{
	{Name: "sex", Kind: attributes.Category, Values: []string{"male", "female"}},
	{Name: "Finding Labels", Kind: attributes.Items, Values: []string{"Effusion", "Mass"}, Separator: "|", None: "No Finding"},
	{Name: `size, "≥=2"`, Kind: attributes.Category, Values: []string{"01", "1.50"}},
	{Name: "image", Kind: attributes.Binary, Values: []string{"0", "1"}},
}.Schema()}

// labelledShare has classes of 600, 300 and 100 units. Only women of the last two have an effusion.
func labelledShare(t *testing.T) *released {
	const file = "labels.safetensors"
	var probabilities []float32
	for _, effusion := range []float32{0, 0.3, 0.9} {
		for _, p := range []float32{0, 0, 0.5, 0.5, 0.5, 1, effusion, 0.5, 0.5, 0.5} {
			probabilities = append(probabilities, 1-p, p)
		}
	}
	content, err := sampler.Container{Kind: "labels", Version: "1"}.Encode(
		map[string]any{"class_column": clinic.ClassColumn, "classes": clinic.Classes, "attributes": clinic.Schema, "components": 2, "count_noise": 5},
		[]safetensors.Tensor{{Name: "class_counts", Dims: []int{3}, Data: []float32{600, 300, 100}}, {Name: "probabilities", Dims: []int{3, 2, 10}, Data: probabilities}})
	must(t, err)
	r := tinyShare(t, asLoRA, false)
	r.add(t, file, content)
	return r
}

// add gives the run another released file.
func (r *released) add(t *testing.T, file string, content []byte) {
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	recipe.AddFile(file, sampler.Hash(content))
	r.adapter.Sampling, err = recipe.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	must(t, os.WriteFile(filepath.Join(r.share, file), content, 0o644))
}

func TestWhereDrawsFromTheConditional(t *testing.T) {
	t.Parallel()
	r := labelledShare(t)
	for _, c := range []struct {
		where, proportions string
		want               map[string]int // of 30 lines, so many have this text
		extrapolated       bool
	}{
		{"", "", map[string]int{",a,": 18, ",b,": 9, ",male,Effusion": 0}, false},
		{"", ProportionsBalanced, map[string]int{",a,": 10}, false},
		{"Effusion=yes", ProportionsReleased, map[string]int{",b,female,Effusion": 15, ",c,female,Effusion": 15}, false},
		{"label=c&Finding Labels=Mass|Effusion", "", map[string]int{",c,female,Effusion|Mass,": 30}, false},
		{`Finding Labels=No Finding&size, "≥=2"=01`, "", map[string]int{",No Finding,01,": 30}, false},
		{"sex=male&Effusion=1", "", map[string]int{",male,Effusion": 30}, true},
		{"Effusion=1", ProportionsBalanced, map[string]int{",a,": 10, "Effusion": 30}, true},
	} {
		opts := r.options(t, 30)
		opts.Where, opts.Proportions, opts.Formats = strings.FieldsFunc(c.where, func(r rune) bool { return r == '&' }), c.proportions, []string{FormatFolder}
		report, err := Sample(t.Context(), opts, nil)
		must(t, err)
		table, err := os.ReadFile(filepath.Join(opts.Out, imagesFolder, "metadata.csv"))
		must(t, err)
		for text, want := range c.want {
			if got := strings.Count(string(table), text); got != want {
				t.Errorf("%q: %d lines have %q, not %d", c.where, got, text, want)
			}
		}
		header, err := csv.NewReader(strings.NewReader(string(table))).Read()
		if err != nil || !slices.Equal(header, []string{"file_name", "label", "sex", "Finding Labels", `size, "≥=2"`, "image_label"}) || report.Extrapolated != c.extrapolated {
			t.Errorf("%q: the header is %q (%v), and the summary %s", c.where, header, err, report.Summary())
		}
	}
}

func TestOpenKnowsTheLabels(t *testing.T) {
	g, err := Open(labelledShare(t).files)
	must(t, err)
	if labels := g.Labels(7); labels["label"] != "a" || len(labels) != 5 { // equal turns would give b
		t.Error(labels)
	}
}

func TestWhereRefuses(t *testing.T) {
	t.Parallel()
	opts := labelledShare(t).options(t, 1)
	opts.Classes = []string{"a"}
	for where, want := range map[string]string{
		"sex": "labels are label, sex", "=": "takes LABEL=VALUE", "sex=1": "but male, female", "sex=male&sex=female": "contradicts", "label=b": "leave --classes",
		"Mass=1&Finding Labels=No Finding": "contradicts", "Finding Labels=Hernia": "some of Effusion|Mass",
	} {
		opts.Where = strings.Split(where, "&")
		if _, err := Sample(t.Context(), opts, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", where, err)
		}
	}
	opts.Files = tinyShare(t, asLoRA, false).files
	if _, err := Sample(t.Context(), opts, nil); !strings.Contains(fmt.Sprint(err), "use --classes") {
		t.Errorf("with one label: %v", err)
	}
}

func TestWhereGrowsAndIsSharded(t *testing.T) {
	t.Parallel()
	r := labelledShare(t)
	whole, grown := r.options(t, 60), r.options(t, 20)
	whole.Where, whole.Formats = []string{"Effusion=1", "Mass=0"}, append(whole.Formats, FormatParquet)
	grown.Where, grown.Formats = []string{"Mass=no", "Finding Labels=Effusion"}, []string{FormatParquet}
	drawn := 0
	sample := func(opts SampleOptions) {
		report, err := Sample(t.Context(), opts, nil)
		must(t, err)
		drawn += report.Drawn
	}
	sample(whole)
	sample(grown)
	for i := range 2 {
		grown.Images, grown.Formats, grown.Shard = whole.Images, whole.Formats, &Shard{i, 2}
		sample(grown)
	}
	sample(SampleOptions{Files: r.files, Out: grown.Out, Finish: true})
	if drawn != 120 || !maps.Equal(contents(t, whole.Out), contents(t, grown.Out)) {
		t.Errorf("another folder came out, of %d images in all", drawn)
	}
	whole.Where = nil
	if _, err := Sample(t.Context(), whole, nil); !strings.Contains(fmt.Sprint(err), "was begun with where") {
		t.Errorf("without the conditions: %v", err)
	}
}

func FuzzParseWhere(f *testing.F) {
	f.Add("Finding Labels=Mass|Effusion", "image=yes")
	f.Fuzz(func(t *testing.T, a, b string) {
		where, _ := parseWhere(clinic, []string{a, b})
		for j, value := range whereRow(clinic.Schema, where) {
			if _, given := where[clinic.Schema[j].Name]; given == (value == attributes.Unknown) {
				t.Errorf("%v gives attribute %d the value %d", where, j, value)
			}
		}
	})
}

const labelsInPython = `
import sys, datasets, numpy, pandas, torch
from diffusers import DiffusionPipeline
folder, packed, export = sys.argv[1:]
table = pandas.read_csv(folder + "/images/metadata.csv", dtype=str).drop(columns="file_name")
arrays = numpy.load(folder + "/samples.npz")
assert arrays["metadata_columns"].tolist() == list(table) and arrays["metadata"].tolist() == table.values.tolist()
assert arrays["attribute_values"][0][arrays["attributes"][:, 0]].tolist() == list(table[arrays["attribute_names"][0]])
rows = table.astype({"image_label": int}).to_dict("records")
assert pandas.read_parquet(packed + "/samples.parquet").drop(columns="image").to_dict("records") == rows
for path in folder, packed:
    data = datasets.load_dataset(path, split="train")
    assert data.remove_columns("image").to_list() == rows, data[0]
    assert (numpy.array(data[7]["image"]) == arrays["arr_0"][7, ..., 0]).all()
assert list(datasets.load_dataset("imagefolder", data_dir=folder + "/images", split="train")["Finding Labels"]) == list(table["Finding Labels"])
pipe = DiffusionPipeline.from_pretrained(export, trust_remote_code=True)
pipe.register_to_config(cohort=16)
out = pipe(batch_size=100, num_inference_steps=1, where={"Effusion": 1}, generator=torch.Generator().manual_seed(1))
drawn = pandas.DataFrame(out.labels)
assert len(out.images) == len(drawn) == 100 and set(drawn.sex) == {"female"} and set(drawn["Finding Labels"]) == {"Effusion", "Effusion|Mass"}
assert set(drawn.label) == {"b", "c"} and 35 < sum(drawn.label == "c") < 65
assert [row["label"] for row in pipe(class_labels=["c", "a"], num_inference_steps=1).labels] == ["c", "a"]
`

func TestLabelsOpenInDatasetsAndDiffusers(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("DPLODA_PYTHON names no Python with datasets and diffusers")
	}
	r, args := labelledShare(t), []string{"-c", labelsInPython}
	for _, formats := range [][]string{{FormatNPZ, FormatFolder}, {FormatParquet}} {
		opts := r.options(t, 20)
		opts.Formats, args = formats, append(args, opts.Out)
		_, err := Sample(t.Context(), opts, nil)
		must(t, err)
	}
	exported, _ := export(t, ExportDiffusers, r.files)
	cmd := exec.CommandContext(t.Context(), python, append(args, exported)...)
	cmd.Env = append(os.Environ(), "HF_HOME="+t.TempDir(), "HF_HUB_OFFLINE=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestAConfigAloneChecksConditions(t *testing.T) {
	run := &config.RunSpec{Sample: config.Sample{Images: 1, Sampler: "ddim", Steps: 1}}
	run.Data.Table.Label, run.Data.ClassNames = "dx", []string{"a", "b"}
	run.Data.Attributes = attributes.Columns{{Name: "age", Kind: attributes.Binned, Bins: []float64{40}}}
	for where, right := range map[string]bool{"age=<40": true, "dx=b": true, "age=39": false, "dx=c": false, "sex=F": false} {
		if err := (SampleOptions{Where: []string{where}}).Check(run); (err == nil) != right {
			t.Errorf("%s: %v", where, err)
		}
	}
}
