package sampling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// open makes the folder of s, or brings the one that is there to s, and locks it unless it is complete.
func (m *sharedModel) open(ctx context.Context, s *results.Sampled, opts SampleOptions, dev device.Device, obs watch.Observer) (*sampling, error) {
	if err := refuseOthers(opts.Out); err != nil {
		return nil, err
	}
	f := &sampling{path: opts.Out, shard: opts.Shard, show: opts.Drawn}
	f.generator = func(s *results.Sampled) (*sampler.Generator, error) { return m.generator(s, dev, opts.Threads) }
	// A process that was killed just after it had completed the folder has left its parts.
	if _, err := f.settle(*s, opts); err != nil || f.Complete && !disk.Exists(f.path, partsFolder) {
		return f, err
	}
	if err := f.lockFolder(ctx, obs); err != nil && f.Complete { // it may be read-only
		return f, ctx.Err()
	} else if err != nil {
		return nil, err
	}
	known, err := f.settle(*s, opts) // another shard may have come first
	if err == nil && f.Complete {
		return f, f.removeParts()
	}
	if err == nil {
		f.statement, err = m.statementFiles()
	}
	if err == nil {
		err = f.prepare(ctx, known, opts.Finish, obs)
	}
	if err == nil {
		_, err = m.handOnStatement(f.path)
	}
	if err == nil && f.shard != nil {
		err = f.beginShard()
	}
	if err != nil {
		f.close()
	}
	return f, err
}

// settle decides what the folder is to hold, from what is asked for and what it holds, which it
// returns: nil if it is new.
func (f *sampling) settle(s results.Sampled, opts SampleOptions) (*results.Sampled, error) {
	f.Sampled = &s
	known, err := results.ReadSampled(filepath.Join(f.path, results.SampledFile))
	switch {
	case errors.Is(err, fs.ErrNotExist) && opts.Finish:
		return nil, fmt.Errorf("%s holds no sampling to finish: give --out the folder of one that was stopped", f.path)
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !consistent(known):
		return nil, fmt.Errorf("%s is damaged: its settings contradict each other", filepath.Join(f.path, results.SampledFile))
	case opts.Finish:
		s.Sample, s.Turn, s.Seed, s.Counts, s.Formats = known.Sample, known.Turn, known.Seed, known.Counts, known.Formats
		s.Where, s.Proportional, s.Extrapolated = known.Where, known.Proportional, known.Extrapolated
		s.WhereKinds = known.WhereKinds
		keepLevels(&s, known)
	}
	if err := f.extend(known, opts.Proportions == ProportionsReleased); err != nil {
		return nil, err
	}
	s.Complete = known.Complete && f.sameOutput(known) && f.joined()
	return known, nil
}

// consistent reports whether a stored sampling can be drawn.
func consistent(s *results.Sampled) bool {
	return s.Sample.Validate() == nil && s.Kept >= 0 && s.Kept <= s.Sample.Images && len(s.Turn) > 0 && validSegments(s) &&
		!slices.ContainsFunc(s.Turn, func(class string) bool { return !slices.Contains(s.Classes, class) })
}

// extend makes f a continuation of the sampling in its folder, which may get more images and formats.
// It refuses any other difference, and names it.
func (f *sampling) extend(known *results.Sampled, proportional bool) error {
	f.Kept, f.Segments = known.Kept, known.Segments
	f.keepOrigins(known)
	f.Formats = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Formats, known.Formats))))
	if known.Sample.Unrounded {
		f.Sample.Unrounded = true
		keepLevels(f.Sampled, known)
	}
	was := *known
	was.Sample.Unrounded = f.Sample.Unrounded
	keepLevels(&was, f.Sampled)
	was.Complete, was.Formats, was.Sample.Images, was.Extrapolated = false, f.Formats, f.Sample.Images, f.Extrapolated
	fewer := f.Sample.Images < known.Sample.Images
	if fewer || extendCounts(f.Sampled, known, proportional) {
		was.Counts, was.Segments = f.Counts, f.Segments
	}
	if key, a, b := difference(reflect.ValueOf(was), reflect.ValueOf(*f.Sampled)); key != "" {
		return fmt.Errorf("%s was begun with %s %s, not %s: give the command that began it, or choose another folder with --out", f.path, key, a, b)
	}
	if fewer {
		return fmt.Errorf("%s was begun with %d images, and cannot be cut to %d: ask for as many or more, end it early with 'dploda sample --finish', or choose another folder with --out", f.path, known.Sample.Images, f.Sample.Images)
	}
	return nil
}

func (f *sampling) sameOutput(known *results.Sampled) bool {
	return f.Sample.Images == known.Sample.Images && slices.Equal(f.Formats, known.Formats)
}

// prepare opens the parts of the locked folder, and saves a sampling that is new or has changed.
func (f *sampling) prepare(ctx context.Context, known *results.Sampled, finish bool, obs watch.Observer) error {
	resumed := known != nil && !known.Complete && !finish && f.sameOutput(known)
	running, err := f.shardsRunning()
	switch {
	case err != nil:
	case !running:
		err = cmp.Or(disk.RemovePartial(f.path), f.checkOutput(known))
	case f.shard == nil || !resumed:
		err = fmt.Errorf("shards are drawing into %s: wait until they end, or stop them", f.path)
	}
	if err != nil {
		return err
	}
	if f.store, err = parts.Open(filepath.Join(f.path, partsFolder)); err != nil || resumed {
		return err
	}
	if known != nil {
		return f.keep(ctx, known, finish, obs)
	}
	if _, err := f.countOrigins(); err != nil {
		return err
	}
	return f.save()
}

// removeParts tidies a complete folder up.
func (f *sampling) removeParts() error {
	f.close() // Windows deletes no open file
	err := disk.RemoveNamed(filepath.Join(f.path, partsFolder), ownPart)
	if f.shard != nil {
		err = nil // a late shard may have the lock open, and then removes the folder itself
	}
	return err
}

// difference is the first key in which two structs differ, with its values as
// JSON; "" if they do not.
func difference(a, b reflect.Value) (key string, was, is []byte) {
	for i := range a.NumField() {
		x, y := a.Field(i), b.Field(i)
		switch {
		case reflect.DeepEqual(x.Interface(), y.Interface()):
		case x.Kind() == reflect.Struct:
			return difference(x, y)
		default:
			was, _ = json.Marshal(x.Interface()) // plain values: cannot fail
			is, _ = json.Marshal(y.Interface())
			return strings.TrimSuffix(a.Type().Field(i).Tag.Get("json"), ",omitempty"), was, is
		}
	}
	return "", nil, nil
}

// joined says whether what was asked for is there.
func (f *sampling) joined() bool {
	for _, name := range outputs(f.Sampled) {
		if !disk.Exists(f.path, name) {
			return false
		}
	}
	return true
}

// refuseOthers keeps images out of a folder with other content.
func refuseOthers(path string) error {
	entries, err := disk.Entries(path)
	if err != nil {
		return fmt.Errorf("cannot use %s for images: %w", path, err)
	}
	if disk.Exists(path, results.SampledFile) {
		return nil
	}
	begun, _ := disk.Entries(filepath.Join(path, partsFolder))
	ownParts := !slices.ContainsFunc(begun, func(e fs.DirEntry) bool { return !ownPart(e.Name()) })
	for _, e := range entries { // a start that was killed leaves the parts' folder and temporary files
		if (e.Name() != partsFolder || !ownParts) && !strings.HasPrefix(e.Name(), ".") {
			return fmt.Errorf("%s holds other files and no images of dploda sample; choose an empty or new folder with --out", path)
		}
	}
	return nil
}
