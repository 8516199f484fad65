package choice

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// gpus is the way to a machine's GPUs.
type gpus struct {
	list func() ([]driver.GPU, error)
	open func(c Choice, ordinal int) (device.Device, error)
	// try, unless nil, takes the self-check in another process, which a fault may cost all its GPUs.
	try func(c Choice, ordinal int) error
}

// card is a GPU that has passed the self-check.
type card struct {
	driver.GPU
	device    device.Device
	precision string
	slower    error // why it is not the default precision, where none was named
}

// openCards joins the chosen GPUs that pass the self-check as the same device type, so that they give the bits
// of one. It fails only if there is none.
func (c Choice) openCards(machine gpus) (*Device, error) {
	all, err := machine.list()
	if err != nil {
		return nil, err
	}
	chosen, idle, err := c.among(all)
	if err != nil {
		return nil, err
	}
	cards, failures := make([]card, len(chosen)), make([]error, len(chosen))
	var opening sync.WaitGroup
	for i, g := range chosen {
		opening.Go(func() { cards[i], failures[i] = c.checked(machine, g, len(chosen) > 1) })
	}
	opening.Wait()
	votes, kind := map[string]float64{}, ""
	for i, one := range cards {
		if failures[i] != nil {
			continue
		}
		own := one.device.Kind()
		if votes[own]++; one.slower != nil {
			votes[own] -= 0.5 // matrix units decide a tie
		}
		if votes[own] > votes[kind] {
			kind = own
		}
	}
	var taken []card
	for i, one := range cards {
		switch {
		case failures[i] != nil:
			idle = append(idle, fmt.Sprintf("GPU %d is left out: %v", chosen[i].Ordinal, failures[i]))
		case one.device.Kind() != kind:
			idle = append(idle, fmt.Sprintf("GPU %d is left out: it computes as %s, and not as %s", one.Ordinal, one.device.Kind(), kind))
		default:
			taken = append(taken, one)
		}
	}
	if taken == nil {
		return nil, failures[0]
	}
	c.remaining = ""
	d := &Device{Choice: c, Idle: idle}
	d.take(taken)
	return d, nil
}

// take makes d the device of some cards.
func (d *Device) take(cards []card) {
	var devices []device.Device
	for _, c := range cards {
		devices = append(devices, c.device)
	}
	d.Device, d.cards, d.name = device.Join(devices), cards, describe(cards...)
	d.Choice.gpus, d.Choice.precision = ordinals(cards), cards[0].precision
	if why := cards[0].slower; why != nil {
		d.name += "; not in " + defaultPrecision + ": " + why.Error()
	}
}

func ordinals(cards []card) string {
	var numbers []string
	for _, c := range cards {
		numbers = append(numbers, strconv.Itoa(c.Ordinal))
	}
	return strings.Join(numbers, ",")
}

func describe(cards ...card) string {
	if len(cards) == 1 {
		return "GPU " + ordinals(cards) + ", " + cards[0].Name
	}
	return "GPUs " + ordinals(cards) + ", " + cards[0].Name
}

// among returns the GPUs that the choice names. If it names none, these are all of the architecture
// that has the most multiprocessors together, and idle tells of the others.
func (c Choice) among(all []driver.GPU) (chosen []driver.GPU, idle []string, _ error) {
	if c.remaining != "" { // the numbers change when a GPU vanishes
		all = slices.DeleteFunc(all, func(g driver.GPU) bool { return !slices.Contains(strings.Split(c.remaining, ","), g.UUID) })
		c.gpus = ""
	}
	architecture := func(g driver.GPU) string { return fmt.Sprintf("%d.%d", g.Major, g.Minor) }
	if c.gpus != "" {
		for number := range strings.SplitSeq(c.gpus, ",") {
			n, _ := strconv.Atoi(number) // Parse has read it
			if n >= len(all) {
				return nil, nil, fmt.Errorf("there is no GPU %d; this machine has %d", n, len(all))
			}
			if chosen = append(chosen, all[n]); architecture(all[n]) != architecture(chosen[0]) {
				return nil, nil, fmt.Errorf("GPUs %d and %d have the compute capabilities %s and %s, and would round differently: choose GPUs of one, or give each a worker of a cluster",
					chosen[0].Ordinal, n, architecture(chosen[0]), architecture(all[n]))
			}
		}
		return chosen, nil, nil
	}
	if len(all) == 0 {
		return nil, nil, errors.New("the NVIDIA driver finds no GPU")
	}
	size := map[string]int{}
	for _, g := range all {
		size[architecture(g)] += g.Multiprocessors
	}
	best := architecture(slices.MaxFunc(all, func(a, b driver.GPU) int { return cmp.Compare(size[architecture(a)], size[architecture(b)]) }))
	for _, g := range all {
		if architecture(g) == best {
			chosen = append(chosen, g)
		} else {
			idle = append(idle, fmt.Sprintf("GPU %d is left out: it has the compute capability %s, and would round differently from those of %s", g.Ordinal, architecture(g), best))
		}
	}
	return chosen, idle, nil
}

// checked opens a GPU that passes the self-check. Where no precision was named and the matrix
// units are missing or fail, it does without them. needed says that the process has other uses for its GPUs if this fails.
func (c Choice) checked(machine gpus, g driver.GPU, needed bool) (card, error) {
	if c.precision != "" {
		if needed && machine.try != nil {
			if err := machine.try(c, g.Ordinal); err != nil {
				return card{}, err
			}
		}
		dev, err := machine.open(c, g.Ordinal)
		if err != nil {
			return card{}, err
		}
		opened := card{GPU: g, device: dev, precision: c.precision}
		return opened, opened.check()
	}
	c.precision = defaultPrecision
	opened, fast := c.checked(machine, g, true)
	if fast == nil {
		return opened, nil
	}
	c.precision = fallbackPrecision
	opened, err := c.checked(machine, g, needed)
	switch {
	case err == nil:
		opened.slower = fast
		return opened, nil
	case err.Error() == fast.Error():
		return card{}, err
	}
	return card{}, fmt.Errorf("%w; in %s: %w", fast, fallbackPrecision, err)
}

// Part is the device of one of some workers on this machine. They divide the GPUs, and share
// one where they are more.
func (d *Device) Part(worker, workers int) *Device {
	if len(d.cards) < 2 {
		return d
	}
	var own []card
	for i := worker % len(d.cards); i < len(d.cards); i += workers {
		own = append(own, d.cards[i])
	}
	part := *d
	part.take(own)
	return &part
}
