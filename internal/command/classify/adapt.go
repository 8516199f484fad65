package classify

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/system/disk"
)

// labelsFile gives the images of a folder their labels, in place of a subfolder for each class.
const labelsFile = "labels.csv"

// adapt changes the classifier, and saves it unless save is "".
func (f *File) adapt(ctx context.Context, c linearmodel.Classifier, folder, save string) error {
	data, names, err := f.read(folder)
	if err != nil {
		return err
	}
	rows, err := f.labelsOf(folder, names)
	if err != nil {
		return fmt.Errorf("%s: %w", folder, err)
	}
	var inputs [][]float32
	if err := c.EachInput(ctx, data, dataset.AllStudies(data), func(input []float32) { inputs = append(inputs, slices.Clone(input)) }); err != nil {
		return err
	}
	if c.Adapt(inputs, rows); save == "" {
		return nil
	}
	content, err := c.Encode()
	if err != nil {
		return err
	}
	return disk.Write(save, content)
}

// labelsOf returns each image's values.
func (f *File) labelsOf(folder string, names []string) (rows []attributes.Row, _ error) {
	table, err := readTable(filepath.Join(folder, labelsFile))
	if errors.Is(err, fs.ErrNotExist) {
		table, err = [][]string{{"", f.Labels[0].Name}}, nil
		for _, name := range names {
			class, _, within := strings.Cut(name, "/")
			if !within {
				return nil, fmt.Errorf("%s has no label: put each image into a subfolder with its class's name, or add a %s", name, labelsFile)
			}
			table = append(table, []string{name, class})
		}
	}
	if err != nil {
		return nil, err
	}
	index := map[string]int{}
	for i, name := range names {
		index[name], rows = i, append(rows, slices.Repeat(attributes.Row{attributes.Unknown}, len(f.Labels)))
	}
	var labels []string
	for _, l := range f.Labels {
		labels = append(labels, l.Name)
	}
	for column, name := range table[0] {
		label := indexOf(labels, name)
		if column == 0 || label < 0 && strings.HasSuffix(name, probabilitySuffix) {
			continue
		}
		if label < 0 {
			return nil, fmt.Errorf("%s has the column %q: after the images' names, its columns must be among %q", labelsFile, name, labels)
		}
		for _, line := range table[1:] {
			image, found := index[line[0]]
			value := indexOf(f.Labels[label].Values, line[column])
			switch {
			case !found:
				return nil, fmt.Errorf("%s names %q, which is no image in the folder", labelsFile, line[0])
			case value < 0 && line[column] != "":
				return nil, fmt.Errorf("%s has the label %q, and the classifier knows only %q", line[0], line[column], f.Labels[label].Values)
			}
			rows[image][label] = int16(value) // an empty cell is attributes.Unknown
		}
	}
	for label := range labels {
		known := slices.DeleteFunc(slices.Clone(rows), func(row attributes.Row) bool { return row[label] == attributes.Unknown })
		if slices.ContainsFunc(known, func(row attributes.Row) bool { return row[label] != known[0][label] }) {
			return rows, nil
		}
	}
	return nil, errors.New("adapting needs labelled images of at least two classes, or of two values of a label")
}

// readTable returns a header and rows of the same length.
func readTable(path string) ([][]string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	table, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(string(content), "\ufeff"))).ReadAll()
	if err == nil && len(table) == 0 {
		err = errors.New("it is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", labelsFile, err)
	}
	return table, nil
}

// indexOf finds a name, whose accents may be characters of their own, or which may have the apostrophe that Result.Text puts before a formula.
func indexOf(names []string, name string) int {
	name = norm.NFC.String(name)
	return slices.IndexFunc(names, func(known string) bool {
		known = norm.NFC.String(known)
		return known == name || "'"+known == name
	})
}
