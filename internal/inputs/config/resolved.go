package config

import (
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"

	"github.com/goccy/go-yaml"
)

// Resolved returns the run as a complete config file, which gives the same run wherever it is read (see textOf).
func (r *RunSpec) Resolved() []byte { return marshal(r.text(sameRun)) }

// Shareable is the part of the resolved config that may leave with the results:
// how the run trained, sampled and was evaluated. It names no folder, no domain
// and no file.
func (r *RunSpec) Shareable() []byte {
	part := *r
	part.Privacy.Domain, part.Evaluate.Features = "", ""
	part.hideEncoderFolder()
	public := append([]string{"seed", "privacy", "mixture", "guide", "adapter", "finetune", "sample", "evaluate", "data_share", "score", "labels"}, supersededKeys...)
	if r.Direct != nil {
		public = []string{"seed", "privacy", "direct", "finetune", "data_share", "score"}
	}
	text := onlyKeys(part.text(sameRun), public)
	for i, item := range text {
		if item.Key == "finetune" && r.Direct.OnFeatures() {
			text[i].Value = onlyKeys(item.Value.(yaml.MapSlice), guideFinetuneKeys)
		}
	}
	return marshal(text)
}

// DiffersFrom returns the keys in which r.Shareable() differs from shareable, a text that Shareable returned earlier.
func (r *RunSpec) DiffersFrom(shareable string) []string {
	var then, now any
	_ = yaml.Unmarshal([]byte(shareable), &then) // a damaged text differs in all keys
	_ = yaml.Unmarshal(r.Shareable(), &now)
	return differingKeys("", then, now)
}

func differingKeys(path string, a, b any) (keys []string) {
	if reflect.DeepEqual(a, b) {
		return nil
	}
	first, isSection := a.(map[string]any)
	second, both := b.(map[string]any)
	if path != "" && !(isSection && both) {
		return []string{path[1:]}
	}
	for key := range first {
		keys = append(keys, differingKeys(path+"."+key, first[key], second[key])...)
	}
	for key := range second {
		if _, seen := first[key]; !seen {
			keys = append(keys, (path + "." + key)[1:])
		}
	}
	slices.Sort(keys)
	return keys
}

func onlyKeys(text yaml.MapSlice, keys []string) yaml.MapSlice {
	return slices.DeleteFunc(text, func(item yaml.MapItem) bool { return !slices.Contains(keys, item.Key.(string)) })
}

// Resolved returns the pre-training as a complete config file.
func (p *PretrainSpec) Resolved() []byte { return marshal(p.text(samePretrain)) }

// Hash identifies what the run computes, in every version of dploda. It leaves out the keys that may change when the
// run is resumed: the owner's notice, workers, checkpoint_every, data.skip_checks and all paths. A resumed run
// checks separately that the contents of those files are unchanged.
func (r *RunSpec) Hash() string {
	return hash(r.text(func(r RunSpec) RunSpec {
		r.Workers, r.CheckpointEvery, r.Data.SkipChecks = Workers{}, 0, nil
		r.Base, r.Data.Folder, r.Data.Units, r.Data.Manifest, r.Evaluate.Features = "", "", "", "", ""
		r.Data.Cohort = ""
		r.clearNotice()
		r.NameEncoder(elsewhere)
		r.Sites = r.Sites.hashed()
		return r
	}))
}

// Hash identifies what the pre-training computes. It leaves out grids and knowledge, which do not change the network,
// and the paths in start and autoencoder.from.
func (p *PretrainSpec) Hash() string {
	text := p.text(func(p PretrainSpec) PretrainSpec {
		p.Start, p.Knowledge = "", nil
		if p.Autoencoder != nil && p.Autoencoder.From != "" {
			p.Autoencoder = &Autoencoder{From: elsewhere}
		}
		return p
	})
	return hash(slices.DeleteFunc(text, func(key yaml.MapItem) bool { return key.Key == "grids" }))
}

func sameRun(r RunSpec) RunSpec                { return r }
func samePretrain(p PretrainSpec) PretrainSpec { return p }

// text returns the canonical text of the run. part clears the keys that are to be left out; it is applied to the
// defaults too.
func (r *RunSpec) text(part func(RunSpec) RunSpec) yaml.MapSlice {
	return textOf(part(*r), part(withSections(defaultRun())), FrozenRunKeys)
}

func (p *PretrainSpec) text(part func(PretrainSpec) PretrainSpec) yaml.MapSlice {
	return textOf(part(*p), part(withSections(defaultPretrain())), FrozenPretrainKeys)
}

func marshal(text yaml.MapSlice) []byte {
	b, err := yaml.Marshal(text)
	if err != nil {
		panic(err) // plain values always encode
	}
	return b
}

func hash(text yaml.MapSlice) string {
	sum := sha256.Sum256(marshal(text))
	return hex.EncodeToString(sum[:])
}
