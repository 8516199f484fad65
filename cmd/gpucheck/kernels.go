package main

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
)

// opRow is what the ops of one kind and shape take of a run, and what they would take
// at the peak that bounds them.
type opRow struct {
	Op      string  `json:"op"`
	Dir     string  `json:"dir"`
	Shape   string  `json:"shape"`
	Count   int     `json:"count"`
	Seconds float64 `json:"seconds"`
	FLOP    float64 `json:"flop"`
	Bytes   float64 `json:"bytes"` // the least that they must move
	Bound   string  `json:"bound"` // products or memory
	Share   float64 `json:"share"` // of the peak
	Lost    float64 `json:"lost"`  // seconds above those at the peak
}

// opTable is a work's rows, those first that lose the most time.
type opTable struct {
	Net        string  `json:"net"`
	Work       string  `json:"work"`
	MicroBatch int     `json:"micro_batch"`
	Seconds    float64 `json:"seconds"` // of all ops of a run
	// Convolutions is the share of the peak that those bound by products reach together,
	// Weights the share of the time that gradients by weights take: in fine-tuning, the
	// examples' own.
	Convolutions float64 `json:"convolutions"`
	Weights      float64 `json:"weights"`
	Rows         []opRow `json:"rows"`
}

func kernelChecks(o *options) []check {
	checks := []check{{"peaks", func(s *testbed) (any, string, error) {
		p, err := s.measuredPeaks()
		if err != nil {
			return nil, "", err
		}
		return p, fmt.Sprintf("peaks: %.0f TFLOP/s in bf16, %.0f by warpgroups, %.0f in tf32 (a third of it in f32), %.1f in f32-simt; copies %.2f TB/s", p.BF16/1e12, p.Groups/1e12, p.TF32/1e12, p.SIMT/1e12, p.Copy/1e12), nil
	}}}
	return append(checks, o.eachWork(func(s *testbed, n net, work string, lanes int) (any, string, error) {
		t, err := s.opTable(n, work, lanes)
		if err != nil {
			return nil, "", err
		}
		return t, t.String(), nil
	})...)
}

func (s *testbed) opTable(n net, work string, lanes int) (*opTable, error) {
	p, err := s.measuredPeaks()
	if err != nil {
		return nil, err
	}
	j, err := s.job(n, work, lanes)
	if err != nil {
		return nil, err
	}
	if err := j.step(context.Background(), lanes); err != nil { // real numbers in every lane
		return nil, err
	}
	times, err := j.opTimes()
	if err != nil {
		return nil, err
	}
	table := &opTable{Net: n.name, Work: work, MicroBatch: lanes}
	at, convolutions, lost := map[string]int{}, 0.0, 0.0
	for i, op := range j.list.Ops {
		if times[i] == 0 { // another op's kernel computes it
			continue
		}
		r := s.row(j.list, op, p, lanes, times[i])
		table.Seconds += r.Seconds
		if r.Dir == "weights" {
			table.Weights += r.Seconds
		} else if r.FLOP > 0 && r.Bound == "products" && strings.HasPrefix(r.Op, "Convolution") {
			convolutions += r.Seconds
			lost += r.Lost
		}
		key := r.Op + r.Dir + r.Shape
		k, ok := at[key]
		if !ok {
			k, at[key] = len(table.Rows), len(table.Rows)
			table.Rows = append(table.Rows, opRow{Op: r.Op, Dir: r.Dir, Shape: r.Shape, Bound: r.Bound})
		}
		sum := &table.Rows[k]
		sum.Count++
		sum.Seconds += r.Seconds
		sum.FLOP += r.FLOP
		sum.Bytes += r.Bytes
		sum.Lost += r.Lost
		sum.Share = 1 - sum.Lost/sum.Seconds
	}
	table.Convolutions, table.Weights = 1-lost/max(convolutions, 1e-9), table.Weights/table.Seconds
	slices.SortStableFunc(table.Rows, func(a, b opRow) int { return cmp.Compare(b.Lost, a.Lost) })
	return table, nil
}

// opKind names an op and its direction: forward, backward, data or weights.
type opKind struct{ Op, Dir string }

func kindOf(op device.Op) opKind {
	fields := reflect.ValueOf(op).Elem()
	k := opKind{fields.Type().Name(), "forward"}
	for _, suffix := range []string{"Data", "Weights", "Backward"} {
		if name, ok := strings.CutSuffix(k.Op, suffix); ok {
			k = opKind{name, strings.ToLower(suffix)}
		}
	}
	if k.Op == "Convolution" && fields.FieldByName("Kernel").Interface() == [2]int{1, 1} {
		k.Op += " 1x1"
	}
	return k
}

// row holds one op against the peaks.
func (s *testbed) row(l *device.OpList, op device.Op, p *peaks, lanes int, seconds float64) opRow {
	kind := kindOf(op)
	r := opRow{Op: kind.Op, Dir: kind.Dir, Shape: shapeOf(l, op), Seconds: seconds, FLOP: float64(lanes) * float64(l.OpFLOPs(op)), Bound: "products"}
	for _, v := range traffic(op) {
		r.Bytes += float64(lanes) * float64(s.bytes(l.Shapes[v]))
	}
	if c, ok := op.(*device.ConvolutionWeights); ok && c.W != device.NoParam && l.Mode == device.PerExample {
		r.Bytes += float64(lanes) * 2 * 4 * float64(l.Params()[c.W].Len()) // is added to
	}
	flops := max(p.BF16, p.Groups)
	if s.bytes(l.Shapes[traffic(op)[0]]) == 4*int64(l.Shapes[traffic(op)[0]].Len()) {
		flops = p.TF32 / 3 // see kernels/product.cuh
	}
	if s.precision == cuda.SIMT {
		flops = p.SIMT
	}
	least := r.FLOP / flops
	if moved := r.Bytes / p.Copy; moved > least {
		least, r.Bound = moved, "memory"
	}
	r.Lost = seconds - least
	return r
}

// bytes is the size of a value: the device keeps vectors in float32.
func (s *testbed) bytes(v device.Shape) int64 {
	if s.precision != cuda.BFloat16 || v.H*v.W == 1 {
		return 4 * int64(v.Len())
	}
	return 2 * int64(v.Len())
}

// traffic lists the values that an op cannot but read or write. Attention could do
// without its probabilities in memory.
func traffic(op device.Op) []device.Value {
	all := slices.Concat(op.Writes(), op.Reads())
	switch o := op.(type) {
	case *device.Attention:
		all = []device.Value{o.Y, o.Q, o.K, o.V}
	case *device.AttentionBackward:
		all = []device.Value{o.DY, o.Q, o.K, o.V, o.DQ, o.DK, o.DV}
	}
	if add := reflect.ValueOf(op).Elem().FieldByName("Accumulate"); add.IsValid() && add.Bool() {
		all = append(all, op.Writes()[0])
	}
	return slices.DeleteFunc(all, func(v device.Value) bool { return v == device.NoValue })
}

// shapeOf is what an op works on: the channels of a convolution's input and output at
// the size of its result, or the first value of any other.
func shapeOf(l *device.OpList, op device.Op) string {
	convolution := func(x, y device.Value, c device.Conv) string {
		in, out := l.Shapes[x], l.Shapes[y]
		s := fmt.Sprintf("%d>%d %dx%d", in.C, out.C, out.H, out.W)
		if c.Stride > 1 {
			s += fmt.Sprintf("/%d", c.Stride)
		}
		return s
	}
	switch o := op.(type) {
	case *device.Convolution:
		return convolution(o.X, o.Y, o.Conv)
	case *device.ConvolutionData:
		return convolution(o.DX, o.DY, o.Conv)
	case *device.ConvolutionWeights:
		return convolution(o.X, o.DY, o.Conv)
	}
	s := l.Shapes[traffic(op)[0]]
	return fmt.Sprintf("%d %dx%d", s.C, s.H, s.W)
}

func (t *opTable) String() string {
	const most = 12
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s, micro-batch %d: %.2f ms of ops, convolutions at %.0f%% of the peak, gradients by weights %.0f%% of the time\n",
		t.Net, t.Work, t.MicroBatch, 1e3*t.Seconds, 100*t.Convolutions, 100*t.Weights)
	fmt.Fprintf(&b, "  %-18s %-8s %-18s %5s %8s %8s  %s", "op", "", "shape", "count", "ms", "lost", "of the peak")
	for _, r := range t.Rows[:min(most, len(t.Rows))] {
		fmt.Fprintf(&b, "\n  %-18s %-8s %-18s %5d %8.3f %8.3f  %3.0f%% of %s", r.Op, r.Dir, r.Shape, r.Count, 1e3*r.Seconds, 1e3*r.Lost, 100*r.Share, r.Bound)
	}
	return b.String()
}
