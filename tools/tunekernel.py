"""Compiles one file of kernels on a GPU's machine, checks one shape, and times it beside PyTorch's op.

    python tools/tunekernel.py attention   EXAMPLES QUERIES KEYS HEADS WIDTH      # 8 4096 4096 8 40
    python tools/tunekernel.py convolution EXAMPLES IN OUT SIDE KERNEL RANK       # 256 128 128 32 3 8
    python tools/tunekernel.py norm        EXAMPLES CHANNELS SIDE GROUPS          # 256 128 32 32

It needs Python 3.12, PyTorch, any NVRTC, and a GPU build of gpucheck, but no Go. gpucheck plans the launches, so build it
anew after a change of a kernel's arguments or tiles. Only the kernels of the shape are compiled, and they are checked
against those within gpucheck, in float32. PyTorch's convolution has no adapter. Its times include the launches, so take
enough examples.
"""

import argparse
import concurrent.futures
import ctypes.util
import importlib.util
import json
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any

import cudakernels


def find_nvrtc() -> str:
    """That of PyTorch's packages, or else the toolkit's."""
    packages = importlib.util.find_spec("nvidia")
    folders = [*((packages and packages.submodule_search_locations) or []), "/usr/local"]
    found = (str(path) for folder in folders for path in sorted(pathlib.Path(folder).glob("*/lib*/libnvrtc.so.*")))
    return next(found, None) or ctypes.util.find_library("nvrtc") or sys.exit("NVRTC is not installed; name its library with --nvrtc")


def gpucheck(args: argparse.Namespace, flags: list[str]) -> dict[str, Any]:
    op = " ".join([args.op, *map(str, args.sizes)])
    done = subprocess.run([args.gpucheck, "--op", op, *flags], stdout=subprocess.PIPE, check=False)
    if done.returncode:
        sys.exit(done.returncode)  # it has said why
    return json.loads(done.stdout)


def ours(args: argparse.Namespace, flags: list[str]) -> dict[str, Any]:
    plan = gpucheck(args, flags)
    capability = f"{plan['gpu']['Major']}{plan['gpu']['Minor']}"
    target, file = "sm_90a" if capability == "90" else f"sm_{capability}", args.file or f"{args.op}.cuh"
    cubin, log = cudakernels.Compiler(args.nvrtc or find_nvrtc()).compile(target, file, plan["kernels"])
    if not any(cudakernels.resources(log)):
        sys.exit(f"{file} has none of this shape's kernels: {', '.join(plan['kernels'])}")
    cudakernels.print_resources(target, log)
    for fault in cudakernels.faults(log):
        print("warning:", fault)
    with tempfile.NamedTemporaryFile(suffix=".cubin") as written:
        written.write(cubin)
        written.flush()
        return gpucheck(args, [*flags, "--cubin", written.name])


def theirs(torch: Any, op: str, sizes: list[int], report: dict[str, Any]) -> tuple[float, float]:
    """The seconds of PyTorch's op, and of its inputs' gradients."""
    place = f"cuda:{report['gpu']['Ordinal']}" if torch.cuda.is_available() else "cpu"
    kind = {"device": place, "dtype": torch.bfloat16 if report["precision"] == "bf16" else torch.float32}
    torch.backends.cudnn.benchmark, torch.backends.cudnn.allow_tf32 = True, False
    functional = torch.nn.functional

    def image(*shape: int) -> Any:
        return torch.randn(shape, **kind).contiguous(memory_format=torch.channels_last)

    forward: Callable[..., Any]
    if op == "attention":
        examples, queries, keys, heads, width = sizes
        inputs = [torch.randn(examples, n, heads, width, **kind).transpose(1, 2) for n in (queries, keys, keys)]
        forward, frozen = functional.scaled_dot_product_attention, []
    elif op == "convolution":
        examples, channels, out, side, kernel, _ = sizes
        inputs = [image(examples, channels, side, side)]
        forward, frozen = functional.conv2d, [image(out, channels, kernel, kernel), torch.randn(out, **kind), 1, kernel // 2]
    else:
        examples, channels, side, groups = sizes
        inputs = [image(examples, channels, side, side)]
        forward, frozen = lambda *given: functional.silu(functional.group_norm(*given)), [groups, torch.randn(channels, **kind), torch.randn(channels, **kind)]

    def seconds(work: Callable[[], object]) -> float:
        timer = importlib.import_module("torch.utils.benchmark").Timer("work()", globals={"work": work})  # it waits for the GPU
        return timer.blocked_autorange(min_run_time=0.2).median

    y = forward(*(x.requires_grad_() for x in inputs), *frozen)
    dy = torch.randn_like(y)
    return seconds(lambda: forward(*inputs, *frozen)), seconds(lambda: torch.autograd.grad(y, inputs, dy, retain_graph=True))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, epilog="Other flags go to gpucheck, such as --precision=f32.")
    parser.add_argument("op", choices=("attention", "convolution", "norm"))
    parser.add_argument("sizes", type=int, nargs="+")
    parser.add_argument("--file", help="to compile, such as adapter.cuh or product.cuh (default: the op's own)")
    parser.add_argument("--gpucheck", metavar="PROGRAM", default="gpucheck")
    parser.add_argument("--nvrtc", metavar="PATH", help="the compiler's library, if it is not found")
    args, flags = parser.parse_known_args()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        torch = pool.submit(importlib.import_module, "torch")  # takes as long as the compiler
        report = ours(args, flags)
        peer = theirs(torch.result(), args.op, args.sizes, report)
    print(f"{report['gpu']['Name']}, {report['precision']}: off by {report['error']:.2g} of the norm")
    if not torch.result().cuda.is_available():
        print("PyTorch finds no GPU, so its times are the processor's")
    print(f"{'':10}{'dploda, µs':>14}{'PyTorch, µs':>14}{'speed ratio':>14}")
    for name, other in zip(("forward", "backward"), peer, strict=True):
        own = report[f"{name}_seconds"]
        print(f"{name:10}{1e6 * own:14.1f}{1e6 * other:14.1f}{other / own:14.2f}")


if __name__ == "__main__":
    main()
