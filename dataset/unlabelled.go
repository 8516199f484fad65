package dataset

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/codec"
)

// ReadUnlabelled reads and transforms one image file, all those below a folder, or the array of a .npy or .npz file. It
// returns the images with their paths in the folder, or their indices in the array. All have the one class "".
func (t Transform) ReadUnlabelled(path string) (_ *Memory, names []string, _ error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	folder, root := path, "."
	if !info.IsDir() {
		folder, root = filepath.Dir(path), filepath.Base(path)
	}
	if ext := filepath.Ext(root); ext == ".npy" || ext == ".npz" {
		return t.readArray(folder, root)
	}
	files := os.DirFS(folder)
	if names, err = imagesBelow(files, root); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", folder, err)
	}
	if len(names) == 0 {
		return nil, nil, fmt.Errorf("%s has no image: give a folder of image files, one such file, or an array as .npy or .npz", path)
	}
	b := builder{transform: t}
	for i, p := range inOrder(len(names), func(i int) decoded { return t.decodeFile(files, names[i]) }) {
		if p.err != nil {
			return nil, nil, fmt.Errorf("%s in %s %w", names[i], folder, p.err)
		}
		if err := b.take(names[i], p, 0); err != nil {
			return nil, nil, err
		}
	}
	m, err := b.memory([]string{""})
	return m, names, err
}

// imagesBelow lists the image files in the order of their paths. It follows links, and skips hidden files and folders.
func imagesBelow(files fs.FS, name string) (images []string, _ error) {
	info, err := fs.Stat(files, name)
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() && codec.FormatOf(files, name) != nil {
		return []string{name}, nil
	}
	if !info.IsDir() {
		return nil, nil
	}
	entries, err := fs.ReadDir(files, name)
	for _, e := range entries {
		if err == nil && !strings.HasPrefix(e.Name(), ".") {
			var below []string
			below, err = imagesBelow(files, strings.TrimPrefix(name+"/"+e.Name(), "./"))
			images = append(images, below...)
		}
	}
	return images, err
}

func (t Transform) decodeFile(files fs.FS, name string) decoded {
	file, err := files.Open(name)
	if err != nil {
		return decoded{err: fmt.Errorf("cannot be opened: %w", err)}
	}
	defer file.Close()
	p, err := codec.Use(codec.Input{File: file}, Source{Transform: t}.transformed)
	p.err = err
	return p
}

// readArray takes a .npz file's only array, or else the one that has a usual name of images.
func (t Transform) readArray(folder, file string) (_ *Memory, indices []string, _ error) {
	dir, err := openArrayFolder(folder)
	if err != nil {
		return nil, nil, err
	}
	defer dir.Close()
	in := dir
	if filepath.Ext(file) == ".npz" {
		if in, err = dir.npz(file); err != nil {
			return nil, nil, err
		}
		arrays := in.named("*.npy")
		if len(arrays) > 1 {
			arrays = slices.DeleteFunc(arrays, func(name string) bool { return name != "arr_0.npy" && name != "images.npy" })
		}
		if len(arrays) != 1 {
			return nil, nil, fmt.Errorf("%s must hold one array, or have its images under the name images or arr_0", in.Where)
		}
		file = arrays[0]
	}
	var l *labelled
	if err := in.array(strings.TrimSuffix(file, ".npy"), func(a *npy, most int64) (err error) {
		l, err = a.images(most, codec.Slices{})
		return err
	}); err != nil {
		return nil, nil, err
	}
	l.labels = make([]uint16, l.pixels.Len()/(l.c*l.h*l.w))
	for i := range l.labels {
		indices = append(indices, strconv.Itoa(i))
	}
	m, err := l.transformed(t, []string{""})
	return m, indices, err
}
