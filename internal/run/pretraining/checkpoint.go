package pretraining

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"cmp"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// What lies in the base's folder until the base is complete.
const (
	pretrainState = "pretrain.state" // the checkpoint
	lockFile      = "pretrain.lock"  // held by the process that trains
)

// A pre-training saves what it has after so many steps and, where these take long, so much
// time: that is what it loses where it is killed.
const (
	checkpointSteps = 250
	checkpointTime  = 5 * time.Minute
)

// save stores everything that the step numbered next needs.
func (p *descent) save(path string, next int) error {
	state, err := p.state()
	if err != nil {
		return err
	}
	content, err := checkpoint.Encode(append([]checkpoint.Section{
		{Name: "config", Data: []byte(p.hash)},
		{Name: "device", Data: []byte(p.dev.Kind())},
		{Name: "images", Data: p.images},
		{Name: "step", Data: binary.LittleEndian.AppendUint64(nil, uint64(next))},
	}, state...))
	if err != nil {
		return err
	}
	return disk.Write(path, content)
}

// begunOn is the kind of device of the pre-training in a base's folder, or of its autoencoder's;
// "" for a new one. What is wrong with a checkpoint is for load to say.
func begunOn(folder string) string {
	for _, part := range []string{"", pretrained.AutoencoderFolder} {
		content, _ := os.ReadFile(filepath.Join(folder, part, pretrainState))
		sections, _ := checkpoint.Decode(content)
		if kind, err := checkpoint.Find(sections, "device"); err == nil {
			return string(kind)
		}
	}
	return ""
}

// load restores a saved state and returns the next step, 0 if there is none.
func (p *descent) load(path string) (int, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	damaged := func(err error) (int, error) {
		return 0, fmt.Errorf("%s is damaged; remove it to begin anew: %w", path, err)
	}
	sections, err := checkpoint.Decode(content)
	if errors.Is(err, disk.ErrNewerVersion) {
		return 0, fmt.Errorf("%s cannot be read: %w", path, err)
	}
	if err != nil {
		return damaged(err)
	}
	hash, noHash := checkpoint.Find(sections, "config")
	step, noStep := checkpoint.Find(sections, "step")
	kind, noKind := checkpoint.Find(sections, "device")
	images, noImages := checkpoint.Find(sections, "images")
	if err := cmp.Or(noHash, noStep, noKind, noImages); err != nil {
		return damaged(err)
	}
	if string(hash) != p.hash {
		return 0, fmt.Errorf("%s belongs to another config, or to another base to start from; choose another --out", path)
	}
	if p.before = string(kind); string(images) != string(p.images) {
		return 0, fmt.Errorf("%s was begun on other images than there are now: bring these back, or begin anew with another --out", path)
	}
	if len(step) != 8 {
		return damaged(fmt.Errorf("its step has %d bytes", len(step)))
	}
	if err := p.setState(sections); err != nil {
		return damaged(err)
	}
	return int(binary.LittleEndian.Uint64(step)), nil
}

// state is everything that a step depends on beside its number.
func (p *descent) state() ([]checkpoint.Section, error) {
	moments, err := p.optimizer.MarshalState()
	if err != nil {
		return nil, err
	}
	average, err := p.average.MarshalState()
	if err != nil {
		return nil, err
	}
	return []checkpoint.Section{
		{Name: "exponent", Data: binary.LittleEndian.AppendUint64(nil, uint64(p.exponent))},
		{Name: "weights", Data: floatbits.Append(nil, p.weights)},
		{Name: "moments", Data: moments},
		{Name: "average", Data: average},
	}, nil
}

// setState is the inverse of state. It ignores other sections.
func (p *descent) setState(sections []checkpoint.Section) error {
	var parts [4][]byte
	for i, name := range []string{"exponent", "weights", "moments", "average"} {
		var err error
		if parts[i], err = checkpoint.Find(sections, name); err != nil {
			return err
		}
	}
	if len(parts[0]) != 8 {
		return fmt.Errorf("its exponent has %d bytes", len(parts[0]))
	}
	p.exponent = int(int64(binary.LittleEndian.Uint64(parts[0])))
	if err := floatbits.Read(p.weights, parts[1]); err != nil {
		return err
	}
	if err := p.optimizer.UnmarshalState(parts[2]); err != nil {
		return err
	}
	return p.average.UnmarshalState(parts[3])
}
