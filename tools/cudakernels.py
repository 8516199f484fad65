"""Compiles the CUDA device's kernels, which lie compiled beside their sources.

    pip install nvidia-cuda-nvrtc-cu12==12.9.86 nvidia-cuda-nvcc-cu12==12.9.86
    python tools/cudakernels.py [--resources]
    python tools/cudakernels.py --only attention.cuh [--target sm_80] [KERNEL ...]

Needs no GPU. Compiles for compute capability 7, 8 and 9, and as PTX, which the
driver of a newer GPU compiles. It fails, and writes nothing, if the assembler
warns of a loss of performance or if a kernel spills more registers than SPILLS
allows. --only checks one file in the same way, and prints its resources.
"""

import argparse
import ctypes
import gzip
import hashlib
import importlib.util
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple

KERNELS = pathlib.Path(__file__).parent.parent / "internal/device/cuda/kernels"
TARGETS = ("sm_70", "sm_80", "sm_90a", "compute_80")

# Another compiler schedules and spills otherwise. CUDA 13 also drops sm_70, and needs newer drivers.
COMPILER = "12.9.86"

# Drivers refuse PTX of a version newer than their own. Only GPUs of capability 10
# and later are given PTX, and the first drivers for those know this version.
PTX_VERSION = "8.6"

# The bytes that a kernel may spill, on any target.
SPILLS = {
    "adapter_down_3": 36,
    "attention_queries_48_bf16": 4,
    "attention_queries_80_bf16": 4,
    "product_tt_128x64_f32": 56,
    "texture_features": 40,
    "texture_filters_backward": 44,
    "texture_peaks_backward": 4,
}

# Turns every kernel into an unused function, which takes no time to compile, unless KEEP_name is defined.
SOME_KERNELS = """#include "machine.cuh"
#undef KERNEL
#undef RESIDENT_KERNEL
#define KEPT(name, Args, ...) extern "C" __global__ void __launch_bounds__(__VA_ARGS__) name(const __grid_constant__ Args a)
#define DROPPED(name, Args, ...) __device__ inline void name(const Args &a)
#define SECOND(first, second, ...) second
#define CHOOSE(...) SECOND(__VA_ARGS__, DROPPED, )
#define KERNEL(name, threads, Args) CHOOSE(KEEP_##name)(name, Args, threads)
#define RESIDENT_KERNEL(name, threads, blocks, Args) CHOOSE(KEEP_##name)(name, Args, threads, blocks)
"""


class Resources(NamedTuple):
    kernel: str
    registers: int
    spilled: int
    shared: int


class Compiler:
    def __init__(self, path: pathlib.Path | str) -> None:
        self.lib = ctypes.CDLL(str(path))
        self.lib.nvrtcGetErrorString.restype = ctypes.c_char_p
        # Read once, so that an edit during the build cannot give the targets different sources.
        self.sources = {p.name: p.read_bytes() for p in sorted(KERNELS.iterdir()) if p.suffix in (".cu", ".cuh")}

    def call(self, name: str, *args: object) -> None:
        if code := getattr(self.lib, name)(*args):
            raise RuntimeError(f"{name}: {self.lib.nvrtcGetErrorString(code).decode()}")

    def text(self, program: ctypes.c_void_p, kind: str) -> bytes:
        """What the compiler holds of a kind: ProgramLog, CUBIN or PTX."""
        size = ctypes.c_size_t()
        self.call(f"nvrtcGet{kind}Size", program, ctypes.byref(size))
        buffer = ctypes.create_string_buffer(size.value)
        self.call(f"nvrtcGet{kind}", program, buffer)
        return buffer.raw

    def compile(self, target: str, file: str = "kernels.cu", kernels: Sequence[str] = ()) -> tuple[bytes, str]:
        """The compiled kernels of a file and of those it includes, or only the named ones, and the compiler's log."""
        headers = {name.encode(): text for name, text in self.sources.items() if name.endswith(".cuh")}
        strings = ctypes.c_char_p * len(headers)
        program = ctypes.c_void_p()
        source = f'#include "{file}"'.encode() if file.endswith(".cuh") else self.sources[file]
        if kernels:
            source = (SOME_KERNELS + "".join(f"#define KEEP_{name} , KEPT\n" for name in kernels)).encode() + source
        self.call("nvrtcCreateProgram", ctypes.byref(program), source, b"kernels.cu", len(headers), strings(*headers.values()), strings(*headers))
        # Products and sums are rounded each for itself. Else this compiler, and of PTX each
        # driver's, would choose which to fuse, and two GPUs of one kind could differ in bits.
        options = [f"--gpu-architecture={target}".encode(), b"--std=c++17", b"--fmad=false", b"--ptxas-options=-v"]
        code = self.lib.nvrtcCompileProgram(program, len(options), (ctypes.c_char_p * len(options))(*options))
        log = self.text(program, "ProgramLog").rstrip(b"\0").decode()
        if code:
            sys.exit(log)
        return self.text(program, "CUBIN" if target.startswith("sm") else "PTX"), log

    def sources_hash(self) -> str:
        """kernels_test.go takes the same."""
        lines = (f"{name} {hashlib.sha256(text).hexdigest()}\n" for name, text in self.sources.items())
        return hashlib.sha256("".join(lines).encode()).hexdigest()


def resources(log: str) -> Iterator[Resources]:
    """What each kernel takes of a multiprocessor, by the log of ptxas."""
    for part in log.split("Compiling entry function ")[1:]:
        found = (re.search(pattern, part) for pattern in (r"Used (\d+) registers", r"(\d+) bytes spill stores", r"(\d+) bytes smem"))
        yield Resources(part.split("'")[1], *(int(number[1]) if number else 0 for number in found))


def faults(log: str) -> list[str]:
    """What the log of ptxas shows to make a kernel slower than it was written."""
    warnings = [line for line in log.splitlines() if "Performance Loss" in line]
    spills = [r for r in resources(log) if r.spilled > SPILLS.get(r.kernel, 0)]
    return warnings + [f"{r.kernel} spills {r.spilled} bytes of registers, and SPILLS allows {SPILLS.get(r.kernel, 0)}" for r in spills]


def print_resources(target: str, log: str) -> None:
    print(f"{target:40}registers  spilled  shared")
    for r in sorted(resources(log)):
        print(f"{r.kernel:40}{r.registers:9}{r.spilled:9}{r.shared:8}")


def older(ptx: bytes, ptxas: pathlib.Path) -> bytes:
    """The same PTX in PTX_VERSION, if the assembler takes it."""
    ptx = re.sub(rb"(?m)^\.version .*$", b".version " + PTX_VERSION.encode(), ptx.rstrip(b"\0"), count=1)
    subprocess.run([ptxas, "--gpu-name=sm_80", "--opt-level=0", "--output-file=/dev/null", "-"], input=ptx, check=True)
    return ptx


def installed(package: str, file: str) -> pathlib.Path:
    found = importlib.util.find_spec("nvidia")
    for folder in (found and found.submodule_search_locations) or []:
        for path in pathlib.Path(folder, package).glob(file):
            return path
    sys.exit(f"{file} is not installed; this script's first lines say how to get it")


def check_version(compiler: Compiler) -> None:
    """NVRTC tells its whole version only in the head of PTX."""
    found = re.search(rb"Cuda compilation tools, .* V([\d.]+)", compiler.compile("compute_80", "machine.cuh")[0])
    if (version := found[1].decode() if found else "unknown") != COMPILER:
        sys.exit(f"the kernels are compiled with NVRTC {COMPILER}, and this is {version}; this script's first lines say how to get it")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--resources", action="store_true", help="print registers, spills and shared memory of each kernel")
    parser.add_argument("--only", metavar="FILE", help="check this file of kernels, and write nothing")
    parser.add_argument("kernels", nargs="*", help="of --only; all, if none is named")
    parser.add_argument("--target", choices=TARGETS[:-1], default="sm_90a", help="of --only")
    parser.add_argument("--nvrtc", metavar="PATH", type=pathlib.Path, help="the compiler's library, if not the installed package's")
    parser.add_argument("--ptxas", metavar="PATH", type=pathlib.Path, help="the assembler, if not the installed package's")
    args = parser.parse_args()
    compiler = Compiler(args.nvrtc or installed("cuda_nvrtc", "lib/libnvrtc.so.12"))
    ptxas = args.ptxas or installed("cuda_nvcc", "bin/ptxas")
    check_version(compiler)

    files, found = {"sources.sha256": f"{compiler.sources_hash()}\n".encode()}, []
    for target in [args.target] if args.only else TARGETS:
        binary, log = compiler.compile(target, args.only or "kernels.cu", args.kernels if args.only else ())
        found += [f"{target}: {fault}" for fault in faults(log)]
        if target.startswith("compute"):
            files[f"{target}.ptx.gz"] = gzip.compress(older(binary, ptxas), mtime=0)
            continue
        files[f"{target}.cubin.gz"] = gzip.compress(binary, mtime=0)
        if args.resources or args.only:
            print_resources(target, log)
    if found:
        sys.exit("\n".join(found))
    if not args.only:
        for name, content in files.items():
            (KERNELS / name).write_bytes(content)


if __name__ == "__main__":
    main()
