package kernels

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCompiledFromTheseSources compares the sources with those that
// tools/cudakernels.py compiled.
func TestCompiledFromTheseSources(t *testing.T) {
	paths, err := filepath.Glob("*.cu*") // sorted; *.cubin.gz among them
	if err != nil {
		t.Fatal(err)
	}
	total := sha256.New()
	for _, path := range paths {
		if strings.HasSuffix(path, ".gz") {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(total, "%s %x\n", path, sha256.Sum256(source))
	}
	if hash := fmt.Sprintf("%x\n", total.Sum(nil)); hash != madeFrom {
		t.Error("the kernels' sources have changed since they were compiled; python tools/cudakernels.py does it anew (it needs no GPU)")
	}
}

func image(t *testing.T, major, minor int) []byte {
	t.Helper()
	b, err := Image(major, minor)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestDamagedKernels are an error, so that the processor can compute in the GPU's place.
func TestDamagedKernels(t *testing.T) {
	defer func(whole []byte) { sm90 = whole }(sm90)
	sm90 = bytes.Clone(sm90)
	sm90[len(sm90)/2] ^= 1
	if _, err := Image(9, 0); err == nil || !strings.Contains(err.Error(), "damaged, so install it anew") {
		t.Errorf("kernels with a wrong bit: %v", err)
	}
}

func TestImages(t *testing.T) {
	for _, c := range []struct {
		major, minor int
		family       uint32
	}{{7, 0, 70}, {7, 5, 70}, {8, 0, 80}, {8, 9, 80}, {9, 0, 90}} {
		var h elf.Header64
		if _, err := binary.Decode(image(t, c.major, c.minor), binary.LittleEndian, &h); err != nil {
			t.Fatal(err)
		}
		if h.Flags&0xff != c.family {
			t.Errorf("a GPU of capability %d.%d is given a binary for sm_%d", c.major, c.minor, h.Flags&0xff)
		}
	}
	for name, capability := range map[string][2]int{"of a family to come": {12, 0}, "of Tegra's": {8, 7}} {
		if !bytes.Contains(image(t, capability[0], capability[1]), []byte("\n.target sm_80\n")) {
			t.Errorf("a GPU %s is not given PTX", name)
		}
	}
}

// TestPTXLeavesNothingToTheDriver: drivers may fuse products and sums of PTX that does not
// say how each is rounded, and two of them would then give other bits on GPUs of one kind.
// The add of red.global is no instruction of its own, and always rounds to nearest.
func TestPTXLeavesNothingToTheDriver(t *testing.T) {
	if found := regexp.MustCompile(`[^.\w](add|sub|mul)(\.ftz)?\.f(32|64)\b.*`).Find(image(t, 10, 0)); found != nil {
		t.Errorf("the rounding of %q is the driver's choice; tools/cudakernels.py compiles with --fmad=false", found)
	}
}
