package dataset

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/problem"
)

// arrayCollector makes an Opened of the images in arrays.
type arrayCollector struct {
	source  Source
	opened  Opened
	builder builder
	planes  []codec.Plane
}

// add takes the images or volumes of an array. nameOf gives the name of each.
func (c *arrayCollector) add(l *labelled, nameOf func(item int) string) error {
	each := max(l.perVolume, 1)
	transform := func(i int) decoded {
		d, err := c.source.transformed(l.picture(i))
		d.err = err
		return d
	}
	for i, d := range inOrder(l.count()*each, transform) {
		name := nameOf(i / each)
		if d.err != nil {
			return fmt.Errorf("image %s %w", name, d.err)
		}
		if err := c.builder.take(name, d, 0); err != nil {
			return err
		}
		c.opened.Names = append(c.opened.Names, name)
		c.opened.flags = append(c.opened.flags, d.Flags)
		c.planes = append(c.planes, d.Entry.Plane)
	}
	return nil
}

func (c *arrayCollector) finish() (*Opened, error) {
	if len(c.opened.Names) == 0 {
		return nil, fmt.Errorf("%s %w", c.source.Folder, ErrNoImage)
	}
	if err := c.source.findStudies(&c.opened, c.planes); err != nil {
		return nil, err
	}
	var err error
	c.opened.Memory, err = c.builder.memory([]string{""})
	return &c.opened, err
}

// openBatch reads a .npy file, or else a .npz file's only array or the one that has a usual name of images.
func (s Source) openBatch() (*Opened, error) {
	folder, file := filepath.Split(s.Folder)
	in, err := openArrayFolder(filepath.Clean(folder))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if filepath.Ext(file) == ".npz" {
		archive, err := in.npz(file)
		if err != nil {
			return nil, err
		}
		return s.openOnlyArray(archive)
	}
	return s.openArray(in, file)
}

func (s Source) openOnlyArray(in arrayFolder) (*Opened, error) {
	arrays := in.named("*.npy")
	if len(arrays) > 1 {
		arrays = slices.DeleteFunc(arrays, func(name string) bool { return name != "arr_0.npy" && name != "images.npy" })
	}
	if len(arrays) != 1 {
		return nil, fmt.Errorf("%s must hold one array, or have its images under the name images or arr_0", in.Where)
	}
	return s.openArray(in, arrays[0])
}

func (s Source) openArray(in arrayFolder, file string) (*Opened, error) {
	l, err := s.readForeignArray(in, file, s.asBatch)
	if err != nil {
		return nil, err
	}
	c := arrayCollector{source: s}
	if err := c.add(l, strconv.Itoa); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Folder, err)
	}
	return c.finish()
}

// openArrayFiles reads .npy files of one image each.
func (s Source) openArrayFiles(dir datadir.Dir, files []string) (*Opened, error) {
	c := arrayCollector{source: s}
	for _, file := range files {
		l, err := s.readForeignArray(arrayFolder{Dir: dir}, file, asBatchOfOne)
		if err == nil {
			err = c.add(l, func(int) string { return file })
		}
		if err != nil && !s.LeaveOut {
			return nil, err
		}
		if err != nil {
			c.opened.LeftOut = append(c.opened.LeftOut, unreadable(file, err, problem.Damaged))
		}
	}
	return c.finish()
}

func asBatchOfOne(shape []int) ([]int, error) {
	if len(shape) < 2 {
		return nil, problem.ArrayShape.Errorf("has the shape %v; one image has [height, width] or [height, width, channels]", shape)
	}
	return append([]int{1}, shape...), nil
}

// asBatch refuses a shape that may be that of one image or volume, as well as that of several images.
func (s Source) asBatch(shape []int) ([]int, error) {
	const mostChannels = 4
	switch {
	case len(shape) == 2:
		return asBatchOfOne(shape)
	case len(shape) != 3:
	case s.Layout.Slices.Count > 0:
		return nil, problem.ArrayShape.Errorf("has the shape %v, which may be one volume or a batch of slices: give it the shape [n, depth, height, width], "+
			"as volume[None] does, or that of images, as slices[..., None] does", shape)
	case shape[2] <= mostChannels || shape[0] == 3 && s.foreign.Shape[0] == 3:
		return nil, problem.ArrayShape.Errorf("has the shape %v, which may be one image or a batch of grey ones: give it the shape [n, height, width, channels], "+
			"as image[None] does for one image and images[..., None] for grey ones", shape)
	}
	return shape, nil
}

// readForeignArray reads an array of any type of numbers, to which reshape gives the shape of a batch.
func (s Source) readForeignArray(in arrayFolder, file string, reshape func([]int) ([]int, error)) (*labelled, error) {
	var l *labelled
	err := in.array(strings.TrimSuffix(file, ".npy"), func(a *npy, most int64) error {
		var err error
		a.Shape, err = reshape(a.Shape)
		if err != nil {
			return err
		}
		_, unlikeImages := a.imageShape()
		switch {
		case unlikeImages != nil:
			if shape := a.volumeShape(); shape != nil && 2*shape[2] <= min(shape[0], shape[1]) {
				s.foreign.depthLast = shape
			}
			l, err = a.images(most, s.Layout.Slices)
		case a.bytes() || a.Kind == 'b':
			l, err = a.images(most, codec.Slices{})
		default:
			l, err = a.windowed(most, s.Transform.Window)
		}
		return err
	})
	return l, err
}
