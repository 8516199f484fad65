//go:build cuda && linux

package emulation

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// run launches a kernel of testdata/test.cu on two blocks and returns its output,
// and what it said if it was stopped.
func run(t *testing.T, kernel, threads string, input any, output any) (complaint string) {
	t.Helper()
	program := built(t, filepath.Join("testdata", "test.cu"))
	var in bytes.Buffer
	if err := binary.Write(&in, binary.NativeEndian, input); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	cmd := exec.Command(program, kernel, threads, "512")
	cmd.Stdin, cmd.Stderr = &in, &said
	out, err := cmd.Output()
	if err != nil {
		return said.String()
	}
	if err := binary.Read(bytes.NewReader(out), binary.NativeEndian, output); err != nil {
		t.Fatal(err)
	}
	return ""
}

// TestProducts multiplies random matrices as kernels do it: copied to shared
// memory, loaded as fragments, multiplied by the tensor cores.
func TestProducts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const k = 48
	// Numbers that both types hold exactly, so that the sums are exact too.
	var a [16][k]float32
	var b [8][k]float32
	fill := func(rows []float32) {
		for i := range rows {
			rows[i] = float32(random.IntN(255)-127) / 64
		}
	}
	var want [16][8]float32
	for i := range a {
		fill(a[i][:])
	}
	for j := range b {
		fill(b[j][:])
	}
	for i := range a {
		for j := range b {
			for x := range k {
				want[i][j] += a[i][x] * b[j][x]
			}
		}
	}
	half := func(x float32) uint16 { return uint16(math.Float32bits(x) >> 16) }
	var a16 [16][k]uint16
	var b16 [8][k]uint16
	var b16t [k][8]uint16
	for x := range k {
		for i := range a {
			a16[i][x] = half(a[i][x])
		}
		for j := range b {
			b16[j][x], b16t[x][j] = half(b[j][x]), half(b[j][x])
		}
	}
	for _, c := range []struct {
		kernel string
		input  any
	}{
		{"product_tf32", struct {
			A [16][k]float32
			B [8][k]float32
		}{a, b}},
		{"product_bf16", struct {
			A [16][k]uint16
			B [8][k]uint16
		}{a16, b16}},
		{"product_transposed", struct {
			A [16][k]uint16
			B [k][8]uint16
		}{a16, b16t}},
	} {
		var got [16][8]float32
		if said := run(t, c.kernel, "32", c.input, &got); said != "" {
			t.Fatal(said)
		}
		if got != want {
			t.Errorf("%s is\n%v, not\n%v", c.kernel, got, want)
		}
	}
}

func TestSum(t *testing.T) {
	var in, out, want [128]float32
	for i := range in {
		in[i] = float32(i)
	}
	for i := range want {
		want[i] = []float32{63 * 64 / 2, 127*128/2 - 63*64/2}[i/64]
	}
	if said := run(t, "sum", "64", in, &out); said != "" || out != want {
		t.Errorf("sums are %v, %s", out, said)
	}
}

func TestConversions(t *testing.T) {
	nan, inf := float32(math.NaN()), float32(math.Inf(1))
	cases := []struct {
		x    float32
		want [2]uint32 // bf16 of x and -x, tf32
	}{
		{1, [2]uint32{0xbf803f80, 0x3f800000}},
		{1 + 1./256, [2]uint32{0xbf803f80, 0x3f808000}},  // a tie, to even
		{1 + 3./256, [2]uint32{0xbf823f82, 0x3f818000}},  // to even, upwards
		{1 + 1./2048, [2]uint32{0xbf803f80, 0x3f802000}}, // a tie, away from zero
		{inf, [2]uint32{0xff807f80, 0x7f800000}},
		{nan, [2]uint32{0x7fff7fff, 0x7fffffff}},
	}
	var in [32]float32
	for i, c := range cases {
		in[i] = c.x
	}
	var out [32][2]uint32
	if said := run(t, "convert", "32", in, &out); said != "" {
		t.Fatal(said)
	}
	for i, c := range cases {
		if out[i] != c.want {
			t.Errorf("%v becomes %#x, not %#x", c.x, out[i], c.want)
		}
	}
}

// TestTooEarly reads shared memory before what should be there has come.
func TestTooEarly(t *testing.T) {
	var out [128]float32
	if said := run(t, "early", "32", [4]float32{1, 2, 3, 4}, &out); said != "" {
		t.Fatal(said)
	}
	if out[0] != 1 || out[1] != 0 || out[2] == out[2] || out[3] == out[3] {
		t.Errorf("a copy of 4 bytes and one under way read as %v", out[:4])
	}
	if said := run(t, "hasty", "64", [1]float32{}, &out); said != "" {
		t.Fatal(said)
	}
	for block := range 2 {
		first, second := out[64*block], out[64*block+32]
		if first == first && second == second {
			t.Errorf("block %d does not show that a barrier is missing", block)
		}
	}
}

func TestBrokenKernels(t *testing.T) {
	for _, c := range []struct{ kernel, threads, want string }{
		{"misaligned", "32", "thread 1: cp_async from"},
		{"outside", "32", "thread 2: cp_async of 16 bytes from"},
		{"crooked", "32", "which is not aligned for what it reads or writes there"},
		{"stray", "32", "thread 1: it touched address"},
		{"greedy", "32", "thread 8: it touched address"},
		{"uneven", "64", "thread 0: it waits at a barrier of the block that not all threads reach"},
		{"divided", "32", "thread 7: it is not at the barrier or warp operation where thread 0 is"},
		{"unseen", "128", "wgmma reads what thread 0 has copied and not fenced"},
	} {
		said := run(t, c.kernel, c.threads, [8]float32{}, new([128]float32))
		if !strings.HasPrefix(said, "emulation: kernel "+c.kernel+", block (") || !strings.Contains(said, c.want) {
			t.Errorf("%s: it says %q", c.kernel, said)
		}
	}
	if said := run(t, "before", "32", [8]float32{}, new([128]float32)); !strings.Contains(said, "something wrote to byte -128 of an allocation of 512 bytes") {
		t.Errorf("a write before an allocation: it says %q", said)
	}
	if said := run(t, "sum", "96", [8]float32{}, new([128]float32)); said != "CUDA's error 701\n" {
		t.Errorf("too many threads: it says %q", said)
	}
}
