// Package emulation runs the CUDA device's kernels on the CPU, in tests. The same
// sources that NVIDIA's compiler takes are compiled with g++ against cpp/emulation.h,
// and cpp/driver.cpp stands in for libcuda.
package emulation

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Library returns the path of a shared library with all kernels and the functions
// of libcuda.so.1 that package driver calls. It is compiled once for each content
// of the sources, which lie beside this file. Without g++ it skips the test.
func Library(t testing.TB) string {
	t.Helper()
	return LibraryOf(t, filepath.Join(folder(), "..", "kernels", "kernels.cu"))
}

// LibraryOf is the same with the kernels of another file.
func LibraryOf(t testing.TB, kernels string) string {
	t.Helper()
	return built(t, kernels, "-shared")
}

func built(t testing.TB, kernels string, link ...string) string {
	t.Helper()
	if _, err := exec.LookPath("g++"); err != nil {
		t.Skip("CUDA is emulated by a library that g++ compiles, which is not installed")
	}
	path, err := build(kernels, link...)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// folder returns the folder of this file. It searches from the tested package's folder, since under -trimpath the
// binary does not know the path.
func folder() string {
	root := testedPackage
	for root != filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
		root = filepath.Dir(root)
	}
	return filepath.Join(root, "internal", "device", "cuda", "emulation")
}

var testedPackage, _ = os.Getwd() // before a test changes it

// cache is chosen before a TestMain can move TMPDIR, so that all packages' tests share it.
var cache = filepath.Join(os.TempDir(), fmt.Sprintf("dploda-emulation-%d", os.Getuid()))

// build links the kernels of one file with the emulation.
func build(kernels string, link ...string) (string, error) {
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return "", err
	}
	// This fails where the folder is another user's, who could change a library.
	if err := os.Chmod(cache, 0o700); err != nil {
		return "", err
	}
	// Tests of several packages want the same library at the same time.
	lock, err := os.Create(filepath.Join(cache, "lock"))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}

	here := filepath.Join(folder(), "cpp")
	shared := filepath.Join(folder(), "..", "kernels")
	headers := []string{filepath.Join(here, "emulation.h"), filepath.Join(shared, "machine.cuh")}
	others, err := filepath.Glob(filepath.Join(shared, "*.cuh"))
	if err != nil {
		return "", err
	}
	for _, source := range []string{filepath.Join(here, "machine.cpp"), filepath.Join(here, "driver.cpp"), kernels} {
		if source == kernels {
			headers = append(headers, others...)
		}
		object, err := compile(append(headers, source), "-c", "-std=c++23", "-O2", "-ffp-contract=off", "-fno-math-errno", "-fPIC", "-fvisibility=hidden",
			"-fsanitize=alignment", "-fno-sanitize-recover", "-DEMULATED", "-I"+here, "-I"+shared, "-x", "c++", source)
		if err != nil {
			return "", err
		}
		link = append(link, object)
	}
	return compile(nil, append(link, "-pthread")...)
}

// compile returns what g++ makes with these arguments. The file's name is a hash
// of them and of the files that it is made from.
func compile(from []string, args ...string) (string, error) {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q", args)
	for _, path := range from {
		content, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(hash, "%d\n%s", len(content), content)
	}
	path := filepath.Join(cache, fmt.Sprintf("%x", hash.Sum(nil)[:16]))
	if args[0] == "-c" {
		path += ".o" // or the linker takes it for a script
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	out, err := exec.Command("g++", append(args, "-o", path+".new")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("g++ cannot compile the emulation of CUDA (%w):\n%s", err, strings.TrimSpace(string(out)))
	}
	return path, os.Rename(path+".new", path)
}
