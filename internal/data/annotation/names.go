package annotation

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/readers"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/plaintext"
)

var (
	// namesFiles are called like those that name the values of annotations, the likeliest first.
	namesFiles = []*regexp.Regexp{
		regexp.MustCompile(`(?i)^(sample\.json|dataset\.json|data(set)?\.ya?ml)$`),
		regexp.MustCompile(`(?i)^(labelmap\.txt|_classes\.csv|(classes|class_names)\.txt|.*\.(names|labels|ya?ml))$`),
	}
	noRegion = regexp.MustCompile(`(?i)^_*(background|ignore|void|unlabell?ed|no[-_ ]?finding)_*$`)
)

func rankOfNames(file string) int {
	return slices.IndexFunc(namesFiles, func(name *regexp.Regexp) bool { return name.MatchString(path.Base(file)) })
}

// NamesKinds reports whether a file is called like one that names the values of annotations.
func NamesKinds(file string) bool { return rankOfNames(file) >= 0 }

// Names holds the names of the values in masks, or of numbered categories.
type Names struct {
	File      string
	Values    map[string]string
	Keypoints bool     // the file declares some
	Rivals    []string // are as likely as File, and say otherwise
	Others    []string // are less likely, and say otherwise
}

// Numbered are Names of a list of categories, which count from 1 in masks and else from 0.
func Numbered(s *Spec, list []string) (n Names) {
	first := 0
	if s.pixels() {
		first = 1
	}
	n.Values = map[string]string{}
	for i, name := range list {
		n.Values[strconv.Itoa(first+i)] = tidy(name)
	}
	return n
}

// Names reads the likeliest of some files, and of these the topmost.
func (r *Reader) Names(files []string) (n Names, _ error) {
	if mounted, ok := r.dir.FS.(archive.FS); ok && mounted.ClassNames[readers.Categories] != nil {
		return Numbered(&r.spec, mounted.ClassNames[readers.Categories]), nil
	}
	if !r.spec.pixels() && r.spec.Format != YOLO {
		return n, nil
	}
	const mostTried, mostBytes = 20, 1 << 18
	order := func(a, b string) int {
		return cmp.Or(rankOfNames(a)-rankOfNames(b), strings.Count(a, "/")-strings.Count(b, "/"))
	}
	files = slices.SortedStableFunc(slices.Values(files), order)
	for _, file := range files[:min(len(files), mostTried)] {
		text, err := r.text(file)
		notUTF8 := errors.Is(err, plaintext.ErrEncoding) // which matters only if the file holds names
		if err != nil && !notUTF8 || len(text) > mostBytes {
			continue
		}
		if syntax := checkSyntax(file, text); syntax != nil && n.File == "" && rankOfNames(file) == 0 {
			return n, fmt.Errorf("%s %w", file, cmp.Or(err, fmt.Errorf("cannot be read: %w", syntax)))
		}
		switch values := r.spec.parseNames(strings.ToLower(path.Base(file)), []byte(text)); {
		case len(values) == 0 || maps.Equal(values, n.Values):
		case n.File == "" && notUTF8:
			return Names{}, fmt.Errorf("%s %w", file, err)
		case n.File == "":
			n = Names{File: file, Values: values, Keypoints: keypointShape.MatchString(text)}
		case order(file, n.File) == 0:
			n.Rivals = append(n.Rivals, file)
		default:
			n.Others = append(n.Others, file)
		}
	}
	return n, nil
}

// mostBrackets of a YAML file are parsed, which is slow on deep nests.
const mostBrackets = 1000

func checkSyntax(file, text string) error {
	if FormatOf(file) == COCO {
		return table.CheckJSON([]byte(text))
	}
	if strings.Count(text, "[")+strings.Count(text, "{") > mostBrackets {
		return nil
	}
	if err := yaml.UnmarshalWithOptions([]byte(text), new(any), yaml.AllowDuplicateMapKey()); err != nil {
		return errors.New(yaml.FormatError(err, false, false))
	}
	return nil
}

var keypointShape = regexp.MustCompile(`(?m)^kpt_shape\s*:`)

func (s *Spec) parseNames(file string, text []byte) map[string]string {
	names, masks := map[string]string{}, s.pixels()
	switch ending := path.Ext(file); ending {
	case ".json": // nnU-Net has names to numbers, and its first version the reverse
		var d struct {
			Labels  map[string]any
			Regions regions.Schema // of `dploda sample`
		}
		_ = json.Unmarshal(text, &d) // then it names nothing
		names = Numbered(s, d.Regions.Kinds).Values
		for key, v := range d.Labels {
			if _, err := strconv.Atoi(key); err == nil {
				names[key] = tidy(fmt.Sprint(v))
			} else if value := fmt.Sprint(v); names[value] == "" || tidy(key) < names[value] {
				names[value] = tidy(key)
			}
		}
		return names
	case ".yaml", ".yml": // Ultralytics has a list, or numbers to names
		var list struct{ Names []string }
		var byNumber struct{ Names map[int]string }
		if strings.Count(string(text), "[")+strings.Count(string(text), "{") > mostBrackets {
			return nil
		}
		if yaml.UnmarshalWithOptions(text, &list, yaml.AllowDuplicateMapKey()) != nil {
			_ = yaml.UnmarshalWithOptions(text, &byNumber, yaml.AllowDuplicateMapKey()) // then it names nothing
		}
		for i, name := range list.Names {
			names[strconv.Itoa(i)] = tidy(name)
		}
		for i, name := range byNumber.Names {
			names[strconv.Itoa(i)] = tidy(name)
		}
		if masks && !noRegion.MatchString(names["0"]) {
			return nil // these are YOLO's, which count from 0
		}
		return names
	}
	index := 0
	for line := range strings.Lines(string(text)) {
		if line = tidy(line); line == "" || line[0] == '#' || line == "__ignore__" {
			continue
		}
		var r, g, b uint8
		name, rest, _ := strings.Cut(line, ":")
		if _, err := fmt.Sscanf(rest, "%d,%d,%d", &r, &g, &b); err == nil { // CVAT
			names[shadeOf(r, g, b).String()] = name
		} else if value, name, ok := strings.Cut(line, ","); ok && file == "_classes.csv" { // Roboflow
			if _, ok := parseShade(value); ok {
				names[value] = tidy(name)
			}
		} else if names[strconv.Itoa(index)] = line; masks && index < 256 {
			names[vocColour(index).String()] = line
		}
		index++
	}
	if first, listed := names["0"]; masks && listed && strings.Contains(file, "class") && !noRegion.MatchString(first) {
		return nil // these are the classes of whole images
	}
	return names
}

// vocColour spreads the bits of an index over the channels, as VOC's palette does.
func vocColour(index int) shade {
	var c [3]uint8
	for bit := range 8 {
		c[bit%3] |= uint8(index>>bit&1) << (7 - bit/3)
	}
	return shadeOf(c[0], c[1], c[2])
}

// VOCNames are the classes of Pascal VOC by their colours.
func VOCNames() map[string]string {
	const classes = "background aeroplane bicycle bird boat bottle bus car cat chair cow diningtable dog horse motorbike person pottedplant sheep sofa train tvmonitor"
	return (&Spec{Format: Masks}).parseNames("", []byte(strings.ReplaceAll(classes, " ", "\n")))
}
