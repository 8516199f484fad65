// Command kernelgen writes the assembly of package kernel, with the tables through
// which Go calls it. Run it by go generate in that package.
//
// It knows two targets of one shape: AVX-512, where a group of 16 lanes is one
// register, and AVX2, where a kernel works on half a group and mostly is called twice.
// The kernels of arm64's Advanced SIMD (NEON), where a group is four registers,
// have their own loops: they have 32 registers, and multiply by one element of a
// register. What is done to one element is written once, as a formula or in steps.
package main

import (
	"log"
	"os"
	"path/filepath"
)

func main() {
	dir := filepath.Join("..", "internal", "device", "cpu", "kernel") // from the module's folder
	files, err := outputs(dir)
	if err != nil {
		log.Fatal(err)
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// outputs returns the generated files by name, for the package in dir.
func outputs(dir string) (map[string][]byte, error) {
	order, err := declarationOrder(dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, t := range []*target{avx512, avx2} {
		t.emit()
		files["kernel_"+t.file+"_amd64.s"] = append(t.text(), t.table(t.file+"Kernels", "kernels", order)...)
	}
	neon.emit()
	files["kernel_neon_arm64.s"] = append(neon.text(), neon.table("neonKernels", "kernels", order)...)
	return files, nil
}

// emit writes every kernel of the target.
func (t *target) emit() {
	for _, s := range t.convShapes {
		t.conv(s[0], s[1])
	}
	for o := 1; o <= t.productO; o++ {
		for n := 1; n <= t.productT; n++ {
			if o*n+min(o, n) < t.regs {
				t.product(o, n)
			}
		}
	}
	t.planes()
	for _, k := range tileKernels {
		t.transform(k)
	}
	t.summed()
	t.int16s()
	t.int8s()
	t.flats()
	t.addRows()
	if t == avx512 {
		t.gradients()
	} else {
		t.gradientsAVX2()
	}
	if t == avx2 {
		t.strassen()
	}
}
