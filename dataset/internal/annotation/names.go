package annotation

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
)

var (
	namesFile = regexp.MustCompile(`(?i)^(dataset\.json|labelmap\.txt|_classes\.csv|(classes|class_names)\.txt|.*\.(names|labels|ya?ml))$`)
	noRegion  = regexp.MustCompile(`(?i)^_*(background|ignore|void|unlabell?ed)_*$`)
)

// NamesKinds reports whether a file is called like one that names the values of annotations.
func NamesKinds(file string) bool { return namesFile.MatchString(path.Base(file)) }

// Names are those that the topmost of some files gives to the values of masks or to YOLO's classes.
func (r *Reader) Names(files []string) map[string]string {
	const mostTried, mostBytes = 20, 1 << 18
	files = slices.Clone(files)
	slices.SortStableFunc(files, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
	for _, file := range files[:min(len(files), mostTried)] {
		if text, err := r.text(file); err == nil && len(text) <= mostBytes {
			if names := parseNames(strings.ToLower(path.Base(file)), text, r.spec.Format == Masks); len(names) > 0 {
				return names
			}
		}
	}
	return nil
}

func parseNames(file string, text []byte, masks bool) map[string]string {
	names := map[string]string{}
	switch ending := path.Ext(file); ending {
	case ".json": // nnU-Net has names to numbers, and its first version the reverse
		var d struct{ Labels map[string]any }
		_ = json.Unmarshal(text, &d) // then it names nothing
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
		if strings.Count(string(text), "[")+strings.Count(string(text), "{") > 1000 { // the parser is slow on deep nests
			return nil
		}
		if yaml.Unmarshal(text, &list) != nil {
			_ = yaml.Unmarshal(text, &byNumber) // then it names nothing
		}
		for i, name := range list.Names {
			names[strconv.Itoa(i)] = tidy(name)
		}
		for i, name := range byNumber.Names {
			names[strconv.Itoa(i)] = tidy(name)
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
	return parseNames("", []byte(strings.ReplaceAll(classes, " ", "\n")), true)
}
