package inputs

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
)

// OpenPublic opens the training images of a folder, scaled to a shape, for a measurement that no ε covers.
// It refuses images that the ledger in the state folder knows as private; with state "" it checks nothing.
func OpenPublic(folder, state string, shape device.Shape) (dataset.Dataset, error) {
	found, err := dataset.Survey(folder)
	if err != nil {
		return nil, err
	}
	channels := dataset.RGB
	if shape.C == 1 {
		channels = dataset.Grey
	}
	data, err := dataset.Source{
		Kind: found.Kind, Folder: found.Folder, Layout: found.Layout, Classes: found.Classes, LeaveOut: found.Kind == config.KindFolder,
		Transform: dataset.Transform{Channels: channels, Resize: [2]int{shape.H, shape.W}},
	}.Open(dataset.Train)
	if err == nil && state != "" {
		err = tags.RefusePrivate(state, func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, data) })
	}
	return data, err
}
