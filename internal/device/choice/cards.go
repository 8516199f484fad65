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
	free      int64 // bytes of its memory, when it was opened
	slower    error // why it is not the default precision, where none was named
}

// openCards joins the fastest of the chosen GPUs that pass the self-check as one device type, so that they give the bits
// of one. It fails only if there is none.
func (c Choice) openCards(machine gpus) (*Device, error) {
	all, err := machine.list()
	if err != nil {
		return nil, err
	}
	chosen, err := c.among(all)
	if err != nil {
		return nil, err
	}
	var taken []card
	var failure error
	why := map[int]string{} // a GPU is left out, by its number
	for _, group := range c.architectures(chosen) {
		if taken != nil && c.peak(group) <= worth(taken) {
			break
		}
		cards, failures := make([]card, len(group)), make([]error, len(group))
		var opening sync.WaitGroup
		for i, g := range group {
			opening.Go(func() { cards[i], failures[i] = c.checked(machine, g, len(chosen) > 1) })
		}
		opening.Wait()
		ofKind := map[string][]card{}
		for i, one := range cards {
			if failure = cmp.Or(failure, failures[i]); failures[i] != nil {
				why[group[i].Ordinal] = failures[i].Error()
				continue
			}
			kind := one.device.Kind()
			if ofKind[kind] = append(ofKind[kind], one); taken == nil || worth(ofKind[kind]) >= worth(taken) {
				taken = ofKind[kind]
			}
		}
	}
	if taken == nil {
		return nil, failure
	}
	most := slices.MaxFunc(taken, func(a, b card) int { return cmp.Compare(a.free, b.free) }).free
	taken = slices.DeleteFunc(taken, func(one card) bool {
		full := one.free < min(cramped, most/2)
		if full {
			why[one.Ordinal] = fmt.Sprintf("only %.1f GB of its memory are free", float64(one.free)/1e9)
		}
		return full
	})
	c.remaining = ""
	d := &Device{Choice: c}
	d.take(taken)
	for _, g := range chosen {
		if g.Fault != nil {
			why[g.Ordinal] = g.Fault.Error()
		}
		if !slices.ContainsFunc(taken, func(one card) bool { return one.Ordinal == g.Ordinal }) {
			other := fmt.Sprintf("it would round differently from %s, and is slower or has less memory free", describe(taken...))
			d.Idle = append(d.Idle, fmt.Sprintf("GPU %d is left out: %s", g.Ordinal, cmp.Or(why[g.Ordinal], other)))
		}
	}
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

// among returns the GPUs that the choice names, or else all.
func (c Choice) among(all []driver.GPU) (chosen []driver.GPU, _ error) {
	if c.remaining != "" { // the numbers change when a GPU vanishes
		all = slices.DeleteFunc(all, func(g driver.GPU) bool { return !slices.Contains(strings.Split(c.remaining, ","), g.UUID) })
		c.gpus = ""
	}
	if len(all) == 0 {
		return nil, errors.New("the NVIDIA driver finds no GPU")
	}
	if c.gpus == "" {
		return all, nil
	}
	for number := range strings.SplitSeq(c.gpus, ",") {
		n, _ := strconv.Atoi(number) // Parse has read it
		if n >= len(all) {
			return nil, fmt.Errorf("there is no GPU %d; this machine has %d", n, len(all))
		}
		chosen = append(chosen, all[n])
	}
	if groups := c.architectures(slices.DeleteFunc(slices.Clone(chosen), func(g driver.GPU) bool { return g.Fault != nil })); len(groups) > 1 {
		a, b := groups[0][0], groups[1][0]
		return nil, fmt.Errorf("GPUs %d and %d have the compute capabilities %d.%d and %d.%d, and would round differently: choose GPUs of one, or give each a worker of a cluster",
			a.Ordinal, b.Ordinal, a.Major, a.Minor, b.Major, b.Minor)
	}
	return chosen, nil
}

// checked opens a GPU that passes the self-check. Where no precision was named and the matrix
// units are missing or fail, it does without them. needed says that the process has other uses for its GPUs if this fails.
func (c Choice) checked(machine gpus, g driver.GPU, needed bool) (card, error) {
	switch {
	case g.Fault != nil:
		return card{}, g.Fault
	case g.Exclusive && c.sharing:
		return card{}, fmt.Errorf("GPU %d serves one process at a time, and is left to the workers", g.Ordinal)
	case c.precision != "":
		if needed && machine.try != nil {
			if err := machine.try(c, g.Ordinal); err != nil {
				return card{}, err
			}
		}
		dev, err := machine.open(c, g.Ordinal)
		if err != nil {
			return card{}, err
		}
		opened := card{GPU: g, device: dev, precision: c.precision, free: g.Memory}
		if b, ok := dev.(device.Bounded); ok {
			opened.free = b.Free()
		}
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

// Exclusive reports whether a GPU of d serves one process at a time, so that no other can use it while this one lives.
func (d *Device) Exclusive() bool {
	return slices.ContainsFunc(d.cards, func(c card) bool { return c.Exclusive })
}

// Precision is that of d's GPUs, or "".
func (d *Device) Precision() string { return d.Choice.precision }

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
