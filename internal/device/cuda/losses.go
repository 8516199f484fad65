package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// The structs of this file are those of kernels/loss.cuh, field by field.

type embeddingArgs struct {
	y                        tensor
	table, row               driver.Address
	stride                   int64
	examples, channels, rows int32
	_                        int32
}

func (c *compiler) embeddingArgs(s *stream, y *layout, table device.ParamID, row device.Index) embeddingArgs {
	return embeddingArgs{y: y.of(s), row: s.index(row, s.first), examples: int32(c.pass), channels: int32(y.C), rows: int32(c.store.params[table].Dims[0])}
}

func (c *compiler) embedding(o *device.Embedding) step {
	y := c.layout(o.Y)
	return func(s *stream) {
		args := c.embeddingArgs(s, y, o.Table, o.Row)
		args.table = s.raw(o.Table)
		launch(s, "embedding", blocks(c.pass*y.C), 0, args)
	}
}

func (c *compiler) embeddingBackward(o *device.EmbeddingBackward) step {
	if c.list.Mode == device.Summed {
		return c.embeddingSummed(o)
	}
	dy, table := c.layout(o.DY), c.store.params[o.Table]
	return func(s *stream) {
		args := c.embeddingArgs(s, dy, o.Table, o.Row)
		args.table, args.stride = s.laneGradient(s.first)+driver.Address(4*table.Offset), int64(c.list.Trainable())
		launch(s, "embedding_backward", blocks(c.pass*dy.C), 0, args)
	}
}

// embeddingSummed adds all lanes in one sum. Several passes collect them in scratch first.
func (c *compiler) embeddingSummed(o *device.EmbeddingBackward) step {
	dy, table, collected := c.layout(o.DY), c.store.params[o.Table], driver.Address(c.scratch)
	if c.pass < c.batch {
		c.scratch += dy.size(c.batch)
	}
	return func(s *stream) {
		args := c.embeddingArgs(s, dy, o.Table, o.Row)
		if c.pass < c.batch {
			kept := pointwiseArgs{y: chunksOf(dy, s, false), x: dy.of(s), factor: 1}
			kept.y.value.data = s.scratch + collected + driver.Address(int64(s.first)*dy.lane()*dy.format.size())
			launchChunks(s, "scale", kept.y, kept)
			args.y.data = s.scratch + collected
		}
		if s.lastPass() {
			args.table, args.row, args.examples = s.gradient+driver.Address(4*table.Offset), s.index(o.Row, 0), int32(c.batch)
			launch(s, "embedding_summed", blocks(table.Len()), 0, args)
		}
	}
}

type squaredErrorArgs struct {
	y                  chunksArgs
	x, z, weight, loss tensor
	example            divider
	chunks, channels   int32
	count              float32
}

// squaredErrorArgs compares x with z; loss is the result, or its gradient.
func (c *compiler) squaredErrorArgs(s *stream, x, z, weight, loss device.Value) squaredErrorArgs {
	l := c.layout(x)
	return squaredErrorArgs{
		x: l.of(s), z: c.layout(z).of(s), weight: c.layout(weight).of(s), loss: c.layout(loss).of(s),
		example: by(l.rows * l.stride / 8), chunks: int32(l.stride / 8), channels: int32(l.C), count: float32(l.Len()),
	}
}

func (c *compiler) squaredError(o *device.SquaredError) step {
	return func(s *stream) {
		launch(s, "squared_error", [3]int{c.pass, 1, 1}, 256*4, c.squaredErrorArgs(s, o.Pred, o.Target, o.Weight, o.Loss))
	}
}

func (c *compiler) squaredErrorBackward(o *device.SquaredErrorBackward) step {
	return func(s *stream) {
		args := c.squaredErrorArgs(s, o.X, o.Y, o.Weight, o.DLoss)
		args.y = chunksOf(c.layout(o.DX), s, o.Accumulate)
		launchChunks(s, "squared_error_backward", args.y, args)
	}
}

type crossEntropyArgs struct {
	logits, p, target, weight, loss tensor
	examples, channels, accumulate  int32
	_                               int32
}

// crossEntropyArgs has the logits and the loss, or the gradients of both.
func (c *compiler) crossEntropyArgs(s *stream, logits, p, target, weight, loss device.Value, accumulate bool) crossEntropyArgs {
	return crossEntropyArgs{
		c.layout(logits).of(s), c.layout(p).of(s), c.layout(target).of(s), c.layout(weight).of(s), c.layout(loss).of(s),
		int32(c.pass), int32(c.layout(p).C), flag(accumulate), 0,
	}
}

func (c *compiler) crossEntropy(o *device.CrossEntropy) step {
	return func(s *stream) {
		launch(s, "cross_entropy", [3]int{(c.pass + 7) / 8, 1, 1}, 0, c.crossEntropyArgs(s, o.Logits, o.P, o.Target, o.Weight, o.Loss, false))
	}
}

func (c *compiler) crossEntropyBackward(o *device.CrossEntropyBackward) step {
	return func(s *stream) {
		args := c.crossEntropyArgs(s, o.DLogits, o.P, o.Target, o.Weight, o.DLoss, o.Accumulate)
		launch(s, "cross_entropy_backward", [3]int{(c.pass + 7) / 8, 1, 1}, 0, args)
	}
}
