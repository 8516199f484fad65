package kernel

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

//go:generate go run -C ../../../../tools ./kernelgen

// portable is the slowest of the implementations this program holds; the
// others and levelNames are a processor's.
const portable = 0

// baseline and widest are the first and the last of a processor's levels in assembly.
const baseline, widest = min(portable+1, len(levelNames)-1), len(levelNames) - 1

// levelVariable chooses the processor's instruction set: portable, avx2, avx512 or neon. By default
// it is the best that the processor has; all give the same bits.
const levelVariable = "DPLODA_CPU"

// active is the implementation in use.
var active, errLevel = levelNamed(os.Getenv(levelVariable))

// CheckEnvironment reports a DPLODA_CPU that this machine cannot run.
func CheckEnvironment() error { return errLevel }

// Level names the implementation in use: portable, on amd64 avx2 or avx512, on
// arm64 neon. All give the same bits. It is the best that the processor has, or
// what the environment variable DPLODA_CPU names.
func Level() string { return levelNames[active] }

// Levels lists the implementations that this machine can run.
func Levels() []string { return levelNames[:bestLevel()+1] }

// Use selects an implementation by name, for tests and benchmarks. It must not
// run concurrently with kernels.
func Use(name string) error {
	for i, n := range Levels() {
		if n == name {
			active = i
			return nil
		}
	}
	return fmt.Errorf("kernel: this machine has no implementation %q, it has %v", name, Levels())
}

func levelNamed(name string) (int, error) {
	if i := slices.Index(Levels(), name); i >= 0 {
		return i, nil
	}
	if name == "" {
		return bestLevel(), nil
	}
	return portable, fmt.Errorf("%s is %q, which this machine cannot run: set it to %s, or leave it out", levelVariable, name, strings.Join(Levels(), " or "))
}
