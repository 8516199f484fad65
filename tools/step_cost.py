"""Measures what a private step costs beside its gradients: python tools/step_cost.py DPLODA [--rank 64] [--cluster]

The run has ten images and declares a million, so nearly every batch is empty. It prints the wall time and the
processor time of a step, early in the run and at its end. All state is in a temporary folder. Linux only.

With --passes, DPLODA must be built with the tag simulated. The run then has full batches on a GPU that takes no time,
and the script also prints the processor time for each forward and backward pass. It downloads google/ddpm-cifar10-32.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import signal
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable

CONFIG = """name: empty
privacy: {{epsilon: 8, delta: 1e-07, domain: empty}}
data:
  kind: folder
  folder: {folder}
  split: {{train: .}}
  class_names: [a, b]
  nominal_size: 1000000
  skip_checks: [nominal_size, noise, delta]
  transform: {{channels: grey, resize: [16, 16]}}
image: [1, 16, 16]
base: builtin:general
adapter: {{rank: {rank}, targets: [{targets}]}}
finetune: {{batch: 20, steps: {steps}}}
sample: {{images: 2, steps: 1}}
evaluate: {{classifiers: []}}
"""
PASSES_CONFIG = """name: passes
privacy: {{epsilon: 8, delta: 1e-07, domain: empty}}
data:
  kind: folder
  folder: {folder}
  split: {{train: .}}
  class_names: [a, b]
  nominal_size: {images}
  skip_checks: [noise]
  transform: {{channels: rgb, resize: [32, 32]}}
image: [3, 32, 32]
base: hf:google/ddpm-cifar10-32
adapter: {{rank: 4}}
finetune: {{batch: {batch}, steps: {steps}, copies: {copies}}}
sample: {{images: 2, steps: 1}}
evaluate: {{classifiers: []}}
"""
IMAGES, BATCH, COPIES = 6000, 2048, 4  # with --passes; so many images are kept on the disk, as a real set would be
WARM_UP = 5  # steps that are not measured
PATIENCE = 300  # seconds without progress, after which the measurement fails


class Site:
    """The processes of one measurement."""

    def __init__(self, program: str, root: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.program, self.root, self.stack = program, root, stack
        self.environment = {k: v for k, v in os.environ.items() if not k.startswith("DPLODA_")}
        self.environment.update(HOME=str(root), XDG_STATE_HOME=str(root / "state"), XDG_CACHE_HOME=str(root / "cache"), DPLODA_PAGE="off")
        self.processes: list[subprocess.Popen[bytes]] = []
        self.lines, self.offset = 0, 0

    def start(self, *arguments: str, **environment: str) -> None:
        with open(self.root / "log", "ab") as log:
            process = subprocess.Popen([self.program, *arguments], cwd=self.root, env=self.environment | environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        self.processes.append(process)

    def command(self, *arguments: str) -> str:
        """Repeats a command until it succeeds, since a cluster takes a moment to serve."""
        for _ in range(30):
            done = subprocess.run([self.program, *arguments], cwd=self.root, env=self.environment, capture_output=True, text=True)
            if done.returncode == 0:
                return done.stdout
            time.sleep(1)
        raise SystemExit(done.stderr)

    def wait(self, done: Callable[[], bool], pause: float) -> None:
        deadline, lines = time.monotonic() + PATIENCE, self.lines
        while not done():
            if self.lines > lines:
                deadline, lines = time.monotonic() + PATIENCE, self.lines
            if time.monotonic() > deadline or any(p.poll() is not None for p in self.processes):
                raise SystemExit((self.root / "log").read_text()[-2000:])
            time.sleep(pause)

    def steps(self, metrics: pathlib.Path) -> int:
        with open(metrics, "rb") as file:
            file.seek(self.offset)
            new = file.read()
        self.offset, self.lines = self.offset + len(new), self.lines + new.count(b"\n")
        return self.lines

    def mark(self, metrics: pathlib.Path, step: int) -> list[float]:
        """Waits for a step. Returns the steps so far, the clock and each process's processor time, in milliseconds."""
        self.wait(lambda: self.steps(metrics) >= step, 0.005)
        processor = []
        for process in self.processes:
            ticks = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
            processor.append(1000 * sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"))
        return [self.lines, 1000 * time.monotonic(), *processor]


def write_images(folder: pathlib.Path, count: int) -> None:
    """Writes random grey images of 16 pixels as BMP files."""
    header = b"BM" + struct.pack("<IIIIiiHH24x", 54 + 768, 0, 54, 40, 16, 16, 1, 24)
    for i in range(count):
        path = folder / "ab"[i % 2] / f"{i}.bmp"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(header + bytes(level for level in os.urandom(256) for _ in range(3)))


def start_cluster(site: Site, port: int) -> None:
    """Starts three coordinators, of which the first also computes."""
    first = f"127.0.0.1:{port}"
    site.start("cluster", "start", first, "--dir", "node0", "--new-ledger", "--data", "images")
    token = re.findall(r"dploda-coordinator-\S+", site.command("cluster", "invite", "--dir", "node0"))[0]
    for i in 1, 2:
        site.start("cluster", "join", first, "--dir", f"node{i}", "--address", f"127.0.0.1:{port + 10 * i}", "--no-worker", "--data", "images", DPLODA_TOKEN=token)
    site.environment.update(DPLODA_CLUSTER=first, DPLODA_IDENTITY="node0/operator")
    site.wait(lambda: sum(r["role"] in ("leader", "follower") for r in json.loads(site.command("status", "--json"))["replicas"]) == 3, 0.5)


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the processes are stopped too
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--rank", type=int, default=64, help="of the adapters; each adds 15,918 parameters on conv")
    parser.add_argument("--targets", default="conv", help="layers that get adapters; conv_out makes the smallest step")
    parser.add_argument("--steps", type=int, default=100, help="of the run")
    parser.add_argument("--window", type=int, default=100, help="steps that are measured at its start and at its end")
    parser.add_argument("--cluster", action="store_true", help="use three coordinators on this machine")
    parser.add_argument("--passes", action="store_true", help="measure full batches on a simulated GPU")
    parser.add_argument("--port", type=int, default=7410, help="the first of the cluster's 26")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        root, last = pathlib.Path(folder), WARM_UP + options.steps
        site = Site(os.path.abspath(options.program), root, stack)
        write_images(root / "images", IMAGES if options.passes else 10)
        values = {"rank": options.rank, "targets": options.targets, "images": IMAGES, "batch": BATCH, "copies": COPIES}
        config = PASSES_CONFIG if options.passes else CONFIG
        (root / "run.yaml").write_text(config.format(folder=json.dumps(str(root / "images")), steps=last + WARM_UP, **values))
        if options.passes:
            site.environment["DPLODA_DEVICE"] = "cuda"
        if options.cluster:
            start_cluster(site, options.port)
        site.command("domain", "register", "empty", "--epsilon", "8", "--delta", "1e-7")
        if options.cluster:
            site.command("submit", "run.yaml")
        else:
            site.start("run", "run.yaml")
        pattern = "node0/**/metrics.jsonl" if options.cluster else "run/*/metrics.jsonl"
        site.wait(lambda: any(root.glob(pattern)), 0.1)
        metrics, window = next(root.glob(pattern)), min(options.window, options.steps)
        for first in sorted({WARM_UP, max(WARM_UP, last - window)}):
            before, after = site.mark(metrics, first), site.mark(metrics, first + window)
            wall, *processor = ((b - a) / (after[0] - before[0]) for a, b in zip(before[1:], after[1:]))
            print(f"from step {first}: {wall:.1f} ms, processor {' + '.join(f'{p:.1f}' for p in processor)} ms", flush=True)
            if options.passes:
                print(f"  {1000 * sum(processor) / (BATCH * COPIES):.1f} µs of processor time a pass", flush=True)
        if not options.cluster:
            site.mark(metrics, last + WARM_UP)
            began = time.monotonic()
            site.processes[0].wait(PATIENCE)
            print(f"sampling and report: {time.monotonic() - began:.1f} s")


if __name__ == "__main__":
    main()
