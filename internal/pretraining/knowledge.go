package pretraining

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/model/pretrained"
)

// KnowledgeOptions are what AddKnowledge takes besides a config.
type KnowledgeOptions struct {
	Base    string // the folder of the base
	Out     string // where a copy of it gets the knowledge; "": the base itself does
	Data    string // takes the place of the config's folder
	State   string // the site's state folder, whose private images are refused; "" for none
	Threads int    // 0: all cores
}

// AddKnowledge puts beside the network of a finished base what a config's section knowledge
// asks for, in the place of what lay there.
func AddKnowledge(ctx context.Context, spec *config.PretrainSpec, opts KnowledgeOptions, obs watch.Observer) error {
	if spec.Knowledge == nil {
		return errors.New("the config has no section knowledge: it says what a base is to bring along, for example knowledge.encoder")
	}
	network, err := loadEncoder(spec)
	if err != nil {
		return err
	}
	base, err := pretrained.Load(opts.Base)
	if err != nil {
		return err
	}
	folder := opts.Out
	if folder == "" {
		if folder, err = pretrained.NetworkFolder(opts.Base); err != nil {
			return err
		}
	} else if disk.Exists(folder) {
		return fmt.Errorf("%s is there already; choose another --out", folder)
	}
	base.Encoder, base.Public = nil, nil
	if err := addKnowledge(ctx, spec, network, Options{Data: opts.Data, State: opts.State, Threads: opts.Threads}, choice.Current(), base, obs); err != nil {
		return err
	}
	if opts.Out != "" {
		return base.Save(opts.Out)
	}
	return base.SaveKnowledge(folder)
}

// The encoder that needs no file, and the side at which it sees images unless a config says.
const (
	builtinEdges = "builtin:edges"
	edgesSide    = 28
)

// loadEncoder reads the network that the config names; nil without one.
func loadEncoder(spec *config.PretrainSpec) (n *encoder.Network, err error) {
	k := spec.Knowledge
	if k == nil || k.Encoder == "" {
		return nil, nil
	}
	path := disk.Find(k.Encoder, spec.Data.Beside)
	info, err := os.Stat(path)
	switch {
	case k.Encoder == builtinEdges:
		n, err = encoder.Edges(cmp.Or(k.Side, edgesSide))
	case err != nil:
	case info.IsDir():
		n, err = encoder.Load(path, cmp.Or(k.Side, encoder.DefaultSide))
	case k.Side != 0:
		err = fmt.Errorf("%s was trained on images of one size, to which others are scaled: leave out knowledge.side", path)
	default:
		n, err = loadCNN(path)
	}
	if err != nil {
		return nil, fmt.Errorf("knowledge.encoder: %w", err)
	}
	if k.Stages == 0 {
		return n, nil
	}
	if n, err = n.Cut(k.Stages); err != nil {
		return nil, fmt.Errorf("knowledge.stages: %w", err)
	}
	return n, nil
}

func loadCNN(path string) (*encoder.Network, error) {
	content, err := disk.ReadAtMost(path, classifier.MaxFeatures)
	if err != nil {
		return nil, err
	}
	features, err := classifier.ParseFeatures(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return encoder.OfCNN(features)
}

// addKnowledge gives a base what the config says, out of the public images as they are.
func addKnowledge(ctx context.Context, spec *config.PretrainSpec, network *encoder.Network, opts Options, dev device.Device, base *pretrained.Base, obs watch.Observer) error {
	plain := *spec
	plain.Classes, plain.BroadClasses, plain.Train.Handwriting = "", nil, nil
	obs.Stage("read the public images")
	data, err := OpenBeside(opts.State, &plain, opts.Data, obs)
	if err != nil {
		return err
	}
	k := spec.Knowledge
	if k.Images > data.Len() {
		return fmt.Errorf("knowledge.images is %d, and the data set has %d images", k.Images, data.Len())
	}
	kept := evenly(data, k.Images)
	if k.Images > 0 {
		if base.Public, err = pretrained.NewPublicImages(data, kept, k.Source, k.Licence); err != nil {
			return fmt.Errorf("knowledge.images: %w", err)
		}
	}
	if network == nil {
		return nil
	}
	if opts.Threads < 1 {
		opts.Threads = runtime.NumCPU()
	}
	obs.Stage(stageEncode)
	var vectors [][]float32
	if base.Encoder, vectors, err = encoder.Fit(ctx, dev, opts.Threads, network, &watched{Dataset: data, obs: obs}); err != nil {
		return fmt.Errorf("knowledge.encoder: %w", err)
	}
	if p := base.Public; p != nil {
		p.Encoder = base.Encoder.Hash
		for _, id := range kept {
			p.Features = append(p.Features, vectors[id])
		}
	}
	obs.Note(fmt.Sprintf("the encoder %s tells %d features of an image", base.Encoder.Name, base.Encoder.Dimensions()))
	return nil
}

const stageEncode = "encode"

// evenly picks n images, as many of each class as there are, in the data's order.
func evenly(data dataset.Dataset, n int) []int {
	byClass := make([][]int, len(data.Classes()))
	for i := range data.Len() {
		byClass[data.Label(i)] = append(byClass[data.Label(i)], i)
	}
	taken := make([]bool, data.Len())
	for round := 0; n > 0; round++ {
		for _, ids := range byClass {
			if round < len(ids) && n > 0 {
				taken[ids[round]] = true
				n--
			}
		}
	}
	var ids []int
	for i, t := range taken {
		if t {
			ids = append(ids, i)
		}
	}
	return ids
}

// watched tells an observer how many of the images were asked for.
type watched struct {
	dataset.Dataset
	obs  watch.Observer
	mu   sync.Mutex
	done int
}

func (w *watched) Image(i int) []uint8 {
	w.count()
	return w.Dataset.Image(i)
}

func (w *watched) count() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done++; w.done%100 == 0 || w.done == w.Len() {
		w.obs.Progress(watch.Progress{Stage: stageEncode, Done: w.done, Total: w.Len(), Unit: "images"})
	}
}
