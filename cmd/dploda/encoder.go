package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// downloadGuide notes where this machine has the guide's encoder, after downloading one of the hub.
func (o output) downloadGuide(cmd *cobra.Command, spec *config.RunSpec) error {
	if spec.Encoder() == "" {
		return nil
	}
	spec.EncoderFolder = disk.Find(spec.Encoder(), spec.Data.Beside)
	key := "guide.encoder"
	if spec.Direct.OnFeatures() {
		key = "direct.encoder"
	}
	if _, err := o.download(cmd, &spec.EncoderFolder, hub.Transformer); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// resolveEncoder fetches the encoder that init's flag names, and loads it before any image is read.
func resolveEncoder(cmd *cobra.Command, o *draft.Options) (err error) {
	if o.NoEncoder = o.Encoder == "none"; o.NoEncoder || o.Encoder == "" {
		o.Encoder = ""
		return nil
	}
	o.Encoder = disk.Find(o.Encoder, "")
	if o.EncoderName, err = (output{}).download(cmd, &o.Encoder, hub.Transformer); err == nil {
		_, err = vit.Load(o.Encoder)
	}
	if err != nil {
		return terminal.Public(fmt.Errorf("--encoder: %w", err))
	}
	return nil
}

// openGuide returns the encoder that a cluster must be given, or nil.
func (o output) openGuide(cmd *cobra.Command, spec *config.RunSpec) (*bases.Source, error) {
	if err := o.downloadGuide(cmd, spec); err != nil {
		return nil, err
	}
	return pretrained.OpenTransformer(spec.EncoderFolder)
}

// upload gives a cluster a public model, if there is one.
func upload(cmd *cobra.Command, c *api.Client, what string, model *bases.Source) error {
	if model == nil {
		return nil
	}
	return c.Upload(cmd.Context(), model, func(bytes int64) {
		fmt.Fprintf(cmd.ErrOrStderr(), "uploading the %s, which is public in the cluster: %.1f MB as %s\n", what, float64(bytes)/1e6, model.Hash().Name())
	})
}
