package cuda

import (
	"fmt"
	"runtime"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// denoising is the memory of a stream that samples. The first step allocates it.
type denoising struct {
	steps             transfer // a device.DenoisingStep of each lane
	conditional, last driver.Address
}

// denoisingArgs are kernels' Denoising.
type denoisingArgs struct {
	steps, x, prediction, conditional, last driver.Address
	input, size                             int32
}

func (s *stream) openDenoising() error {
	steps, err := newTransfer(s, s.executable.Lanes()*int(unsafe.Sizeof(device.DenoisingStep{})))
	if err != nil {
		return err
	}
	size := int64(s.executable.outgoing) // enough for any output
	kept, err := s.held.allocate(2 * size)
	if err == nil {
		s.denoising = &denoising{steps, kept, kept + driver.Address(size)}
	}
	return err
}

// Denoise implements [device.Resident].
func (s *stream) Denoise(input, output string, steps []device.DenoisingStep) error {
	defer runtime.KeepAlive(s)
	x, p := s.executable.inputs[input], s.executable.outputs[output]
	if p.size == 0 || x.size < p.size {
		return fmt.Errorf("cuda: the op list has no output %q that predicts an input %q", output, input)
	}
	if err := s.checkLane(len(steps) - 1); err != nil {
		return err
	}
	if s.denoising == nil {
		if err := s.openDenoising(); err != nil {
			return err
		}
	}
	d := s.denoising
	bytes := copy(d.steps.host, asBytes(steps))
	s.newOutputs = true
	return s.run(func() {
		s.check(s.driver().CopyIn(s.cuda, d.steps.gpu, d.steps.at, int64(bytes)))
		launch(s, "denoise", [3]int{blocks(p.size)[0], len(steps), 1}, 0, denoisingArgs{
			d.steps.gpu, s.in.gpu + driver.Address(x.offset), s.out.gpu + driver.Address(p.offset), d.conditional, d.last, int32(x.size), int32(p.size),
		})
	})
}
