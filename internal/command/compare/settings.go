package compare

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/disk"
)

// Setting is a point of the grid; each of its seeds is a cell.
type Setting struct {
	Method  string  `json:"method"` // in a sweep, the values that differ, but for these two
	Epsilon float64 `json:"epsilon"`
	Share   float64 `json:"share"`
}

// tunedFolder has the tuned configs of a comparison's settings.
const tunedFolder = "tuned"

// budgetKeys decide how much noise there is.
var budgetKeys = []string{"privacy.epsilon", "data_share", "privacy.delta", "privacy.adjacency"}

// pointsOf lays the grid out.
func pointsOf(spec *config.CompareSpec) (points []*point, _ error) {
	if spec.Sweep == nil {
		for _, epsilon := range spec.Epsilons {
			for _, share := range spec.Shares {
				for _, method := range spec.Methods {
					points = append(points, &point{Setting: Setting{method, epsilon, share}})
				}
			}
		}
		return points, nil
	}
	for _, values := range spec.Sweep.Points {
		r, _ := spec.Sweep.Run(values) // the error becomes the point's problem
		p := &point{Setting: Setting{"", r.Privacy.Epsilon, r.DataShare}, swept: values, values: map[string]any{}}
		var others []string
		for _, o := range values {
			text := o.Value
			if slices.Contains([]string{"base", "guide.encoder", "direct.encoder", "evaluate.features"}, o.Key) {
				text = shortName(strings.Trim(text, `"`))
			}
			if p.values[o.Key] = text; json.Valid([]byte(text)) {
				p.values[o.Key] = json.RawMessage(text)
			}
			if slices.Contains(spec.Sweep.Keys, o.Key) && !slices.Contains(budgetKeys[:2], o.Key) {
				others = append(others, o.Key+"="+text)
			}
		}
		if p.Method = strings.Join(others, " "); p.Method == "" {
			p.Method = spec.Name
		}
		if slices.ContainsFunc(points, func(o *point) bool { return o.Setting == p.Setting }) {
			return nil, fmt.Errorf("two settings would both be called %s: give their folders different names", p.Method)
		}
		points = append(points, p)
	}
	return points, nil
}

// shortName names a model in results, which are handed on and name no folder.
func shortName(model string) string {
	if name, published := hub.Name(model); published {
		return name
	}
	if hub.IsRef(model) || model == "" {
		return model
	}
	return filepath.Base(model)
}

// missing is the error of a model that cannot be fetched. It ends the comparison, whose other cells would else spend their ε.
type missing struct{ error }

// Unwrap returns the cause.
func (m missing) Unwrap() error { return m.error }

// written is a point's run with the keys that the user has decided. scored is for a comparison's file.
func (g *Grid) written(p *point, scored bool) (r *config.RunSpec, err error) {
	if g.spec.Sweep != nil {
		r, err = g.spec.Sweep.Run(p.swept)
	} else if r, err = g.ofMethod(p, scored); err == nil {
		err = r.Validate()
	}
	if err == nil {
		if err = g.Fetch(r); err != nil {
			err = missing{err}
		}
	}
	return r, err
}

// settled is a point's whole run. Its adapters are those of the file's own ε and share, or of the grid's largest,
// so that more noise does not also mean another model.
func (g *Grid) settled(p *point, scored bool) (*config.RunSpec, error) {
	written, err := g.written(p, scored)
	if err != nil || !written.NeedsTuning() {
		return written, err
	}
	r, err := g.tune(written)
	if err != nil {
		return written, err
	}
	r.Evaluate.Baselines = g.spec.Evaluate.Baselines // no table shows them
	if g.TuneAdapters {
		return r, nil
	}
	usual := &point{Setting: p.Setting, swept: slices.DeleteFunc(slices.Clone(p.swept), func(o config.Override) bool { return slices.Contains(budgetKeys, o.Key) })}
	if g.spec.Sweep == nil {
		usual.Epsilon, usual.Share = slices.Max(g.spec.Epsilons), slices.Max(g.spec.Shares)
	}
	held, err := g.written(usual, scored)
	if err == nil {
		held, err = g.tune(held)
	}
	if err == nil {
		r.Adapter = held.Adapter
	}
	return r, err
}

// tune is draft.Tune, once for a folder. Were the values to follow a later release's rules, cells would spend their ε again.
func (g *Grid) tune(written *config.RunSpec) (*config.RunSpec, error) {
	source := disk.Find(written.Base, written.Data.Beside)
	base, err := runplan.LoadBase(written, source)
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256([]byte(written.Hash() + strings.Join(written.Decided(), " ") + runplan.BaseDigest(base) + shortName(written.Encoder())))
	path := filepath.Join(g.out, tunedFolder, fmt.Sprintf("%x.yaml", hash[:8]))
	if g.tuned[path] == nil && disk.Exists(path) {
		g.tuned[path], err = config.ReadRun(path)
	} else if g.tuned[path] == nil {
		g.tuned[path], err = draft.Tune(written, source)
	}
	if err != nil {
		delete(g.tuned, path)
		return nil, err
	}
	return written.WithTuned(g.tuned[path])
}

// keepTuned writes the tuned configs that the folder lacks.
func (g *Grid) keepTuned() error {
	for path, r := range g.tuned {
		if disk.Exists(path) {
			continue
		}
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), disk.Replace(path, r.Resolved(), 0o644)); err != nil {
			return rundir.Explain(path, err)
		}
	}
	return nil
}
