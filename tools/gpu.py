"""Takes dploda through its work on a real GPU, and records what happens.

    python tools/gpu.py --out RECORDS [--background] [--xrays DIR] [--mnist DIR] [--encoder DIR] [STEP...]

The GPU builds of dploda and gpucheck must be in the PATH. The steps come in this order, the most telling first, and each
is sized for ten minutes on an H200:

  speed      fine-tuning and sampling, and each op's share of the peak
  mnist      DP-LoDA alone on MNIST, with ten million passes
  torch      fine-tuning beside compiled PyTorch
  xrays      README's commands on the chest X-rays, with the time of each stage and the GPU's busy share
  cluster    a seeded job through a killed worker, a joining one and a killed leader, against a local run's bytes
  sanitizer  a small private step under compute-sanitizer's memcheck and racecheck
  check      every op, a private step and the encoder against their references

Each step writes RECORDS/STEP.json when it ends, and one that has its record is not repeated. The X-rays' images are kept
as RECORDS/xrays.npz, for judge.py. The script needs Python 3.12 and, for the step torch, PyTorch.
"""

import argparse
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

Record = dict[str, Any]


class Trial:
    """A step's own folder, which also holds its ledger."""

    def __init__(self, args: argparse.Namespace, folder: pathlib.Path) -> None:
        self.args, self.folder = args, folder
        self.env = os.environ | {"XDG_STATE_HOME": str(folder), "DPLODA_DEVICE": args.device, "DPLODA_PAGE": "off"}

    def call(self, *words: object, **env: str) -> str:
        """Returns what a command printed, which must succeed."""
        done = subprocess.run(list(map(str, words)), cwd=self.folder, env=self.env | env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=540, check=False)
        if done.returncode:
            raise RuntimeError(f"{' '.join(map(str, words))} ended with {done.returncode}:\n{done.stdout[-3000:]}")
        return done.stdout

    def start(self, name: str, *words: object, **env: str) -> subprocess.Popen[bytes]:
        """Starts a process whose lock on the GPU is its own, so that several share one card."""
        (self.folder / name).mkdir()
        with open(self.folder / f"{name}.log", "wb") as log:
            return subprocess.Popen(list(map(str, words)), cwd=self.folder, env=self.env | env | {"XDG_RUNTIME_DIR": str(self.folder / name)}, stdout=log, stderr=log)

    def gpucheck(self, *flags: object) -> Record:
        with contextlib.suppress(RuntimeError):  # the record says what failed
            self.call("gpucheck", "--json", "record.json", *flags)
        return json.loads((self.folder / "record.json").read_text())

    def run(self) -> Record:
        """Carries run.yaml out, and says where the time went."""
        began = time.monotonic()
        said = self.call("dploda", "run", "run.yaml", "--out", "run")
        seconds, busy = time.monotonic() - began, re.search(r"the GPU was busy for (\d+)%", said)
        report = json.loads((self.folder / "run/share/report.json").read_text())
        stages = json.loads((self.folder / "run/private/timings.json").read_text())["seconds"]
        figures = {key: report.get(key) for key in ("device", "epsilon_spent", "classifier_accuracy", "score")}
        return {"seconds": round(seconds, 1), "stages": stages, "gpu_busy_percent": busy and int(busy[1]), **figures}


def check(t: Trial) -> Record:
    record = t.gpucheck("--only", "find,conformance,step,encoder", *("--encoder", t.args.encoder) * bool(t.args.encoder))
    for stage in record["stages"]:  # hundreds of checks say nothing but that they passed
        stage["count"], stage["checks"] = len(stage["checks"]), [c for c in stage["checks"] if c.get("figures") or c.get("error")]
    return record


def sanitizer(t: Trial) -> Record:
    record = {}
    for tool in ("memcheck", "racecheck"):
        said = t.call("compute-sanitizer", "--tool", tool, "--error-exitcode", 1, "--target-processes", "all", "gpucheck", "--small", "--only", "step")
        record[tool] = re.findall(r"\w+ SUMMARY: .*", said)
    return record


def speed(t: Trial) -> Record:
    return t.gpucheck("--only", "find,speed,kernels", "--seconds", 0.5)


def torch(t: Trial) -> Record:
    return t.gpucheck("--only", "find,torch", "--seconds", 0.5, "--python", sys.executable)


def xrays(t: Trial) -> Record:
    flags = ["--nominal-size", "11100"]
    t.call("dploda", "init", t.args.xrays, "--name", "xrays", *flags, *("--encoder", t.args.encoder) * bool(t.args.encoder))
    t.call("dploda", "domain", "register", "xrays", "--epsilon", 8, "--delta", "1e-05")
    record = {"init": " ".join(flags), **t.run()}
    shutil.copy(t.folder / "run/share/samples.npz", t.args.out / "xrays.npz")
    return record


def mnist(t: Trial) -> Record:
    flags = ["--public", "--epsilon", "10", "--delta", "1e-5", "--method", "loda", "--gradients", str(t.args.passes)]
    t.call("dploda", "init", t.args.mnist, *flags)
    record = {"init": " ".join(flags), "config": re.findall(r"(?m)^(?:adapter|finetune|sample|evaluate): .*?}", (t.folder / "run.yaml").read_text()), **t.run()}
    shutil.copy(t.folder / "run/share/samples.npz", t.args.out / "mnist.npz")
    return record


CLUSTER_JOB = """
name: seeded
data: {kind: idx, folder: FOLDER, public: true, class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"], nominal_size: 60000}
image: [1, 28, 28]
base: builtin:general
privacy: {epsilon: 10, delta: 1e-5}
adapter: {kind: loda, rank: 8, alpha: 8, targets: [conv]}
finetune: {batch: BATCH, steps: STEPS, learning_rate: 0.02}
sample: {images: 100, sampler: ddpm, steps: 4}
evaluate: {classifiers: []}
workers: {single_kind: true}
"""


@contextlib.contextmanager
def processes() -> Iterator[dict[str, subprocess.Popen[bytes]]]:
    started: dict[str, subprocess.Popen[bytes]] = {}
    try:
        yield started
    finally:
        for process in started.values():
            process.kill()
            process.wait()


def cluster(t: Trial) -> Record:
    steps, first = t.args.cluster_steps, "127.0.0.1:7410"
    (t.folder / "job.yaml").write_text(CLUSTER_JOB.replace("FOLDER", json.dumps(str(t.args.mnist))).replace("BATCH", str(t.args.cluster_batch)).replace("STEPS", str(steps)))
    t.call("dploda", "run", "job.yaml", "--test-seed", 1, "--out", "local", "--state", "local-state")
    operator = ["--cluster", first, "--identity", "c0/files/operator"]

    def wait_for(what: str, holds: Callable[[Record], object]) -> Record:
        """Returns the first status for which something holds, within two minutes."""
        deadline = time.monotonic() + 120
        while time.monotonic() < deadline:
            with contextlib.suppress(RuntimeError):  # no coordinator answers yet
                if holds(status := json.loads(t.call("dploda", "status", "--json", *operator))):
                    return status
            time.sleep(0.1)
        raise RuntimeError(f"two minutes were not enough for {what}")

    def after(share: float) -> Record:
        """Waits until so much of the fine-tuning is done."""
        return wait_for(f"step {share * steps:.0f}", lambda s: s["job"] and s["job"]["total"] == steps and s["job"]["done"] >= share * steps)

    with processes() as nodes:
        nodes["c0"] = t.start("c0", "dploda", "cluster", "start", first, "--dir", "c0/files", "--name", "c0", "--no-worker", "--new-ledger")
        wait_for("the first coordinator", lambda s: s["leader"])
        tokens = {role: token for token, role in re.findall(r"DPLODA_TOKEN=(dploda-(\w+)-\S+)", t.call("dploda", "cluster", "invite", "--dir", "c0/files"))}

        def join(name: str, role: str) -> None:
            flags = ["--dir", f"{name}/files", "--name", name, "--address", f"127.0.0.1:{7410 + 10 * len(nodes)}", *["--no-worker"] * (role == "coordinator")]
            nodes[name] = t.start(name, "dploda", "cluster", "join", first, *flags, DPLODA_TOKEN=tokens[role])

        for name, role in ("c1", "coordinator"), ("c2", "coordinator"), ("w0", "worker"), ("w1", "worker"):
            join(name, role)
        wait_for("all nodes", lambda s: len(s["workers"] or []) == 2 and sum(r["role"] in ("leader", "follower") for r in s["replicas"]) == 3)
        nodes["submit"] = t.start("submit", "dploda", "submit", "job.yaml", "--test-seed", 1, "--wait", "--out", "job", *operator)
        events = {"killed a worker at step": after(0.1)["job"]["done"]}
        nodes["w0"].kill()
        join("w2", "worker")
        joined = wait_for("the new worker", lambda s: s["job"] and any(w["name"] == "w2" and w.get("speed") for w in s["workers"] or []))
        events["a new worker computed by step"] = joined["job"]["done"]
        now = after(0.5)
        nodes[now["leader"]].kill()
        events["killed the leader at step"] = now["job"]["done"]
        if nodes["submit"].wait(300):
            raise RuntimeError((t.folder / "submit.log").read_text()[-3000:])
    files = ("adapter.safetensors", "samples.npz")
    hashes = {run: {name: hashlib.sha256((t.folder / run / "share" / name).read_bytes()).hexdigest() for name in files} for run in ("local", "job")}
    return {"passed": hashes["local"] == hashes["job"], "steps": steps, "workers": sorted({w["kind"] for w in joined["workers"] if w.get("kind")}), **events, **hashes}


STEPS = {step.__name__: step for step in (speed, mnist, torch, xrays, cluster, sanitizer, check)}


def main() -> None:
    def path(text: str) -> pathlib.Path:
        return pathlib.Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("steps", nargs="*", default=list(STEPS), metavar="STEP")
    parser.add_argument("--out", type=path, required=True, help="the folder of the records")
    parser.add_argument("--background", action="store_true", help="return at once, and go on without the terminal; RECORDS/log says how the steps ended")
    parser.add_argument("--xrays", type=path, help="a folder with train/CLASS/* and test/CLASS/*")
    parser.add_argument("--mnist", type=path, help="a folder with MNIST's four idx files, for the steps cluster and mnist")
    parser.add_argument("--encoder", type=path, help="a folder with facebook/dinov2-small, on a machine that cannot download it")
    parser.add_argument("--device", default="cuda:0")
    parser.add_argument("--passes", type=int, default=10_500_000, help="of the step mnist, at most")
    parser.add_argument("--cluster-steps", type=int, default=400)
    parser.add_argument("--cluster-batch", type=int, default=1024)
    args = parser.parse_intermixed_args()
    for name, needs in ("xrays", "xrays"), ("cluster", "mnist"), ("mnist", "mnist"):
        if name in args.steps and not getattr(args, needs):
            parser.error(f"the step {name} needs --{needs}")
    if unknown := set(args.steps) - set(STEPS):
        parser.error(f"there is no step {min(unknown)}")
    args.out.mkdir(parents=True, exist_ok=True)
    if args.background:
        if os.fork():
            return
        os.setsid()
        with open(args.out / "log", "ab") as log:
            for stream in sys.stdout, sys.stderr:
                os.dup2(log.fileno(), stream.fileno())
    failed = False
    for name in args.steps:
        if (file := args.out / f"{name}.json").exists():
            continue
        folder = pathlib.Path(tempfile.mkdtemp(prefix=f"dploda-{name}-"))
        try:
            record = STEPS[name](Trial(args, folder))
        except (RuntimeError, OSError, subprocess.TimeoutExpired) as error:
            record = {"passed": False, "error": str(error)}
        if passed := record.get("passed", True):
            shutil.rmtree(folder)
        else:
            failed, file = True, file.with_suffix(".failed.json")
        file.write_text(json.dumps(record, indent=1, ensure_ascii=False) + "\n")
        print(f"{name}: passed" if passed else f"{name}: FAILED; see {file} and {folder}", flush=True)
    sys.exit(failed)


if __name__ == "__main__":
    main()
