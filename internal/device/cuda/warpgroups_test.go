//go:build cuda && linux

package cuda

import (
	"strings"
	"testing"
	"unsafe"

	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

// TestWarpgroups: a GPU of capability 9.0 passes the comparison, and uses them.
func TestWarpgroups(t *testing.T) {
	d := emulated(t, Options{Precision: BFloat16, Lanes: 4})
	if !d.(*gpu).warpgroups || WrongWarpgroups(d) != nil || !strings.HasPrefix(d.Kind(), "cuda-sm90a-bf16") {
		t.Errorf("%s does without warpgroups", d.Kind())
	}
}

// TestWrongWarpgroupsAreNotUsed has a GPU on which only the last of a tile's eight warps
// computes rightly.
func TestWrongWarpgroupsAreNotUsed(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	faulty := *table
	var groups driver.Function
	faulty.Function = func(m driver.Module, name string) (driver.Function, error) {
		f, err := table.Function(m, name)
		if strings.HasPrefix(name, "product_warpgroups") {
			groups = f
		}
		return f, err
	}
	faulty.Launch = func(s driver.Stream, l driver.Launch) error {
		if err := table.Launch(s, l); err != nil || l.Function != groups {
			return err
		}
		again := *(*productArgs)(unsafe.Pointer(unsafe.SliceData(l.Args)))
		again.rows -= 16 // a warp's
		again.c.accumulate = 1
		l.Args = asBytes([]productArgs{again})
		return table.Launch(s, l)
	}
	d, err := New(&faulty, Options{Precision: BFloat16, Lanes: 8})
	if err != nil {
		t.Fatal(err)
	}
	if groups == (driver.Function{}) || d.(*gpu).warpgroups || WrongWarpgroups(d) == nil {
		t.Errorf("%s trusts warpgroups that compute wrongly", d.Kind())
	}
}

// TestAWrongConvolutionIsNotUsed has a GPU whose convolutions by warpgroups leave the adapter out.
func TestAWrongConvolutionIsNotUsed(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	faulty := *table
	var wrong driver.Function
	faulty.Function = func(m driver.Module, name string) (driver.Function, error) {
		f, err := table.Function(m, name)
		if strings.HasPrefix(name, "convolution_wgmma") {
			wrong = f
		}
		return f, err
	}
	faulty.Launch = func(s driver.Stream, l driver.Launch) error {
		if l.Function == wrong {
			args := *(*convolutionArgs)(unsafe.Pointer(unsafe.SliceData(l.Args)))
			args.scale = 0
			l.Args = asBytes([]convolutionArgs{args})
		}
		return table.Launch(s, l)
	}
	d, err := New(&faulty, Options{Precision: BFloat16, Lanes: 4})
	if err != nil {
		t.Fatal(err)
	}
	if d.(*gpu).warpgroups || WrongWarpgroups(d) == nil {
		t.Errorf("%s trusts convolutions that compute wrongly", d.Kind())
	}
}
