package reference

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestEveryKeyIsDescribedByASentence(t *testing.T) {
	src, err := parseSource(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	run, pretrain, compare := config.Defaults()
	for _, k := range slices.Concat(config.Keys(run), config.Keys(pretrain), config.Keys(compare)) {
		if text := src.meaning(k); !strings.HasPrefix(text, code(k.Path)+" ") || !strings.HasSuffix(text, ".") {
			t.Errorf("the comment of %s must be a sentence that begins with its Go name, not %q", k.Path, text)
		}
	}
}
