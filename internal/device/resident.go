package device

import "math"

// A Resident is a Stream with memory of its own, as a GPU's has. It spares the host the costs that grow with the
// number of examples: drawing their noise, fetching a sum for every micro-batch, and moving images in every step of a sampler.
type Resident interface {
	Stream
	// SetNoise makes the following Runs see a lane's input with this noise. SetInput does not change it.
	SetNoise(input string, lane int, n Noise) error
	// HoldSum begins a sum on the device from zero, whatever an abandoned one left there. From now on Accumulate adds to
	// that one, and not to its caller's.
	HoldSum() error
	// AddRounded adds RoundToEven(g·scale), within ±limit, to the sum on the device, for the gradient g of a Summed list.
	// The streams of one card may share that sum, so all must hold and take theirs while none adds. After a gradient that
	// is not finite the sum is of no use.
	AddRounded(scale float64, limit int32) (finite bool, err error)
	// TakeSum adds the integers that the device holds to sum, and wipes them there.
	TakeSum(sum []int32) error
	// Denoise takes one step of a sampler in each of the first len(steps) lanes. The output of the last Run is the prediction,
	// and as many numbers at the start of the input are the image. Afterwards both hold the new image.
	Denoise(input, output string, steps []DenoisingStep) error
}

// Noise replaces the first Count numbers x of an input by Signal·x + Noise·ε, before any rounding to the device's
// precision. ε is standard normal, and a function of Seed and the number's position. This is the noise of
// diffusion, on which no guarantee rests.
type Noise struct {
	Seed          [4]uint32
	Signal, Noise float32
	Count         int32
}

// Apply defines the noise, to within float32's rounding: it changes x in place. ε is Box and Muller's
// transform of two words of Philox.
func (n Noise) Apply(x []float32) {
	for i := range x[:n.Count] {
		bits := philox([4]uint32{uint32(i), 0, n.Seed[2], n.Seed[3]}, n.Seed[0], n.Seed[1])
		radius := math.Sqrt(-2 * math.Log(float64(bits[0]>>8+1)*0x1p-24))
		x[i] = n.Signal*x[i] + n.Noise*float32(radius*math.Cos(math.Pi*float64(bits[1]>>8)*0x1p-23))
	}
}

// philox is Philox4x32-10 (Salmon et al. 2011) of a counter.
func philox(c [4]uint32, key0, key1 uint32) [4]uint32 {
	for range 10 {
		first, second := 0xd2511f53*uint64(c[0]), 0xcd9e8d57*uint64(c[2])
		c = [4]uint32{uint32(second>>32) ^ c[1] ^ key0, uint32(second), uint32(first>>32) ^ c[3] ^ key1, uint32(first)}
		key0, key1 = key0+0x9e3779b9, key1+0xbb67ae85
	}
	return c
}
