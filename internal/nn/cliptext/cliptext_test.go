package cliptext

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// fixture has a small pipeline, and what transformers makes of some prompts. pipeline/sampling compares other shapes, and
// the files of transformers 4.
const fixture = "../../../model/pretrained/testdata/prompted"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTokensAndStatesAreThoseOfTransformers(t *testing.T) {
	e, err := Load(filepath.Join(fixture, "base"))
	must(t, err)
	tensors, metadata, err := safetensors.Read(filepath.Join(fixture, "golden.safetensors"))
	must(t, err)
	golden, prompts := map[string][]float32{}, []string{}
	for _, tensor := range tensors {
		golden[tensor.Name] = tensor.Data
	}
	must(t, json.Unmarshal([]byte(metadata["prompts"]), &prompts))
	tokens, _ := e.Shape()
	for i, want := range slices.Collect(slices.Chunk(golden["ids"], tokens)) {
		if got := e.Tokens(prompts[i]); !slices.EqualFunc(got, want, func(a int, b float32) bool { return a == int(b) }) {
			t.Errorf("%q has the tokens\n%v, not\n%v", prompts[i], got, want)
		}
	}
	// More prompts than lanes come first.
	states, err := e.Embed(append(strings.Split("abcdefghijklmno", ""), prompts[:4]...))
	must(t, err)
	for i, got := range states[len(states)-len(golden["states"]):] {
		if want := golden["states"][i]; !(math.Abs(float64(got-want)) < 2e-5) {
			t.Fatalf("state %d is %g, not %g", i, got, want)
		}
	}
}

func TestWhatIsSavedIsTheSameEncoderAndFaultsAreNamed(t *testing.T) {
	e, err := Load(filepath.Join(fixture, "base"))
	must(t, err)
	for _, c := range []struct{ file, old, new, want string }{
		{ConfigPath, "", "", ""},
		{ConfigPath, `"clip_text_model"`, `"t5"`, `model_type is "t5"`},
		{ConfigPath, `"quick_gelu"`, `"relu"`, `hidden_act is "relu"`},
		{ConfigPath, `"num_attention_heads": 2`, `"num_attention_heads": 3`, "does not divide hidden_size"},
		{ConfigPath, `"num_hidden_layers": 2`, `"num_hidden_layers": 3`, "config and weights do not belong together"},
		{ConfigPath, `"vocab_size": 525`, `"vocab_size": 500`, "ids outside the 500 rows"},
		{ConfigPath, `{`, `{"use_attention_mask": true,`, "use_attention_mask"},
		{settingsFile, `"pad_token": "<|endoftext|>"`, `"pad_token": "<pad>"`, `lacks the special token "<pad>"`},
		{wholeFile, `{`, `[`, "tokenizer.json is damaged"},
	} {
		folder := t.TempDir()
		must(t, e.Save(folder))
		must(t, os.WriteFile(filepath.Join(folder, c.file), bytes.Replace(e.texts[c.file], []byte(c.old), []byte(c.new), 1), 0o644))
		again, err := Load(folder)
		if c.want == "" && (err != nil || again.Hash != e.Hash) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("with %s: %v, want %q", c.new, err, c.want)
		}
	}
}

func TestTheOtherPartsOfCLIPArePassedOver(t *testing.T) {
	e, err := Load(filepath.Join(fixture, "base"))
	must(t, err)
	folder := t.TempDir()
	must(t, e.Save(folder))
	tensors := slices.Clone(e.tensors)
	for _, name := range []string{
		"logit_scale", "text_projection.weight", "text_projection.bias", "visual_projection.weight",
		"vision_model.encoder.layers.0.mlp.fc1.bias", "vision_model.embeddings.class_embedding",
	} {
		tensors = append(tensors, safetensors.Tensor{Name: name, Dims: []int{1}, Data: []float32{1}})
	}
	must(t, safetensors.Write(filepath.Join(folder, WeightsPath), tensors, nil))
	again, err := Load(folder)
	if err != nil || again.Hash != e.Hash {
		t.Errorf("it is another encoder (%v)", err)
	}
	whole := slices.Concat([]byte(`{"model_type": "clip", "text_config": `), e.texts[ConfigPath], []byte("}"))
	if c, err := parseConfig(whole); err != nil || c.Width != e.config.Width {
		t.Errorf("the config of a whole CLIP gives %+v (%v)", c, err)
	}
}
