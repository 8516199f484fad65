package pipeline

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dataset/drawn"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/internal/draft"
	"github.com/dploda/dploda/pipeline/internal/evaluate"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

// bystanders are the images that are always there beside the canaries.
const bystanders = 400

// AttackShare implements audit.WholeRun, with the settings that `dploda init` writes and a throw-away ledger.
// The attacker knows all candidate images, and reads share/ alone.
func AttackShare(ctx context.Context, present []bool, epsilon, delta float64, noise bool) (_ []float64, err error) {
	dir, err := os.MkdirTemp("", "dploda-audit-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	candidates := fewerClasses{drawn.Shapes(1, len(present)+bystanders), drawn.ShapeNames()[:4]}
	members := evaluate.Subset{Dataset: candidates}
	for i := range candidates.Len() {
		if i >= len(present) || present[i] {
			members.IDs = append(members.IDs, i)
		}
	}
	spec, err := defaultSpec(config.Data{
		Kind: config.KindIdx, Folder: filepath.Join(dir, "images"), Public: true, ClassNames: candidates.classes, NominalSize: len(present)/2 + bystanders,
	}, epsilon, delta)
	if err != nil {
		return nil, err
	}
	test := fewerClasses{drawn.Shapes(2, 16), candidates.classes}
	if err := errors.Join(dataset.WriteIdx(spec.Data.Folder, dataset.Train, members), dataset.WriteIdx(spec.Data.Folder, dataset.Test, test)); err != nil {
		return nil, err
	}
	opts := RunOptions{Out: filepath.Join(dir, "run"), State: filepath.Join(dir, "state"), OwnLedger: true}
	if !noise {
		opts.TestSeed, opts.noiseless = new(uint64(1)), true
	}
	if _, err := Run(ctx, spec, opts, nil); err != nil {
		return nil, err
	}
	scores, err := membership(ctx, filepath.Join(opts.Out, "share"), candidates)
	return scores[:len(present)], err
}

// defaultSpec draws few images and trains no classifier, since both only post-process the released files.
func defaultSpec(data config.Data, epsilon, delta float64) (*config.RunSpec, error) {
	spec, err := DemoSpec()
	if err != nil {
		return nil, err
	}
	base, err := pretrained.Load(spec.Base)
	if err == nil {
		base, err = base.ForThumbnails(spec.Image, nil)
	}
	if err != nil {
		return nil, err
	}
	spec.Data, spec.Privacy.Epsilon, spec.Privacy.Delta = data, epsilon, delta
	spec.Sample.Images, spec.Evaluate.Classifiers, spec.Evaluate.Features, spec.Evaluate.Baselines = 64, nil, "", false
	return spec, draft.Recommend(spec, base)
}

// membership sums the scores of the methods' attacks on their files.
func membership(ctx context.Context, share string, candidates dataset.Dataset) ([]float64, error) {
	total := make([]float64, candidates.Len())
	for _, m := range runplan.Methods {
		if m.Membership == nil {
			continue
		}
		file, err := os.ReadFile(filepath.Join(share, m.Format.File))
		if err != nil {
			return total, err
		}
		scores, err := m.Membership(ctx, file, candidates, choice.Current())
		if err != nil {
			return total, err
		}
		for i, s := range scores {
			total[i] += s
		}
	}
	return total, nil
}

// removeNoise leaves one grid unit: no mechanism has less.
func removeNoise(mechanisms []plan.Mechanism) {
	for i := range mechanisms {
		mechanisms[i].SigmaInt = 1
	}
}
