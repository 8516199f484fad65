package cliptext

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gomlx/go-huggingface/tokenizers/hftokenizer"
)

// A tokenizer has its vocabulary in wholeFile, or in vocabularyFile and mergesFile.
const (
	wholeFile      = "tokenizer/tokenizer.json"
	vocabularyFile = "tokenizer/vocab.json"
	mergesFile     = "tokenizer/merges.txt"
	settingsFile   = "tokenizer/tokenizer_config.json"
	specialFile    = "tokenizer/special_tokens_map.json"
	addedFile      = "tokenizer/added_tokens.json"
)

// tokenizer is the library's byte-level BPE, set up as transformers' CLIPTokenizer is.
type tokenizer struct {
	words           *hftokenizer.Tokenizer
	added           map[string]int // ids by their texts
	begin, end, pad int
	length          int
}

// token is a text, which files give as a string or as an object's content.
type token string

func (t *token) UnmarshalJSON(content []byte) error {
	if json.Unmarshal(content, (*string)(t)) == nil {
		return nil
	}
	return json.Unmarshal(content, &struct{ Content *token }{t})
}

// settings is tokenizer_config.json.
type settings struct {
	Begin   token                          `json:"bos_token"`
	End     token                          `json:"eos_token"`
	Pad     token                          `json:"pad_token"`
	Unknown token                          `json:"unk_token"`
	Length  float64                        `json:"model_max_length"` // 1e30 stands for none
	Added   map[int]hftokenizer.AddedToken `json:"added_tokens_decoder"`
}

// steps is what CLIPTokenizer does before BPE, whatever its files say. İ is the one letter whose small form is two, which Go's lacks.
const steps = `{
"normalizer": {"type": "Sequence", "normalizers": [{"type": "NFC"}, {"type": "Replace", "pattern": {"Regex": "\\s+"}, "content": " "},
	{"type": "Replace", "pattern": {"String": "\u0130"}, "content": "i\u0307"}, {"type": "Lowercase"}]},
"pre_tokenizer": {"type": "Sequence", "pretokenizers": [
	{"type": "Split", "behavior": "Removed", "invert": true, "pattern": {"Regex":
		"<\\|startoftext\\|>|<\\|endoftext\\|>|'s|'t|'re|'ve|'m|'ll|'d|[\\p{L}]+|[\\p{N}]|[^\\s\\p{L}\\p{N}]+"}},
	{"type": "ByteLevel", "add_prefix_space": false, "use_regex": true}]}}`

func newTokenizer(files map[string][]byte, c config) (*tokenizer, error) {
	s, whole, err := readTokenizer(files)
	if err != nil {
		return nil, err
	}
	ids := whole.Model.Vocab
	for _, added := range whole.AddedTokens {
		ids[added.Content] = added.ID
	}
	for _, special := range []token{s.Begin, s.End, s.Pad, s.Unknown} {
		id, ok := ids[string(special)]
		if !ok {
			return nil, fmt.Errorf("its tokenizer's vocabulary lacks the special token %.80q", special)
		}
		if !slices.ContainsFunc(whole.AddedTokens, func(t hftokenizer.AddedToken) bool { return t.ID == id }) {
			whole.AddedTokens = append(whole.AddedTokens, hftokenizer.AddedToken{ID: id, Content: string(special), Special: true})
		}
	}
	if all := slices.Collect(maps.Values(ids)); slices.Min(all) < 0 || slices.Max(all) >= c.Vocabulary {
		return nil, fmt.Errorf("its tokenizer has ids outside the %d rows of its text encoder: they do not belong together", c.Vocabulary)
	}
	t := &tokenizer{begin: ids[string(s.Begin)], end: ids[string(s.End)], pad: ids[string(s.Pad)], length: c.Positions}
	t.added = map[string]int{}
	for _, added := range whole.AddedTokens {
		if !added.Normalized || added.Content == strings.ToLower(added.Content) { // diffusers looks others up in small letters, in vain
			t.added[added.Content] = added.ID
		}
	}
	if s.Length >= 2 && s.Length < float64(c.Positions) {
		t.length = int(s.Length)
	}
	words := &hftokenizer.TokenizerJSON{AddedTokens: whole.AddedTokens}
	if err := json.Unmarshal([]byte(steps), words); err != nil {
		return nil, err
	}
	words.Model = hftokenizer.Model{Type: "BPE", Vocab: ids, Merges: whole.Model.Merges, UnkToken: string(s.Unknown), EndOfWordSuffix: "</w>"}
	t.words, err = hftokenizer.NewFromStruct(nil, words)
	return t, err
}

// readTokenizer returns the settings, and the vocabulary with its merges and added tokens.
func readTokenizer(files map[string][]byte) (s settings, whole hftokenizer.TokenizerJSON, err error) {
	read := func(name string, into any) {
		if content, ok := files[name]; ok && err == nil {
			if err = json.Unmarshal(content, into); err != nil {
				err = fmt.Errorf("%s is damaged: %w", name, err)
			}
		}
	}
	s = settings{Begin: "<|startoftext|>", End: "<|endoftext|>", Pad: "<|endoftext|>", Unknown: "<|endoftext|>"}
	added := map[string]int{}
	if read(settingsFile, &s); s.Added == nil { // the older form, in which Stable Diffusion 2 has its own pad_token
		read(specialFile, &s)
		read(addedFile, &added)
	}
	if read(wholeFile, &whole); files[wholeFile] == nil && files[mergesFile] != nil {
		read(vocabularyFile, &whole.Model.Vocab)
		for line := range strings.Lines(string(files[mergesFile])) {
			if !strings.HasPrefix(line, "#version") {
				whole.Model.Merges = append(whole.Model.Merges, strings.TrimRight(line, "\r\n"))
			}
		}
	}
	for id, t := range s.Added {
		t.ID = id
		whole.AddedTokens = append(whole.AddedTokens, t)
	}
	for content, id := range added {
		whole.AddedTokens = append(whole.AddedTokens, hftokenizer.AddedToken{ID: id, Content: content, Normalized: true})
	}
	slices.SortStableFunc(whole.AddedTokens, func(a, b hftokenizer.AddedToken) int { return cmp.Compare(a.ID, b.ID) })
	if err == nil && len(whole.Model.Vocab) == 0 {
		err = fmt.Errorf("it has no vocabulary in %s, nor in %s with %s: copy the whole pipeline", wholeFile, vocabularyFile, mergesFile)
	}
	return s, whole, err
}

// split returns all of a prompt's tokens. Textual inversion stores a word of several vectors as WORD, WORD_1 and so on,
// and diffusers' maybe_convert_prompt puts them all in the word's place.
func (t *tokenizer) split(prompt string) []int {
	ids := t.words.Encode(prompt)
	for _, word := range slices.Sorted(maps.Keys(t.added)) {
		if !slices.Contains(ids, t.added[word]) {
			continue
		}
		all := word
		for i := 1; ; i++ {
			next := fmt.Sprintf("%s_%d", word, i)
			if _, ok := t.added[next]; !ok {
				break
			}
			all += " " + next
		}
		prompt = strings.ReplaceAll(prompt, word, all)
	}
	return t.words.Encode(prompt)
}

// encode pads or cuts a prompt to the length, as Stable Diffusion's pipeline does.
func (t *tokenizer) encode(prompt string) []int {
	words := t.split(prompt)
	ids := slices.Concat([]int{t.begin}, words[:min(len(words), t.length-2)], []int{t.end})
	return append(ids, slices.Repeat([]int{t.pad}, t.length-len(ids))...)
}
