"""Compares dploda's CPU engine with PyTorch on the CPU of this machine.

    python tools/bench_torch.py [--filter REGEXP] [--bfloat16] [--out FILE]   # from the repository's root

needs Linux, Go, and Python 3.14 with tools/requirements-bench.txt. It builds dploda
and runs `dploda bench step` and the same work in PyTorch (cmd/gpucheck/torch_peer.py) in turn:
DP fine-tuning, pre-training and sampling of U-Nets, on one thread and on --threads.
PEFT's layers fine-tune and ONNX Runtime samples, too (tools/other_peers.py); ratios are
to the fastest peer. First it checks that both sides compute as much, and picks PyTorch's
fastest way of each work.
With --bfloat16 the sides are `--device cpu-bf16` and PyTorch under autocast.

A rate is of the median step of a measurement; the table and the record have the
median and the range of a row's measurements. Ratios are taken within pairs.
Threads that wait for one another suffer from other programs, PyTorch's far more
than their share: a pair beside which others were busy is measured again, and of
all pairs those count beside which others did least.
"""

import argparse
import json
import os
import pathlib
import platform
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
import warnings
from collections import namedtuple
from importlib.metadata import version

import torch

sys.path.append(str(pathlib.Path(__file__).parents[1] / "cmd" / "gpucheck"))  # which embeds torch_peer.py

import other_peers  # noqa: E402
import torch_peer as peer  # noqa: E402

Settings = namedtuple("Settings", "rank copies evaluations")
# As in internal/run/runner/bench.go. PyTorch's ways are compared on the first.
NETS = {
    "general": Settings(4, 1, 5),
    "ddpm-cifar10": Settings(4, 1, 2),
    **dict.fromkeys(("unet32@28", "unet64@28", "unet32@32", "unet64@32"), Settings(8, 4, 10)),
}
TRIAL_NET = next(iter(NETS))
WORKS = ("finetune", "pretrain", "sample")
QUIET = 0.1  # processors that other programs may use beside a pair
WAYS = {
    "finetune": list(peer.GRADIENTS),
    "pretrain": [(layout,) for layout in peer.LAYOUTS],
    "sample": [(layout,) for layout in peer.LAYOUTS],
}


def note(text):
    print(text, file=sys.stderr, flush=True)


def dploda(program, work, net, threads, seconds):
    """The document of one measurement on one thread and on threads."""
    command = [program, "bench", "step", "--json", "--breakdown=false", f"--threads={threads}", f"--seconds={seconds}"]
    if peer.AUTOCAST:
        command.append("--device=cpu-bf16")
    done = subprocess.run([*command, "--strict", f"--filter=^{work}/{net}$"], capture_output=True, text=True)
    if not done.stdout:
        sys.exit(f"dploda bench step failed: {done.stderr.strip()}")
    if done.returncode:  # the yardstick of its shares was disturbed; its times stand
        note(f"  {done.stderr.strip()}")
    return json.loads(done.stdout)


def dploda_rates(row):
    cpu = row["busy"] * row["threads"] * row["seconds_per_step"]
    return {"wall": row["images_per_second"], "cpu": row["images_per_step"] / cpu}


def prepare(work, net, config, images, way):
    """A step in PyTorch, and how many images it is. Only pre-training needs dploda's whole batch."""
    s, few = NETS[net], peer.AT_A_TIME
    if work == "finetune":
        return peer.finetune(config, few, s.copies, s.rank, *way), few
    if work == "pretrain":
        return peer.pretrain(config, images, *way), images
    return peer.evaluate(config, few, s.rank, *way), few / s.evaluations


def peers(work, net, config, images, way):
    """What prepare returns, for each peer of a work. The others know no bfloat16."""
    s, few = NETS[net], peer.AT_A_TIME
    steps = {"torch": prepare(work, net, config, images, way)}
    if work == "finetune" and not peer.AUTOCAST:
        steps["peft"] = other_peers.peft_finetune(config, few, s.copies, s.rank), few
    if work == "sample" and not peer.AUTOCAST:
        steps["onnxruntime"] = other_peers.onnx_evaluate(config, few, s.rank), few / s.evaluations
    return steps


def torch_rates(step, images, threads, seconds):
    """Images a second of the median step, by the clock and by processor time."""
    torch.set_num_threads(threads)
    wall, cpu, start = [], [], time.perf_counter()
    while not wall or time.perf_counter() - start < seconds:
        w, c = time.perf_counter(), time.process_time()
        step()
        wall.append(time.perf_counter() - w)
        cpu.append(time.process_time() - c)
    return {"wall": images / statistics.median(wall), "cpu": images / statistics.median(cpu)}


def fastest_way(work, config, images):
    """PyTorch's fastest way of a work on one thread, and the figures of all."""
    tried = {}
    for way in WAYS[work]:
        step, n = prepare(work, TRIAL_NET, config, images, way)
        torch.set_num_threads(1)
        step()
        tried[way] = torch_rates(step, n, 1, 0.5)["cpu"]
        note(f"  {work} by {' '.join(way)}: {tried[way]:.1f} images a second of processor time")
    best = max(tried, key=tried.get)
    return best, {"chosen": " ".join(best), "images_per_cpu_second": {" ".join(k): round(v, 2) for k, v in tried.items()}}


def check_gradients(config):
    """All ways of per-example gradients must agree. With one channel all layouts draw the same noise."""
    config = {**config, "in_channels": 1, "out_channels": 1}
    results = {}
    for way in WAYS["finetune"]:
        torch.manual_seed(1)
        model, batch = peer.adapted(config, NETS[TRIAL_NET].rank, way[1]), peer.Batch(config, 2, 2, way[1])
        results[way] = peer.GRADIENTS[way](model, batch)
    want = results["vmap", "contiguous"]
    for way, got in results.items():
        for name, g in want.items():
            error = ((got[name] - g).norm() / g.norm()).item()
            if not error < (0.25 if peer.AUTOCAST else 1e-3):
                sys.exit(f"the gradient of {name} by {' '.join(way)} is off by {error:.2g}; the comparison would be void")


def check_flops(document, work, net, threads):
    """Both sides must do the same work. Returns a network's counts."""
    config = document["networks"][net]
    flops = peer.flops(config, *NETS[net])[work]
    for row in document["rows"]:
        if abs(row["gflop_per_image"] * 1e9 - flops) > 1:
            sys.exit(f"{work}/{net}: dploda does {row['gflop_per_image']} GFLOP an image and PyTorch {flops / 1e9}")
    if document["rows"][-1]["threads"] != threads:
        sys.exit(f"{work}/{net}: dploda measured no {threads} threads")
    return flops / 1e9


def spread(values):
    digits = lambda v: float(f"{v:.4g}")
    return {"median": digits(statistics.median(values)), "min": digits(min(values)), "max": digits(max(values))}


def others():
    """Processor seconds that other programs have used."""
    with open("/proc/stat") as f:
        user, nice, system, idle, wait, *rest = (int(v) for v in f.readline().split()[1:9])
    own = os.times()
    return (user + nice + system + sum(rest)) / os.sysconf("SC_CLK_TCK") - sum(own[:4])


def compare(program, work, net, way, args):
    """The rows of a work on a network, one for each count of threads."""
    most, counts, pairs, steps = args.threads, sorted({1, args.threads}), [], None
    while len(pairs) < args.pairs + args.again and sum(p["others"] < QUIET for p in pairs) < args.pairs:
        clock, busy = time.perf_counter(), others()
        document = dploda(program, work, net, most, args.seconds)
        ours = {row["threads"]: row for row in document["rows"]}
        if steps is None:
            gflop = check_flops(document, work, net, most)
            steps = peers(work, net, document["networks"][net], ours[1]["images_per_step"], way)
            for t in counts:
                torch.set_num_threads(t)
                for step, _ in steps.values():
                    step()
        pair = {
            t: {"dploda": dploda_rates(ours[t]), **{name: torch_rates(*s, t, args.seconds) for name, s in steps.items()}}
            for t in counts
        }
        pairs.append({"others": (others() - busy) / (time.perf_counter() - clock), **pair})
    pairs = sorted(pairs, key=lambda p: p["others"])[: args.pairs]
    for t in counts:
        row = {"work": work, "net": net, **NETS[net]._asdict(), "threads": t, "gflop_per_image": gflop}
        row["others"] = round(max(0, *(p["others"] for p in pairs)), 2)
        for clock, unit in (("wall", "images_per_second"), ("cpu", "images_per_cpu_second")):
            row[unit] = {side: spread([p[t][side][clock] for p in pairs]) for side in ("dploda", *steps)}
            ratios = [p[t]["dploda"][clock] / max(p[t][name][clock] for name in steps) for p in pairs]
            row[unit]["ratio"] = spread(ratios)
        yield row


def line(row):
    def cell(s):
        return f"{s['median']:8.4g} ({s['min']:.4g}..{s['max']:.4g})"

    wall, cpu = row["images_per_second"], row["images_per_cpu_second"]
    fastest = max(wall.keys() - {"dploda", "ratio"}, key=lambda name: wall[name]["median"])
    return (
        f"{row['work']:9} {row['net']:12} {row['threads']:7}  {cell(wall['dploda']):26} {fastest:11} {cell(wall[fastest]):26}"
        f" {cell(wall['ratio']):24} {cpu['ratio']['median']:6.3g} {row['others']:7}"
    )


HEAD = f"{'work':9} {'net':12} threads  {'dploda, images/s':>18} {'fastest peer, images/s':>38} {'ratio':>17} {'by processor time':>31}  others"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--filter", default="", help="compare only work/network, such as finetune/unet32@28, that this matches")
    parser.add_argument("--pairs", type=int, default=3, help="measurements of each side (3)")
    parser.add_argument("--again", type=int, default=2, help="pairs more, at most, where other programs were busy (2)")
    parser.add_argument("--threads", type=int, default=2, help="threads to measure on, besides one (2)")
    parser.add_argument("--seconds", type=float, default=1, help="least time of a measurement, at least one step (1)")
    parser.add_argument("--bfloat16", action="store_true", help="compare --device cpu-bf16 with PyTorch under autocast")
    parser.add_argument("--json", action="store_true", help="print the record instead of the table")
    parser.add_argument("--out", help="write the record to this file")
    args = parser.parse_args()
    try:
        rows = [(w, n) for n in NETS for w in WORKS if re.search(args.filter, f"{w}/{n}")]
    except re.error as e:
        parser.error(f"--filter {args.filter!r} is not a regular expression: {e}")
    if not rows:
        parser.error(f"--filter {args.filter!r} matches no row, such as finetune/unet32@28")
    if args.pairs < 1:
        parser.error(f"--pairs is {args.pairs}; it must be at least 1")
    if not args.seconds > 0:
        parser.error(f"--seconds is {args.seconds}; it must be above 0")
    if args.again < 0:
        parser.error(f"--again is {args.again}; it must be at least 0")
    if not 1 <= args.threads <= os.cpu_count():
        parser.error(f"--threads is {args.threads}; this machine can run 1 to {os.cpu_count()} at once")

    if not peer.GradSampleModule:
        parser.error("the comparison needs diffusers and opacus")

    peer.AUTOCAST = args.bfloat16
    warnings.simplefilter("ignore", UserWarning)  # vmap's and Opacus', about speed
    warnings.simplefilter("ignore", torch.jit.TracerWarning)  # the exporter's, about other shapes
    torch.manual_seed(1)
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "dploda")
        subprocess.run(["go", "build", "-o", program, "./cmd/dploda"], check=True)
        first = dploda(program, "finetune", TRIAL_NET, 1, 0.1)
        config = first["networks"][TRIAL_NET]
        check_gradients(config)
        note(f"PyTorch's ways, {TRIAL_NET}, one thread:")
        ways, tried = {}, {}
        for work in WORKS:
            if any(w == work for w, _ in rows):
                ways[work], tried[work] = fastest_way(work, config, 2 * peer.AT_A_TIME)
        record = {
            "command": shlex.join(["python", "tools/bench_torch.py", *("FILE" if a == args.out else a for a in sys.argv[1:])]),
            "pairs": args.pairs, "seconds": args.seconds,
            "machine": first["machine"], "cpu": first["cpu"], "level": first["level"], "peak_gflops": first["peak_gflops"],
            "versions": {
                "go": first["go"], "python": platform.python_version(),
                **{p: version(p) for p in ("torch", "diffusers", "opacus", "peft", "onnxruntime")},
            },
            "torch_ways": {"net": TRIAL_NET, **tried},
            "rows": [],
        }
        for work, net in rows:
            note(f"{work}/{net}")
            for row in compare(program, work, net, ways[work], args):
                record["rows"].append(row)
                note("  " + line(row))
            if args.out:
                with open(args.out, "w") as f:
                    f.write(json.dumps(record, indent=1) + "\n")
    print(json.dumps(record, indent=1) if args.json else "\n".join([HEAD, *map(line, record["rows"])]))


if __name__ == "__main__":
    main()
