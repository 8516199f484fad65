package classifier

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Images are labelled images: bytes in CHW order, labels from 0.
type Images interface {
	Len() int
	Shape() (c, h, w int)
	Image(i int) []uint8
	Label(i int) int
}

// soft images have a probability for each class beside their label; where they have none,
// Probabilities returns nil.
type soft interface{ Probabilities(i int) []float32 }

// Config says how to train. The CNN is trained with Adam, whose rate falls to zero
// along a cosine, WRN with AdamW at a rate of its own (wrnRate).
type Config struct {
	Network Network
	Classes int
	Epochs  int
	Batch   int
	LR      float64        // of the CNN
	Augment augment.Affine // the zero value: none
	// AugmentSkip is the probability that an image is not augmented in an epoch.
	AugmentSkip float64
	// LabelSmoothing is the share of each target that is spread evenly over the classes. Without any, images
	// that are classified with certainty have subnormal gradients, on which many processors are slow.
	LabelSmoothing float64
	// HoldOut is the share of the training images that is kept apart: the epoch
	// whose weights classify most of them rightly is chosen, the later one of two
	// equal ones.
	HoldOut float64
	// Last takes the last epoch all the same.
	Last bool
	// Enough, unless 0, ends the training once at least so many held-out images are all
	// classified rightly.
	Enough  int
	Seed    uint64
	Threads int
	// Observe, if not nil, is told of each step done.
	Observe func(step, steps int)
	// Replicas, if 2 or more, train the CNN by local SGD: each takes a few steps on batches of its
	// own, and then all are averaged. The result depends on their number. Short trainings use one.
	Replicas int
	// Pool, if not nil, does the computing, also for the trained Classifier, and Train needs no device.
	Pool Pool
	// Preloaded, if not empty, is the name under which all of the Pool's workers have the images.
	// Otherwise each batch is sent to them. The result is the same.
	Preloaded string
	// Checkpoint, if not nil, is given the training's progress about every CheckpointEvery. With
	// that as Resume, a training of the same images and settings goes on to the same bits.
	Checkpoint      func(progress []byte) error
	CheckpointEvery time.Duration
	Resume          []byte
}

// DefaultConfig is what a few thousand small images need.
func DefaultConfig(classes, threads int) Config {
	return Config{Network: CNN, Classes: classes, Epochs: 10, Batch: 64, LR: 2e-3, Augment: augment.Digits(), Threads: threads}
}

func (c Config) validate(images Images) error {
	switch {
	case c.Epochs < 1, c.Epochs > math.MaxUint16, c.Batch < 1, !(c.LR > 0), c.Threads < 1:
		return fmt.Errorf("classifier training needs 1 to 65535 epochs, batch, rate and threads above 0, but has %d, %d, %v and %d", c.Epochs, c.Batch, c.LR, c.Threads)
	case !(c.HoldOut >= 0 && c.HoldOut < 1):
		return fmt.Errorf("the held-out fraction of the training images must lie in [0, 1), but is %v", c.HoldOut)
	case !(c.AugmentSkip >= 0 && c.AugmentSkip <= 1):
		return fmt.Errorf("the probability of skipping augmentation must lie in [0, 1], but is %v", c.AugmentSkip)
	case !(c.LabelSmoothing >= 0 && c.LabelSmoothing < 1):
		return fmt.Errorf("label smoothing must lie in [0, 1), but is %v", c.LabelSmoothing)
	}
	for i := range images.Len() {
		if l := images.Label(i); l < 0 || l >= c.Classes {
			return fmt.Errorf("a training image has a label beyond the classifier's %d classes", c.Classes)
		}
	}
	return c.Augment.Validate()
}

// Train returns a classifier trained on the images. The same images, settings
// and kind of device give the same bits for any number of threads or workers.
func Train(ctx context.Context, dev device.Device, images Images, c Config) (*Classifier, error) {
	if err := c.validate(images); err != nil {
		return nil, err
	}
	t, err := newTrainer(dev, images, c)
	if err != nil {
		return nil, err
	}
	for t.Step < len(t.rates) && !t.Enough {
		if err := t.epoch(ctx); err != nil {
			return nil, err
		}
	}
	if t.Chosen == nil {
		t.Chosen, t.ChosenEpoch = t.State.Weights, c.Epochs
	}
	chosen, err := t.floats(t.Chosen)
	if err != nil {
		return nil, err
	}
	for _, w := range chosen {
		if math.IsNaN(float64(w)) || math.IsInf(float64(w), 0) {
			return nil, fmt.Errorf("the classifier diverged in training; its learning rate of %v is too high", c.LR)
		}
	}
	t.classifier.Epoch, t.classifier.HeldOut = t.ChosenEpoch, t.heldOut
	return t.classifier, t.classifier.set(chosen)
}

// progress is all of a training that changes.
type progress struct {
	Step     int
	State    state
	Velocity []float32 // of the replicas' average

	Chosen                   []byte // the weights of the best epoch so far
	ChosenEpoch, ChosenRight int
	Enough                   bool
}

// trainer holds one training run. It computes no gradient itself: see round.
type trainer struct {
	progress
	c          Config
	images     Images
	net        *net
	pool       Pool
	adam       *optim.Adam
	rates      []float32 // of each step
	perEpoch   int       // steps
	draws      *draws.Draws
	trained    []int // indices of images, and those held out
	heldOut    []int
	classifier *Classifier

	serialSteps int       // that take about serialRound
	saved       time.Time // the last checkpoint
	observing   sync.Mutex
	observed    int // steps
}

func newTrainer(dev device.Device, images Images, c Config) (*trainer, error) {
	ch, h, w := images.Shape()
	n, err := newNet(c.Network, device.Shape{C: ch, H: h, W: w}, c.Classes)
	if err != nil {
		return nil, err
	}
	t := &trainer{c: c, images: images, net: n, draws: trainingDraws(c.Seed), serialSteps: 4, saved: time.Now()}
	order := t.draws.Stream(math.MaxUint64, 0, draws.Shuffle).Perm(images.Len())
	held := int(c.HoldOut * float64(len(order)))
	t.heldOut, t.trained = order[:held], order[held:]
	if len(t.trained) == 0 {
		return nil, fmt.Errorf("no images to train a classifier on")
	}
	t.pool, t.classifier = c.Pool, &Classifier{net: n, pool: c.Pool}
	if c.Pool == nil {
		t.pool = &Worker{Device: dev, Threads: c.Threads, stepped: t.observe}
		if t.classifier, err = newClassifier(dev, n, c.Threads); err != nil {
			return nil, err
		}
	}
	t.perEpoch = ceilDiv(len(t.trained), c.Batch)
	rates := optim.Schedule{Shape: optim.Cosine, Peak: c.LR, Steps: c.Epochs * t.perEpoch}
	if c.Network == WRN {
		rates.Peak, rates.WarmUp = wrnRate, rates.Steps/wrnWarmUp
	} else if t.replicated() {
		rates.WarmUp = warmUpSteps
	}
	if t.rates, err = rates.Table(); err != nil {
		return nil, err
	}
	if t.adam, err = n.newAdam(); err != nil {
		return nil, err
	}
	if c.Resume != nil {
		if decode(c.Resume, &t.progress) != nil || t.Step < 0 || t.Step > len(t.rates) {
			return nil, errors.New("the classifier's checkpoint is damaged, or of another training")
		}
		t.observed = t.Step
		return t, nil
	}
	t.State.Weights = floatbits.Append(nil, n.initial(t.draws))
	t.State.Adam, err = t.adam.MarshalState()
	return t, err
}

// observe reports one more step.
func (t *trainer) observe() {
	t.observing.Lock()
	defer t.observing.Unlock()
	if t.observed++; t.c.Observe != nil {
		t.c.Observe(t.observed, len(t.rates))
	}
}

// epoch takes the steps that are left of the current epoch.
func (t *trainer) epoch(ctx context.Context) error {
	epoch := t.Step / t.perEpoch
	order := t.draws.Stream(uint64(epoch), 0, draws.Shuffle).Perm(len(t.trained))
	for t.Step/t.perEpoch == epoch {
		if t.c.Checkpoint != nil && time.Since(t.saved) >= t.c.CheckpointEvery {
			if err := t.c.Checkpoint(encode(t.progress)); err != nil {
				return err
			}
			t.saved = time.Now()
		}
		if err := t.round(ctx, order); err != nil {
			return err
		}
		for t.observed < t.Step { // a pool does not report single steps
			t.observe()
		}
	}
	if len(t.heldOut) == 0 || t.c.Last {
		return nil
	}
	right, err := t.heldOutRight(ctx)
	if right >= t.ChosenRight { // later weights were trained at a lower rate
		t.Chosen, t.ChosenEpoch, t.ChosenRight = t.State.Weights, epoch+1, right
	}
	t.Enough = t.c.Enough > 0 && right >= t.c.Enough && right == len(t.heldOut)
	return err
}

// heldOutRight is the number of held-out images that the present weights
// classify rightly.
func (t *trainer) heldOutRight(ctx context.Context) (right int, err error) {
	weights, err := t.floats(t.State.Weights)
	if err != nil {
		return 0, err
	}
	if err := t.classifier.set(weights); err != nil {
		return 0, err
	}
	predicted, err := t.classifier.predictSome(ctx, t.images, t.heldOut, t.c.Preloaded)
	if err != nil {
		return 0, err
	}
	for i, p := range predicted {
		if p == t.images.Label(t.heldOut[i]) {
			right++
		}
	}
	return right, nil
}
