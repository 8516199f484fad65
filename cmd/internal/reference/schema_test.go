package reference_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// TestSchemas take every example, and refuse what an editor should mark. It is not among the
// tests of cmd/dploda, whose hundreds of processes would each initialize the validator.
func TestSchemas(t *testing.T) {
	compiler := jsonschema.NewCompiler()
	validate := func(kind string, text []byte) error {
		schema, err := compiler.Compile(filepath.Join("..", "..", "..", "docs", "reference", kind+".schema.json"))
		if err != nil {
			t.Fatal(err)
		}
		// Editors read YAML 1.2, in which 1e-5 is a number.
		asJSON, err := yaml.YAMLToJSON(exponent.ReplaceAll(text, []byte("$1.0e")))
		if err != nil {
			t.Fatal(err)
		}
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
		if err != nil {
			t.Fatal(err)
		}
		return schema.Validate(value)
	}
	examples, _ := filepath.Glob(filepath.Join("..", "..", "..", "examples", "*.yaml"))
	for _, path := range append(examples, filepath.Join("..", "..", "dploda", "testdata", "tiny.yaml")) {
		kind, _, _ := strings.Cut(filepath.Base(path), "-")
		if kind != "pretrain" && kind != "compare" {
			kind = "run"
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := validate(kind, text); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	for _, wrong := range []string{"finetune: {stesp: 3}", "finetune: {steps: many}", "adapter: {kind: lada}", "privacy: 10"} {
		if validate("run", []byte(wrong)) == nil {
			t.Errorf("%s is valid", wrong)
		}
	}
}

var exponent = regexp.MustCompile(`(\s\d)e`)
