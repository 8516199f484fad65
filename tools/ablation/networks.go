package main

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/images"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline"
	"github.com/dploda/dploda/pipeline/pretraining"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/pipeline/watch"
)

// What the networks of the rows are given: minutes on two cores.
const (
	taughtImages  = 10_000
	taughtPasses  = 64_000
	finetuneBatch = 1024
	finetuneSteps = 60
)

func (s *study) ownBase(context.Context) (string, error) { return s.ours.Base.Source, nil }

// nearestBase has the private classes. The embedding of each is the mean of those of the public
// classes of its surest chosen images.
func (s *study) nearestBase(context.Context) (string, error) {
	const table, surest = unet.ClassEmbedding + ".weight", 100
	folder, b := filepath.Join(s.work, "nearest"), s.ours.Base
	if _, err := pretrained.Load(folder); err == nil {
		return folder, nil
	}
	public := slices.Collect(slices.Chunk(b.Tensor(table), len(b.Tensor(table))/b.Config.NumClassEmbeds))
	var rows []float32
	for _, ids := range s.ours.Teaching.Teacher.Choose(b.Public.Features).ByClass {
		row := make([]float32, len(public[0]))
		ids = ids[:min(surest, len(ids))]
		for _, id := range ids {
			for k, v := range public[b.Public.Label(id)] {
				row[k] += v / float32(len(ids))
			}
		}
		rows = append(rows, row...)
	}
	c := b.Config
	c.NumClassEmbeds = len(s.ours.Classes) + 1
	tensors := []safetensors.Tensor{{Name: table, Dims: []int{c.NumClassEmbeds, len(public[0])}, Data: append(rows, public[len(public)-1]...)}}
	for _, p := range b.Parameters() {
		if p.Name != table {
			tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: b.Tensor(p.Name)})
		}
	}
	network, err := unet.FromTensors(c, tensors)
	if err != nil {
		return "", err
	}
	return folder, (&pretrained.Base{Base: network, Traits: b.Traits}).Save(folder)
}

// taughtBase is nearestBase after more pre-training, on chosen images under their private classes.
func (s *study) taughtBase(ctx context.Context) (string, error) {
	const file = "chosen.npz"
	folder := filepath.Join(s.work, "taught")
	if _, err := pretrained.Load(folder); err == nil {
		return folder, nil
	}
	spec, err := config.LoadPretrain(s.pretrain)
	if err != nil {
		return "", err
	}
	if spec.Start, err = s.nearestBase(ctx); err != nil {
		return "", err
	}
	chosen, err := s.handedOut(ctx, taughtImages, 0)
	if err != nil {
		return "", err
	}
	if err := images.WriteNPZ(filepath.Join(s.work, file), chosen); err != nil {
		return "", err
	}
	spec.Data = config.Data{Kind: config.KindNPZ, Public: true, Folder: s.work, Images: []string{file}, ClassNames: s.ours.Classes}
	spec.Knowledge, spec.Train.Images, spec.Train.EMA, spec.Train.Warmup = nil, taughtPasses, 0.99, 50
	return folder, pretraining.Run(ctx, spec, pretraining.Options{Out: folder}, watch.Quiet{})
}

// drawFromBase draws the private classes from a base that has them.
func (s *study) drawFromBase(ctx context.Context, folder string) (_ dataset.Dataset, err error) {
	g := *s.ours
	g.Adapter, g.Teaching = nil, nil
	if g.Base, err = pretrained.Load(folder); err != nil {
		return nil, err
	}
	return g.Sample(ctx, s.images)
}

// finetune is DP-LoDA on a base, with the ε that the run gave its clusters.
func (s *study) finetune(ctx context.Context, base string) (*sampling.Generator, error) {
	spec, out := *s.spec, filepath.Join(s.work, "run-"+filepath.Base(base))
	spec.Base, spec.Adapter.BaseClasses = base, base != s.ours.Base.Source
	spec.Privacy.Epsilon, spec.Teacher, spec.Distill = s.spec.Distill.Epsilon, nil, nil
	spec.Finetune.Batch, spec.Finetune.Steps = finetuneBatch, finetuneSteps
	spec.Sample.Images, spec.Evaluate.Classifiers = sampling.GridColumns*len(s.ours.Classes), nil
	if _, err := pipeline.Run(ctx, &spec, pipeline.RunOptions{Out: out, Data: s.data, OwnLedger: true}, nil); err != nil && !errors.Is(err, pipeline.ErrComplete) {
		return nil, err
	}
	return sampling.Open(sampling.SharedFiles{Run: out, Base: base})
}
