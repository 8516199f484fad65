package images

import (
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

const (
	// batchBytes bounds the pixels that are encoded together, unless one image has more.
	batchBytes = 512 << 10
	// maxBatches bounds the batches in memory.
	maxBatches = 16
)

// Remote lets other processes run EncodeBatch. With the zero value, and after a failure, this one does.
type Remote struct {
	Workers int
	Encode  func(pixels []uint8) ([]byte, error)
}

// EncodeBatch returns a Folder's PNG files of consecutive images, each after its length.
func EncodeBatch(c, h, w int, pixels []uint8) (batch []byte, err error) {
	if len(pixels)%(c*h*w) != 0 {
		return nil, errors.New("the last image of a batch is cut off")
	}
	encoder := NewEncoder()
	for pix := range slices.Chunk(pixels, c*h*w) {
		file, err := encoder.Encode(Image{C: c, H: h, W: w, Pix: pix})
		if err != nil {
			return nil, err
		}
		batch = append(binary.LittleEndian.AppendUint32(batch, uint32(len(file))), file...)
	}
	return batch, nil
}

// splitBatch returns the files that are whole.
func splitBatch(batch []byte) (files [][]byte) {
	for len(batch) >= 4 {
		end := 4 + int64(binary.LittleEndian.Uint32(batch))
		if end > int64(len(batch)) {
			break
		}
		files, batch = append(files, batch[4:end]), batch[end:]
	}
	return files
}

// WriteFolder stores a set as CreateFolder's folder, several batches at a time.
func WriteFolder(path string, s Set, remote Remote) error {
	l := LayoutOf(s)
	f, err := CreateFolder(path, l)
	if err != nil {
		return err
	}
	defer f.Abort()
	var remoteFailed atomic.Bool
	size := l.C * l.H * l.W
	encode := func(pixels []uint8) ([][]byte, error) {
		if remote.Encode != nil && !remoteFailed.Load() {
			batch, err := remote.Encode(pixels)
			if files := splitBatch(batch); err == nil && len(files)*size == len(pixels) {
				return files, nil
			}
			remoteFailed.Store(true)
		}
		batch, err := EncodeBatch(l.C, l.H, l.W, pixels)
		return splitBatch(batch), err
	}
	g, ctx := errgroup.WithContext(context.Background())
	g.SetLimit(min(runtime.GOMAXPROCS(0)+remote.Workers, maxBatches))
	for f.added < l.Images && ctx.Err() == nil {
		first, pixels := f.added, make([]uint8, 0, max(1, batchBytes/size)*size)
		for ; f.added < l.Images && len(pixels) < cap(pixels); f.added++ {
			pixels = append(pixels, s.Image(f.added)...)
		}
		g.Go(func() error {
			files, err := encode(pixels)
			for i := 0; i < len(files) && err == nil; i++ {
				err = f.write(first+i, files[i])
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return f.failed(err)
	}
	return f.Close()
}
