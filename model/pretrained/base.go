// Package pretrained is a public base model: what it was trained for, where its files
// lie, how it is read and saved, and how the training of another begins from it. Bases
// that are shipped inside the program are in builtin.
package pretrained

import (
	"cmp"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
)

// builtin holds the bases that are shipped inside the program, each made by
// `dploda pretrain` with the config of its name under examples/.
//
//go:embed builtin
var builtin embed.FS

// builtinPrefix marks a base by name instead of a folder.
const builtinPrefix = "builtin:"

// traitsFile lies beside a base's config.json and says what the network's
// config has no place for.
const traitsFile = "dploda.json"

// Traits is dploda.json: how images become the network's input, and what the
// network predicts.
type Traits struct {
	Format           int                  `json:"format"` // 1; 2 with an autoencoder
	Image            [3]int               `json:"image"`  // channels, height, width
	Unshuffle        int                  `json:"unshuffle"`
	PrototypeChannel bool                 `json:"prototype_channel"`
	Prediction       diffusion.Prediction `json:"prediction_type"`
	Schedule         diffusion.Schedule   `json:"beta_schedule"`
	Timesteps        int                  `json:"num_train_timesteps"`
	BetaStart        float64              `json:"beta_start,omitempty"` // 0: diffusion.FirstBeta
	BetaEnd          float64              `json:"beta_end,omitempty"`   // 0: diffusion.LastBeta
	// NoLabelRow says that the class embedding's last row means "no label", as
	// it does in what dploda pre-trains.
	NoLabelRow bool `json:"no_label_row"`
	// PublicData says what the base was trained on, for the statement; see HoldRun.
	PublicData string `json:"public_data"`
	ImagesSeen int    `json:"images_seen"`
	ConfigHash string `json:"config_hash"`          // of the pre-training config
	StartHash  string `json:"start_hash,omitempty"` // of the base that the pre-training began from
	// Autoencoder is the hash of the one on whose latents the network works; "": on pixels.
	Autoencoder string `json:"autoencoder_sha256,omitempty"`
	// TextEncoder is the hash of the one that embeds the network's prompts; "": it takes none.
	TextEncoder string `json:"text_encoder_sha256,omitempty"`
}

// What PublicData says of a base that runs on private images are in.
const (
	notPublic = "NOT public: "
	onABaseOf = " on a base of "
)

// HoldRun says that what a run trained is in the base's weights: one on images declared
// public or on private ones.
func (t *Traits) HoldRun(run string, public bool) {
	images := notPublic + "private images under differential privacy"
	if public {
		images = "public images"
	}
	t.PublicData = images + ", run " + run + onABaseOf + t.PublicData
}

// PrivateRuns are the runs on private images that are in the base's weights, or in those
// of the bases that it began from; the last one first, none in a public base.
func (t Traits) PrivateRuns() []string {
	runs := []string{}
	for _, said := range strings.Split(t.PublicData, notPublic)[1:] {
		run, _, _ := strings.Cut(said, onABaseOf)
		runs = append(runs, run)
	}
	return runs
}

// Base is a public model, ready to be adapted.
type Base struct {
	*denoiser.Base
	Traits Traits
	Hash   string // sha256 over config and weights
	Source string // as the config names it
	// Assumed says that no file states what the network predicts, so that Traits has diffusers' defaults.
	Assumed bool
	// Doubt is why no new run may begin from a base of LoadStored; nil if one may.
	Doubt error
	// Autoencoder takes images to what the network works on, and back; nil: that is pixels.
	Autoencoder *autoencoder.Autoencoder

	// What runs may know of public images; nil: the folder has none of it.
	Encoder *encoder.Encoder
	Public  *PublicImages
	// Knowledge is a hash of the two files, "" without them.
	Knowledge      string
	knowledgeFiles map[string][]byte // as they were read

	usual []int // the shape at which diffusers draws, if config.json states another
	// Licence is the text that goes with every copy of the base; empty if its folder names none.
	Licence []byte

	thumbnails *Base // see ForThumbnails
	shared     *Base // see loadShared
}

// Load reads a base by name ("builtin:demo") or folder. It computes what diffusers does with that folder, or is refused.
// The weights of a text-to-image base must not be changed.
func Load(source string) (*Base, error) {
	b, err := LoadStored(source)
	if err != nil {
		return nil, err
	}
	if b.Doubt != nil {
		return nil, b.Doubt
	}
	return b.For(b.usual)
}

// LoadStored is Load for the base of a run that may have begun. That must stay as it was read then, even if it has a Doubt.
func LoadStored(source string) (b *Base, _ error) {
	files, place, err := baseFiles(source)
	if err != nil {
		return nil, err
	}
	if place.textFolder() != "" {
		b, err = loadShared(source, func() (*Base, error) { return load(source, files, place) })
	} else {
		b, err = load(source, files, place)
	}
	if err == nil && !IsBuiltin(source) {
		b.Doubt = b.doubt(place)
	}
	return b, err
}

// CheckConfigs returns the error of Load that follows from a folder's configs. Its weights need not be there.
func CheckConfigs(folder string) error {
	files, place, err := baseFiles(folder)
	if err != nil || place.traits { // which names the other parts by the hashes of their weights
		return err
	}
	place.configsOnly = true
	b, err := load(folder, files, place)
	if err != nil {
		return err
	}
	return b.doubt(place)
}

func load(source string, files fs.FS, place location) (*Base, error) {
	network, err := loadNetwork(source, files, place)
	if err != nil {
		return nil, err
	}
	traits, err := loadTraits(files, place, network)
	if err != nil {
		return nil, err
	}
	b := &Base{Base: network, Traits: traits, Source: source, Assumed: !place.traits && !place.stated}
	if err := b.loadAutoencoder(place); err != nil {
		return nil, err
	}
	if err := b.loadTextEncoder(place); err != nil {
		return nil, err
	}
	if err := b.loadLicence(place); err != nil {
		return nil, err
	}
	if b.Hash, err = network.Hash(); err != nil {
		return nil, err
	}
	if err := b.check(source); err != nil || IsBuiltin(source) {
		return b, err
	}
	return b, b.loadKnowledge(place.network)
}

// baseFiles is the file system of a base's network, and where it lies: errors
// call it so.
func baseFiles(source string) (fs.FS, location, error) {
	if name, ok := strings.CutPrefix(source, builtinPrefix); ok {
		files, err := fs.Sub(builtin, "builtin/"+name)
		if err == nil {
			_, err = fs.Stat(files, denoiser.ConfigFile)
		}
		if err != nil {
			return nil, location{}, fmt.Errorf("there is no base %q: shipped are %s", source, strings.Join(Builtin(), ", "))
		}
		return files, location{network: source, traits: true}, nil
	}
	if strings.HasPrefix(source, bases.Prefix) {
		return nil, location{}, fmt.Errorf("base %s is a hash, as a cluster's job names its base: give the folder of its files", source)
	}
	place, err := locate(source)
	return os.DirFS(place.network), place, err
}

// IsBuiltin says whether a base is named as one that is shipped: builtin:NAME.
func IsBuiltin(source string) bool { return strings.HasPrefix(source, builtinPrefix) }

// ReadBuiltin reads a file that is shipped with a base, by the base's name.
func ReadBuiltin(source, file string) ([]byte, error) {
	return fs.ReadFile(builtin, "builtin/"+strings.TrimPrefix(source, builtinPrefix)+"/"+file)
}

// Builtin are the names of the shipped bases.
func Builtin() []string {
	var names []string
	entries, _ := fs.ReadDir(builtin, "builtin") // embedded: cannot fail
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, builtinPrefix+e.Name())
		}
	}
	return names
}

// loadNetwork reads config and weights; a folder on disk through denoiser's own
// reader, an embedded one from its bytes.
func loadNetwork(source string, files fs.FS, place location) (*denoiser.Base, error) {
	label := place.network
	if place.configsOnly {
		return denoiser.LoadConfig(label, ParseConfig)
	}
	if !IsBuiltin(source) {
		return denoiser.Load(label, ParseConfig)
	}
	config, err := fs.ReadFile(files, denoiser.ConfigFile)
	if err != nil {
		return nil, err
	}
	c, _, err := ParseConfig(config)
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", label, denoiser.ConfigFile, err)
	}
	weights, err := fs.ReadFile(files, denoiser.WeightsFile)
	if err != nil {
		return nil, err
	}
	tensors, _, err := safetensors.Decode(weights)
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", label, denoiser.WeightsFile, err)
	}
	return denoiser.FromTensors(c, tensors)
}

// loadTraits reads dploda.json. A folder made elsewhere has none: then images
// go in as they are, every class row is a class, and what the network predicts
// on which schedule is what its scheduler's config says or, without one, what
// diffusers' DDPM scheduler does by default.
func loadTraits(files fs.FS, place location, network *denoiser.Base) (Traits, error) {
	c := network.Layout()
	t := Traits{
		Format: 1, Unshuffle: 1, Prediction: diffusion.Epsilon, Schedule: diffusion.Linear, Timesteps: 1000,
		Image:      [3]int{c.OutChannels, c.Height, c.Width},
		PublicData: "images that the base does not name",
	}
	content, err := readTraits(files, place)
	switch {
	case errors.Is(err, fs.ErrNotExist) && place.scheduler != "":
		if place.inferred {
			network.Notes = append(network.Notes, "the base is taken to have been trained with "+place.scheduler)
		}
		return t, loadScheduler(place.scheduler, &t)
	case errors.Is(err, fs.ErrNotExist) && place.stated:
		return t, nil
	case errors.Is(err, fs.ErrNotExist):
		network.Notes = append(network.Notes, fmt.Sprintf("the base has no %s, no %s: taken for a network that predicts %s on the %s schedule of %d timesteps", traitsFile, SchedulerFile, t.Prediction, t.Schedule, t.Timesteps))
		return t, nil
	case err != nil:
		return t, err
	}
	t.NoLabelRow = true // in files that do not say
	if err := json.Unmarshal(content, &t); err != nil {
		return t, fmt.Errorf("%s/%s is damaged: %w", place.network, traitsFile, err)
	}
	if err := t.CheckFormat(); err != nil {
		return t, fmt.Errorf("%s/%s %w", place.network, traitsFile, err)
	}
	if strings.ContainsFunc(t.PublicData, unicode.IsControl) {
		// Lines of its own would read as the statement's.
		return t, fmt.Errorf("%s/%s: public_data must be one line of text: the privacy statements of runs quote it", place.network, traitsFile)
	}
	return t, nil
}

// CheckFormat refuses the traits of a later version; its words follow a path.
func (t Traits) CheckFormat() error {
	if t.Format != 1 && (t.Format != latentFormat || t.Autoencoder == "") {
		return fmt.Errorf("has format %d; this version reads format 1, and %d with an autoencoder", t.Format, latentFormat)
	}
	return nil
}

func readTraits(files fs.FS, place location) ([]byte, error) {
	info, err := fs.Stat(files, traitsFile)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSchedulerBytes {
		return nil, fmt.Errorf("%s/%s is no regular file of at most %d bytes", place.network, traitsFile, maxSchedulerBytes)
	}
	return fs.ReadFile(files, traitsFile)
}

// check holds the traits against the network's shape.
func (b *Base) check(label string) error {
	codec := b.Codec()
	if err := codec.Validate(); err != nil {
		return fmt.Errorf("base %s: %w", label, err)
	}
	grid, c := codec.Grid(), b.Layout()
	if channels := b.PrototypeChannels(); c.InChannels != c.OutChannels+channels {
		return fmt.Errorf("base %s: in_channels is %d and out_channels %d: dploda takes networks that predict one value for each channel of the image (and, where their %s says that they have a prototype channel, take as many more as the image has)",
			label, c.InChannels, c.OutChannels, traitsFile)
	}
	if channels := codec.Image.C; channels != 1 && channels != 3 {
		return fmt.Errorf("base %s: its images have %d channels: dploda takes networks on grey images (1 channel) and RGB ones (3); networks with 4 mostly work on a coder's latents: name their whole pipeline, with its vae/", label, channels)
	}
	if grid != (device.Shape{C: c.OutChannels, H: c.Height, W: c.Width}) {
		return fmt.Errorf("base %s: %s's image and codec do not fit %s's channels and sample_size", label, traitsFile, denoiser.ConfigFile)
	}
	_, err := b.Traits.Tables()
	if err = errors.Join(b.Traits.Prediction.Validate(), err); err != nil {
		return fmt.Errorf("base %s: %w", label, err)
	}
	return nil
}

// PublicClasses is the number of classes that the base itself was trained on,
// 0 for an unconditional one.
func (b *Base) PublicClasses() int {
	n := b.Layout().ClassRows
	if n > 0 && b.Traits.NoLabelRow {
		n--
	}
	return n
}

// Codec maps images to the network's grid.
func (b *Base) Codec() diffusion.Codec {
	c := diffusion.Codec{Image: b.image(), Factor: b.Traits.Unshuffle}
	if b.Autoencoder != nil {
		c.Latent, _ = b.Autoencoder.Config.Latent(c.Image) // UseAutoencoder has seen to it
	} else if b.Base != nil {
		c.Replicate = c.Image.C == 1 && !b.PrototypeChannel() && b.Layout().OutChannels == 3*c.Factor*c.Factor
		c.UnitRange = b.Layout().UnitRange
	}
	return c
}

// PrototypeChannel says whether the network takes a class prototype.
func (b *Base) PrototypeChannel() bool { return b.Traits.PrototypeChannel }

// PrototypeChannels is the number of its extra input channels: one for each of the
// image's, or of its latent's.
func (b *Base) PrototypeChannels() int {
	if !b.Traits.PrototypeChannel {
		return 0
	}
	return b.Codec().Source().C
}

// Schedule returns the tables of the base's noise schedule and time input.
func (b *Base) Schedule() (*diffusion.Tables, [][]float32, error) {
	tables, err := b.Traits.Tables()
	if err != nil {
		return nil, nil, err
	}
	return tables, b.Config.TimeTable(b.Traits.Timesteps), nil
}

// Tables returns the tables of the noise schedule that the network was trained on.
func (t *Traits) Tables() (*diffusion.Tables, error) {
	first, last := t.betas()
	return diffusion.NewTablesBetween(t.Schedule, first, last, t.Timesteps)
}

func (t *Traits) betas() (first, last float64) {
	return cmp.Or(t.BetaStart, diffusion.FirstBeta), cmp.Or(t.BetaEnd, diffusion.LastBeta)
}

// Save writes the base's folder: what diffusers reads, and dploda.json. That comes
// first: a folder with a config.json but without it is one made elsewhere, whose
// traits are guessed.
func (b *Base) Save(folder string) error {
	content, err := json.MarshalIndent(b.Traits, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if err := disk.Write(filepath.Join(folder, traitsFile), append(content, '\n')); err != nil {
		return err
	}
	if err := cmp.Or(b.saveKnowledge(folder), b.saveLicence(folder)); err != nil {
		return err
	}
	if b.Autoencoder != nil {
		if err := b.Autoencoder.Save(filepath.Join(folder, AutoencoderFolder)); err != nil {
			return err
		}
	}
	if e := b.TextEncoder(); e != nil {
		if err := e.Save(folder); err != nil {
			return err
		}
	}
	if err := b.Base.Save(folder); err != nil {
		return err
	}
	return disk.SyncFolder(folder)
}
