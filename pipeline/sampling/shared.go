package sampling

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// SharedFiles says where the files of a fine-tuned model are. Run alone
// suffices for a run of a base that is shipped; without Run, Adapter is needed.
// The other files lie beside it.
type SharedFiles struct {
	Run     string // a run's folder, or its share/ wherever it was copied
	Base    string // as in a config; "" finds it by its hash: see findBase
	Adapter string
	Encoder string // the folder of the guide's; "" finds it by its hash: see FindEncoder
}

// sharedModel is a fine-tuned model as whoever has the shared files knows it.
type sharedModel struct {
	*results.Recipe
	base        *pretrained.Base
	adapter     *adapter.Adapter
	files       map[string][]byte  // the adapter and those beside it, by their names in share/
	linked      *sampler.Generator // has their links, and no settings
	adapterHash string             // sha256 of the file
	share       string             // the folder of the adapter
}

// openShared reads a fine-tuned model and checks that its files belong
// together.
func openShared(files SharedFiles) (*sharedModel, error) {
	named, err := files.fromRun()
	if err != nil {
		return nil, err
	}
	if files.Adapter == "" {
		return nil, badOption("no fine-tuned model is given: give --run RUN, a run's folder or its share/, or --adapter FILE")
	}
	content, err := os.ReadFile(files.Adapter)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no adapter %s", files.Adapter)
	}
	if err != nil {
		return nil, err
	}
	recipe, baseHash, err := readRecipe(files.Adapter)
	if err != nil {
		return nil, err
	}
	m := &sharedModel{Recipe: recipe, adapterHash: sampler.Hash(content), share: filepath.Dir(files.Adapter)}
	if m.base, err = findBase(files, named, baseHash); err != nil {
		return nil, err
	}
	if m.base, err = m.base.ForThumbnails(m.Image, m.Thumbnail); err != nil {
		return nil, err
	}
	if m.adapter, err = adapter.Load(files.Adapter, m.base.Base); err != nil {
		return nil, err
	}
	if err := m.fits(); err != nil {
		return nil, fmt.Errorf("%s %w", files.Adapter, err)
	}
	if m.files, err = readReleased(m.share, m.Recipe); err != nil {
		return nil, err
	}
	m.files[AdapterFile] = content
	m.linked = &sampler.Generator{Base: m.base, Times: m.Times(), Classes: m.Classes, Settings: m.Sample}
	if m.linked.Encoder, err = files.openEncoder(m.Recipe); err != nil {
		return nil, err
	}
	if err := m.linked.Attach(method.Formats(), m.Recipe, m.files); err != nil {
		return nil, fmt.Errorf("%s: %w", m.share, err)
	}
	return m, m.verify()
}

// verify checks the files against the hashes in the statement, if one lies beside them. The run ids
// are not compared first: the damage may be in the adapter's.
func (m *sharedModel) verify() error {
	s, err := results.ReadStatement(m.share)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(m.files)) {
		if err == nil {
			err = s.CheckFile(name, m.files[name])
		}
	}
	return err
}

// readReleased reads the files that a recipe names from share.
func readReleased(share string, recipe *results.Recipe) (files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(recipe.Hashes())) {
		if !slices.ContainsFunc(method.Formats(), func(f sampler.Format) bool { return f.File == name }) {
			return nil, fmt.Errorf("the adapter is sampled with %q, which this dploda cannot read: use the one that wrote it", name)
		}
		path := filepath.Join(share, name)
		if files[name], err = os.ReadFile(path); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("the adapter needs more files, and %s is missing: copy it there from the run's share/", path)
		} else if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// RunOf returns the id of the run that made the adapter in a folder, "" if none lies there.
func RunOf(share string) (string, error) {
	path := filepath.Join(share, AdapterFile)
	if !disk.Exists(path) {
		return "", nil
	}
	recipe, _, err := readRecipe(path)
	if err != nil {
		return "", err
	}
	return recipe.RunID, nil
}

// readRecipe returns what an adapter's header says: how to sample, and the hash of its base.
func readRecipe(path string) (recipe *results.Recipe, baseHash string, _ error) {
	h, _, err := adapter.ReadHeader(path)
	if err != nil {
		return nil, "", err
	}
	if recipe, err = results.ParseRecipe(h.Sampling); err != nil {
		return nil, "", fmt.Errorf("%s %w", path, err)
	}
	return recipe, h.BaseHash, nil
}

// fits holds the recipe against the adapter and the base.
func (m *sharedModel) fits() error {
	switch {
	case m.adapter.Spec.Classes != len(m.Classes):
		return fmt.Errorf("names %d classes, but has %d", len(m.Classes), m.adapter.Spec.Classes)
	case m.Recipe.Autoencoder != m.base.Traits.Autoencoder:
		return fmt.Errorf("was trained with another autoencoder than base %s has (sha256 %.12q, not %.12q): give its run's base with --base", m.base.Source, m.Recipe.Autoencoder, m.base.Traits.Autoencoder)
	case m.Recipe.TextEncoder != m.base.Traits.TextEncoder:
		return fmt.Errorf("was trained with another text encoder or tokenizer than base %s has (sha256 %.12q, not %.12q): give its run's base with --base", m.base.Source, m.Recipe.TextEncoder, m.base.Traits.TextEncoder)
	case m.TimeRange[1] > m.base.Traits.Timesteps:
		return fmt.Errorf("has a time range up to %d, but its base has %d timesteps", m.TimeRange[1], m.base.Traits.Timesteps)
	}
	return nil
}

// fromRun fills in what a run's folder, or a copy of its share/, says, and returns the base
// that the run's config names, "" where there is none.
func (f *SharedFiles) fromRun() (base string, err error) {
	if f.Run == "" {
		return "", nil
	}
	if f.Adapter != "" {
		return "", badOption("--run says where the adapter is: leave --adapter out")
	}
	share := f.Run
	switch {
	case disk.Exists(f.Run, "share", results.ClassifierFile) && !disk.Exists(f.Run, "share", AdapterFile):
		return "", fmt.Errorf("the run in %s trained a classifier and no generator: its result is share/%s", f.Run, results.ClassifierFile)
	case disk.Exists(f.Run, "run.json"):
		mark := filepath.Join(f.Run, "run.json")
		content, err := disk.ReadAtMost(mark, config.MaxFile)
		if err != nil {
			return "", err
		}
		if _, err := rundir.ConfigHash(mark, content); err != nil {
			return "", err
		}
		if err := finetuned(f.Run); err != nil {
			return "", err
		}
		share = filepath.Join(f.Run, "share")
		if f.Base == "" {
			spec, err := config.ReadRun(filepath.Join(f.Run, "config.yaml"))
			if err != nil {
				return "", err
			}
			base = spec.Base
		}
	case !disk.Exists(f.Run):
		return "", fmt.Errorf("there is no run folder %s", f.Run)
	case disk.Exists(f.Run, "share", AdapterFile): // fetched from a cluster
		share = filepath.Join(f.Run, "share")
	case !disk.Exists(f.Run, AdapterFile):
		return "", fmt.Errorf("%s is neither a run's folder nor its share/: it has neither run.json nor %s", f.Run, AdapterFile)
	}
	f.Adapter = filepath.Join(share, AdapterFile)
	return base, nil
}

// finetuned refuses the folder of a run that has no model yet.
func finetuned(run string) error {
	if disk.Exists(run, "stages", rundir.StageFit) {
		return nil
	}
	at := "it has not begun to train"
	if disk.Exists(run, "metrics.jsonl") {
		m, err := rundir.ReadMetrics(filepath.Join(run, "metrics.jsonl"))
		if err != nil {
			return err
		}
		if m.Lines > 0 {
			at = fmt.Sprintf("it is at its stage %s, after %d released steps", rundir.StageFit, m.LastStep)
		}
	}
	return fmt.Errorf("the run in %s is not finished: %s; go on with it with the command that began it", run, at)
}

// key draws the run's own images or, with a seed, others.
func (m *sharedModel) key(seed *uint64) ([32]byte, error) {
	var id [16]byte
	if _, err := hex.Decode(id[:], []byte(m.RunID)); err != nil {
		return [32]byte{}, err
	}
	return sampler.Key(id, seed), nil
}
