// Package exact measures a finished run on the real images, without noise, for their owner. No ε covers
// its figures. It charges nothing, and leaves share/ as it is.
package exact

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// Options say where a finished run and its images are.
type Options struct {
	Out        string // the run folder
	State      string // the site's state folder, which caches decoded images; "" is the default one
	Data       string // replaces the config's folder
	Base       string // where the config's base lies; "" where it says
	Classifier string // a file of package retrain, which is measured in place of the run's own
}

// finished is a finished run with its images.
type finished struct {
	*runplan.Plan
	opts   Options
	source rundata.Source
	dev    device.Device
	obs    watch.Observer
}

// finishedRun refuses a folder that is not that of a finished run with the config's settings.
func finishedRun(spec *config.RunSpec, opts Options, obs watch.Observer) (*finished, error) {
	report, err := retrain.ReadReport(filepath.Join(opts.Out, "share"))
	if err != nil {
		return nil, err
	}
	if keys := spec.DiffersFrom(report.Settings); keys != nil {
		return nil, fmt.Errorf("the run in %s had other values of %s than this config: "+
			"give the config that it was made with", opts.Out, strings.Join(keys, ", "))
	}
	resolved, err := runplan.LoadFinished(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return nil, err
	}
	cache := ""
	if state, err := statedir.Dir(opts.State); err == nil && !spec.Data.Drawn() {
		cache = state
	}
	source := rundata.Source{Spec: spec, Folder: opts.Data, Reader: rundata.CachingReader(cache)}
	source.Reader.Begun = disk.Exists(opts.Out, rundir.IdentityFile)
	return &finished{resolved, opts, source, choice.Current(), cmp.Or[watch.Observer](obs, watch.Quiet{})}, nil
}

// testImages returns the data folder's. There may be none, unless the config names some.
func (r *finished) testImages() (none evaluate.Subset, _ error) {
	test, err := r.source.OpenTest()
	if err == nil {
		all := evaluate.Subset{Dataset: inputs.AsJoint(r.Spec, test), IDs: encoder.All(test)}
		return all, rundata.CheckShape(r.Plan, "test images", test)
	}
	if r.Spec.Data.Split.HasTest() {
		return none, err
	}
	return none, nil
}

// splitUnits returns the run's images, the units that it trained on, and those that it held out, if any.
func (r *finished) splitUnits() (all dataset.Dataset, training, heldOut *dataset.Units, _ error) {
	data, err := r.source.Open()
	if err != nil {
		return nil, nil, nil, err
	}
	if id, ok := rundir.ReadIdentity(r.opts.Out); ok { // a patient's later image would toss that patient's coin anew
		data = cmp.Or(data.AsBegun(&id), data)
	}
	images := data.Train.Images
	training, heldOut = r.Split(images, data.Train.Units)
	return inputs.AsJoint(r.Spec, images), training, heldOut, rundata.CheckShape(r.Plan, "images", images)
}

// imagesOf returns the images of some units; nil stands for none.
func imagesOf(all dataset.Dataset, units *dataset.Units) evaluate.Subset {
	images := evaluate.Subset{Dataset: all}
	for unit := 0; units != nil && unit < units.Len(); unit++ {
		for _, i := range units.Images(unit) {
			images.IDs = append(images.IDs, int(i))
		}
	}
	return images
}
