// Package linearmodel is a linear classifier of an encoder's features of whole images: its file, its predictions, and
// its adaptation to further images. Package method/linear trains it privately.
package linearmodel

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

// Encoder says which network sees an image, and how. It implements statistics.Network.
type Encoder struct {
	Source   string `json:"source,omitempty"` // its name on the hub
	Hash     string `json:"sha256"`
	Settings string `json:"settings"` // as vit.Model.Settings
	Layers   []int  `json:"layers"`
	Width    int    `json:"width"`
	Size     [2]int `json:"size"` // to which the image is resampled
}

// Dim is the number of features: each layer's mean patch token, and the last layer's class token.
func (e Encoder) Dim() int { return (len(e.Layers) + 1) * e.Width }

// Record implements statistics.Network.
func (e Encoder) Record(g *statistics.Graph) device.Value {
	features, err := g.Network().Features(g.Cropped(e.Size[0], e.Size[1]), e.Layers)
	g.Fail(err)
	return features
}

// Augment implements statistics.Network. The crop is the whole image.
func (Encoder) Augment(s device.Stream, lane int, _ statistics.Example) error {
	return s.SetInput(statistics.BoxName, lane, []float32{0, 0, 1, 1})
}

// Check refuses another network than the one that the model was trained with.
func (e Encoder) Check(m *vit.Model) error {
	if m.Hash != e.Hash || m.Width != e.Width {
		return fmt.Errorf("the classifier was trained with another encoder (sha256 %.12s…, not %.12s…)", e.Hash, m.Hash)
	}
	if err := m.CheckSettings(e.Settings); err != nil {
		return err
	}
	return m.Check(device.Shape{C: 1, H: e.Size[0], W: e.Size[1]}, e.Layers)
}

// A Model's logits are Weights · Input(features) + Bias. They are those of equally likely values.
type Model struct {
	Settings
	Centre, Weights, Bias []float32
}

// New returns a model of zeros.
func New(s Settings) *Model {
	dim, outputs := s.Dim(), s.Outputs()
	return &Model{s, make([]float32, dim), make([]float32, outputs*dim), make([]float32, outputs)}
}

// Outputs is the number of values of all labels.
func (s Settings) Outputs() (n int) {
	for _, l := range s.Labels {
		n += len(l.Values)
	}
	return n
}

// ByLabel cuts a value for each output into those of each label.
func (s Settings) ByLabel(outputs []float32) (parts [][]float32) {
	for _, l := range s.Labels {
		parts, outputs = append(parts, outputs[:len(l.Values)]), outputs[len(l.Values):]
	}
	return parts
}

// Shape is that of an image.
func (s Settings) Shape() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

// Logits returns those of all labels.
func (m *Model) Logits(input []float32) []float32 {
	logits := slices.Clone(m.Bias)
	for k := range logits {
		logits[k] += linalg.Inner(input, m.Weights[k*len(input):][:len(input)])
	}
	return logits
}

// Probabilities returns those of each label's values.
func (m *Model) Probabilities(input []float32) [][]float32 {
	labels := m.ByLabel(m.Logits(input))
	for i, logits := range labels {
		labels[i] = linalg.Scaled(-1, logistic.Residual(logits, 0))
		labels[i][0]++
	}
	return labels
}

// A Classifier is a model with its encoder on a device.
type Classifier struct {
	*Model
	encoder *vit.Model
	device  device.Device
	threads int
}

// On returns the classifier, unless the encoder is another than the model's.
func (m *Model) On(encoder *vit.Model, dev device.Device, threads int) (Classifier, error) {
	return Classifier{m, encoder, dev, threads}, m.Encoder.Check(encoder)
}

// EachInput calls visit with each study's Input, in order.
func (c Classifier) EachInput(ctx context.Context, images classifier.Images, studies []dataset.Study, visit func(input []float32)) error {
	e, err := statistics.NewExtractor(c.Encoder, c.Shape(), c.encoder, c.device, c.threads)
	if err != nil {
		return err
	}
	defer device.Close(e.Executable)
	var all []uint32
	for _, study := range studies {
		all = append(all, study.Images...)
	}
	pool := c.NewPool()
	defer pool.Clear() // the features may be private
	for batch := range slices.Chunk(all, statistics.AtOnce) {
		some, err := e.Extract(ctx, len(batch), func(i int) statistics.Example {
			return statistics.Example{Pixels: images.Image(int(batch[i]))}
		})
		if err != nil {
			return err
		}
		for _, features := range some {
			pool.Add(studies[0].Planes[pool.Images()], features)
			clear(features)
			if pool.Images() == len(studies[0].Images) {
				visit(c.Input(pool.Mean()))
				pool.Clear()
				studies = studies[1:]
			}
		}
	}
	return nil
}

// Predict implements task.Predictor, by the first label. It takes each image for a study of its own.
func (c Classifier) Predict(ctx context.Context, images classifier.Images) ([]int, error) {
	studies := make([]dataset.Study, images.Len())
	for i := range studies {
		studies[i] = dataset.Study{Images: []uint32{uint32(i)}, Planes: []codec.Plane{codec.Axial}}
	}
	answers, err := c.Answer(ctx, images, studies)
	return task.Classes(answers), err
}

// Answer implements task.StudyPredictor.
func (c Classifier) Answer(ctx context.Context, images classifier.Images, studies []dataset.Study) ([]task.Answer, error) {
	var answers []task.Answer
	err := c.EachInput(ctx, images, studies, func(input []float32) {
		answers = append(answers, task.Answer{Class: Best(c.ByLabel(c.Logits(input))[0]), Probabilities: c.Probabilities(input)})
	})
	return answers, err
}

// Best returns the index of the largest score.
func Best(scores []float32) int { return max(slices.Index(scores, slices.Max(scores)), 0) }

// Opener is the task.Opener of models that were trained with an encoder.
type Opener struct{ Encoder *vit.Model }

// Open implements task.Opener.
func (o Opener) Open(file []byte, dev device.Device, threads int) (task.Predictor, error) {
	m, err := Decode(file)
	if err != nil {
		return nil, err
	}
	return m.On(o.Encoder, dev, threads)
}
