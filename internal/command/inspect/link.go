package inspect

import (
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/system/disk"
)

// linkFacts is a file that takes part in sampling, as its method describes it.
type linkFacts struct {
	header
	Description string `json:"description"`
}

func (f *linkFacts) title() string { return f.Description }

// describeLink is nil where no method can read the file.
func describeLink(path string) facts {
	const maxBytes = 1 << 28 // larger ones are networks
	content, err := disk.ReadAtMost(path, maxBytes)
	if err != nil {
		return nil
	}
	for _, f := range method.Formats() {
		if text, err := f.Describe(content); err == nil {
			return &linkFacts{header{strings.TrimSuffix(f.File, filepath.Ext(f.File)), path}, text}
		}
	}
	return nil
}
