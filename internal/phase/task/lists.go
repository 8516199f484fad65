package task

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
)

// DenoiseList is the forward list of a network with what spec attaches.
func DenoiseList(base denoiser.Config, spec adapter.Spec) (*device.OpList, error) {
	b := device.NewBuilder()
	net, err := adapter.Build(b, base, spec)
	if err != nil {
		return nil, err
	}
	b.Output(diffusion.OutputName, net.Prediction)
	return b.Forward()
}

// TrainList is the gradient list of the denoising loss (Ho, Jain, Abbeel 2020,
// equation 14) of a network with what spec attaches. Its output is each
// example's loss.
func TrainList(base denoiser.Config, spec adapter.Spec, mode device.GradMode) (*device.OpList, error) {
	b := device.NewBuilder()
	net, err := adapter.Build(b, base, spec)
	if err != nil {
		return nil, err
	}
	target := b.Input(TargetInput, b.Shape(net.Prediction))
	weight := b.Input(WeightInput, device.Shape{C: 1, H: 1, W: 1})
	loss := b.MSE(net.Prediction, target, weight)
	b.Output(LossOutput, loss)
	return b.Gradient(loss, mode)
}

// PretrainList is the summed gradient list of the whole network.
func PretrainList(c denoiser.Config) (*device.OpList, error) {
	b := device.NewBuilder()
	net, err := denoiser.Build(b, c, denoiser.Options{Trainable: func(denoiser.Module) bool { return true }})
	if err != nil {
		return nil, err
	}
	target := b.Input(TargetInput, b.Shape(net.Prediction))
	weight := b.Input(WeightInput, device.Shape{C: 1, H: 1, W: 1})
	return b.Gradient(b.MSE(net.Prediction, target, weight), device.Summed)
}
