"""Compares dploda's CPU engine with PyTorch on the CPU of this machine.

    python tools/bench_torch.py [--filter REGEXP] [--out FILE]   # from the repository's root

needs Linux, Go, and Python 3.14 with tools/requirements-bench.txt. It runs
gpucheck's BenchmarkOnTheProcessor and the same work in PyTorch (cmd/gpucheck/torch_peer.py) in turn:
DP fine-tuning, pre-training and sampling of U-Nets, on one thread and on --threads.
PEFT's layers fine-tune and ONNX Runtime samples, too (tools/other_peers.py); ratios are
to the fastest peer. First it checks that both sides compute as much, and picks PyTorch's
fastest way of each work.

The table and the record have the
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
# As in cmd/gpucheck/host_test.go. PyTorch's ways are compared on the first.
NETS = dict.fromkeys(("general", "cifar"), Settings(4, 1, 10))
BATCH = 16  # images of a step of pre-training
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
    """One measurement: the rates, the operations of an image, the network's config and the processor's name."""
    command = [program, "-test.run=^$", f"-test.bench=OnTheProcessor/{work}/{net}", f"-test.cpu={threads}", f"-test.benchtime={seconds}s"]
    report = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env=os.environ | {"GOMAXPROCS": str(threads)}).stdout
    figures = {unit: float(value) for value, unit in re.findall(r"([\d.]+) (images/\S+|GFLOP/image)", report)}
    config, cpu = (re.findall(pattern, report)[0] for pattern in (r"\{.*\}", r"cpu: (.*)"))
    return {"wall": figures["images/s"], "cpu": figures["images/cpu-s"], "gflop": figures["GFLOP/image"], "config": json.loads(config), "processor": cpu.strip()}


def prepare(work, net, config, images, way):
    """A step in PyTorch, and how many images it is. Only pre-training needs dploda's whole batch."""
    s, few = NETS[net], peer.AT_A_TIME
    if work == "finetune":
        return peer.finetune(config, few, s.copies, s.rank, *way), few
    if work == "pretrain":
        return peer.pretrain(config, images, *way), images
    return peer.evaluate(config, few, s.rank, *way), few / s.evaluations


def peers(work, net, config, images, way):
    """What prepare returns, for each peer of a work."""
    s, few = NETS[net], peer.AT_A_TIME
    steps = {"torch": prepare(work, net, config, images, way)}
    if work == "finetune":
        steps["peft"] = other_peers.peft_finetune(config, few, s.copies, s.rank), few
    if work == "sample":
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
            if not error < 1e-3:
                sys.exit(f"the gradient of {name} by {' '.join(way)} is off by {error:.2g}; the comparison would be void")


def check_flops(ours, work, net):
    """Both sides must do the same work, to the four digits that Go prints. Returns its GFLOP an image."""
    gflop = peer.flops(ours["config"], *NETS[net])[work] / 1e9
    if abs(ours["gflop"] / gflop - 1) > 1e-3:
        sys.exit(f"{work}/{net}: dploda does {ours['gflop']} GFLOP an image and PyTorch {gflop}")
    return gflop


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
    counts, pairs, steps = sorted({1, args.threads}), [], None
    while len(pairs) < args.pairs + args.again and sum(p["others"] < QUIET for p in pairs) < args.pairs:
        clock, busy = time.perf_counter(), others()
        ours = {t: dploda(program, work, net, t, args.seconds) for t in counts}
        if steps is None:
            gflop = check_flops(ours[1], work, net)
            steps = peers(work, net, ours[1]["config"], BATCH, way)
            for t in counts:
                torch.set_num_threads(t)
                for step, _ in steps.values():
                    step()
        pair = {
            t: {"dploda": ours[t], **{name: torch_rates(*s, t, args.seconds) for name, s in steps.items()}}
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
    parser.add_argument("--filter", default="", help="compare only work/network, such as finetune/general, that this matches")
    parser.add_argument("--pairs", type=int, default=3, help="measurements of each side (3)")
    parser.add_argument("--again", type=int, default=2, help="pairs more, at most, where other programs were busy (2)")
    parser.add_argument("--threads", type=int, default=2, help="threads to measure on, besides one (2)")
    parser.add_argument("--seconds", type=float, default=1, help="least time of a measurement, at least one step (1)")
    parser.add_argument("--json", action="store_true", help="print the record instead of the table")
    parser.add_argument("--out", help="write the record to this file")
    args = parser.parse_args()
    try:
        rows = [(w, n) for n in NETS for w in WORKS if re.search(args.filter, f"{w}/{n}")]
    except re.error as e:
        parser.error(f"--filter {args.filter!r} is not a regular expression: {e}")
    if not rows:
        parser.error(f"--filter {args.filter!r} matches no row, such as finetune/general")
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

    warnings.simplefilter("ignore", UserWarning)  # vmap's and Opacus', about speed
    warnings.simplefilter("ignore", torch.jit.TracerWarning)  # the exporter's, about other shapes
    torch.manual_seed(1)
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "gpucheck.test")
        subprocess.run(["go", "test", "-c", "-o", program, "./cmd/gpucheck"], check=True)
        first = dploda(program, "finetune", TRIAL_NET, 1, 0.1)
        config = first["config"]
        check_gradients(config)
        note(f"PyTorch's ways, {TRIAL_NET}, one thread:")
        ways, tried = {}, {}
        for work in WORKS:
            if any(w == work for w, _ in rows):
                ways[work], tried[work] = fastest_way(work, config, 2 * peer.AT_A_TIME)
        record = {
            "command": shlex.join(["python", "tools/bench_torch.py", *("FILE" if a == args.out else a for a in sys.argv[1:])]),
            "pairs": args.pairs, "seconds": args.seconds,
            "machine": f"{platform.system()}/{platform.machine()}, {os.cpu_count()} processors", "cpu": first["processor"],
            "versions": {
                "go": subprocess.check_output(["go", "env", "GOVERSION"], text=True).strip(), "python": platform.python_version(),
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
