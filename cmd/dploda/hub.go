package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/pretrained"
)

// configChecks refuse a model of the hub before its weights are downloaded.
var configChecks = map[string]func(folder string) error{
	hub.Base.Kind:        pretrained.CheckConfigs,
	hub.Autoencoder.Kind: func(folder string) error { _, err := autoencoder.LoadConfig(folder); return err },
	hub.Transformer.Kind: vit.CheckConfig,
	hub.Encoder.Kind:     encoder.CheckConfig,
}

// download replaces a model's name on the hub by its folder in the cache, and returns the name that
// pins it. Any other source stays as it is. Only the commands that a person types call it, so
// coordinators and workers never reach for the network.
func (o output) download(cmd *cobra.Command, source *string, files hub.FileSet) (pinned string, err error) {
	if !hub.IsRef(*source) || disk.Exists(*source) {
		return "", nil
	}
	ref, err := hub.Parse(*source)
	if err != nil {
		return "", terminal.Usage(err)
	}
	client, err := hub.FromEnvironment()
	if err != nil {
		return "", err
	}
	client.Check = configChecks[files.Kind]
	observer, end := newObserver(o.json)
	defer end()
	const megabyte = 1e6
	stage, shown := "download "+hub.Prefix+ref.Repo, -1
	client.Progress = func(done, total int64) {
		if shown < 0 {
			observer.Stage(stage)
		}
		if n := int((done + megabyte - 1) / megabyte); n != shown {
			shown = n
			observer.Progress(watch.Progress{Stage: stage, Done: n, Total: int((total + megabyte - 1) / megabyte), Unit: "MB"})
		}
	}
	client.Retrying = func(cause error, wait time.Duration) {
		observer.Note(fmt.Sprintf("%v; trying again in %v", cause, wait.Round(time.Second)))
	}
	model, err := client.Fetch(cmd.Context(), ref, files)
	if err != nil {
		return "", err
	}
	if ref.Revision != model.Pinned.Revision || ref.SHA256 == "" {
		observer.Note(fmt.Sprintf("%s is %s", ref, model.Pinned))
	}
	*source = model.Folder
	return model.Pinned.String(), nil
}

// downloadForRun downloads what a run's config names.
func (o output) downloadForRun(cmd *cobra.Command, base *string, evaluate *config.Evaluate) error {
	if _, err := o.download(cmd, base, hub.Base); err != nil {
		return err
	}
	_, err := o.download(cmd, &evaluate.Features, hub.Encoder)
	return err
}

// downloadForTraining downloads the networks that a pre-training begins from.
func (o output) downloadForTraining(cmd *cobra.Command, spec *config.PretrainSpec) error {
	_, err := o.download(cmd, &spec.Start, hub.Base)
	if err == nil && spec.Autoencoder != nil {
		_, err = o.download(cmd, &spec.Autoencoder.From, hub.Autoencoder)
	}
	return err
}

// refuseHubFeatures refuses what a cluster's machines would have to download themselves.
func refuseHubFeatures(e config.Evaluate) error {
	if hub.IsRef(e.Features) {
		return terminal.Usage(fmt.Errorf("evaluate.features is read on the cluster's machines, which download nothing: name a folder there that holds %s", e.Features))
	}
	return nil
}
