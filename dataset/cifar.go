package dataset

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/format/plaintext"
)

// CIFAR's images (Krizhevsky, "Learning Multiple Layers of Features from Tiny
// Images", 2009): 32x32 RGB, channel, row, column.
const (
	cifarSide  = 32
	cifarBytes = 3 * cifarSide * cifarSide
)

// cifarFiles are the binary batches of a split, the number of label bytes
// before each image and the file with the classes' names. CIFAR-100 has two
// labels, coarse and fine, of which the fine one is taken.
func (p arrayFolder) cifarFiles(split Split) (files []string, labels int, names string) {
	patterns := map[Split][2]string{Train: {"data_batch_*.bin", "train.bin"}, Test: {"test_batch.bin", "test.bin"}}[split]
	for i, pattern := range patterns {
		matches, _ := fs.Glob(p.FS, pattern) // the patterns are well formed
		if len(matches) > 0 {
			return matches, i + 1, []string{"batches.meta.txt", "fine_label_names.txt"}[i]
		}
	}
	return nil, 0, ""
}

func (p arrayFolder) readCIFAR(files []string, labels int) (*labelled, error) {
	l := &labelled{c: 3, h: cifarSide, w: cifarSide, pixels: &spool.Buffer{}}
	for _, name := range files {
		f, _, err := p.file(name)
		if err != nil {
			return nil, err
		}
		err = l.appendCIFAR(bufio.NewReaderSize(f, 1<<16), labels)
		f.Close()
		if err != nil {
			return nil, fmt.Errorf("%s is not a readable CIFAR batch: %w", p.At(name), err)
		}
	}
	if len(l.labels) == 0 {
		return nil, fmt.Errorf("%s holds no images", p.At(files[0]))
	}
	return l, nil
}

func (l *labelled) appendCIFAR(r io.Reader, labels int) error {
	record := make([]byte, labels+cifarBytes)
	for {
		switch _, err := io.ReadFull(r, record); {
		case err == io.EOF:
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("its length is no multiple of %d bytes, the %d of the label and 3072 of an image", len(record), labels)
		case err != nil:
			return err
		}
		l.labels = append(l.labels, uint16(record[labels-1]))
		l.pixels.Write(record[labels:])
	}
}

// readNames reads class names, one a line, without empty lines at the end; nil
// if there is no such file.
func (p arrayFolder) readNames(file string) ([]string, error) {
	f, _, err := p.file(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	const most = 16 << 20
	content, err := io.ReadAll(io.LimitReader(f, most+1))
	if err != nil {
		return nil, err
	}
	if content, err = plaintext.Decode(content); err != nil {
		return nil, fmt.Errorf("%s %w", p.At(file), err)
	}
	text := strings.ReplaceAll(string(content), "\r\n", "\n")
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if len(lines) > maxClasses || len(content) > most {
		return nil, fmt.Errorf("%s names more than %d classes", p.At(file), maxClasses)
	}
	return lines, nil
}
