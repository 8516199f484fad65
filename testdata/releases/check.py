#!/usr/bin/env python3
"""Opens what each release stored with the given dploda, and compares its meaning. README.md says what is checked."""

import argparse
import array
import ast
import datetime
import hashlib
import json
import math
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import zipfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from statistics import fmean
from typing import Any

HERE = Path(__file__).resolve().parent
TIMEOUT = 600  # seconds, of one command or wait
SAMPLES = 12  # drawn from each model
TOLERANCE = 8  # levels of 255, in a class's mean over a quarter of its images
FRESH_TOLERANCE = 30  # the same where the noise differs; two classes differ by about 100
FINISHES_SUPERSEDED = "release 0.8.0"

INSPECTED = ("kind", "name", "sha256", "config_sha256", "complete", "description", "parameters")
DOMAIN = ("domain", "epsilon", "delta", "unit", "adjacency", "epsilon_declared", "epsilon_spent")
RUN = ("run", "domain", "spec_sha256", "status", "epsilon_budget", "epsilon_spent")
MECHANISM = ("phase", "sample_rate", "sigma_grid", "delta_grid", "share_sigma_grid", "steps_planned")
PROGRESS = ("steps_charged", "steps_committed")


class Failure(Exception):
    """A check does not hold."""


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise Failure(otherwise)


def pick(values: dict[str, Any], keys: tuple[str, ...]) -> dict[str, Any]:
    return {key: values[key] for key in keys if key in values}


def compare(recorded: Any, now: Any, where: str = "", tolerance: float = TOLERANCE) -> None:
    """Fails unless now has all that was recorded. Only the means of pixels have the tolerance."""
    if isinstance(recorded, dict) and isinstance(now, dict):
        for key, value in recorded.items():
            compare(value, now.get(key), f"{where}/{key}", tolerance)
    elif isinstance(recorded, list) and isinstance(now, list) and len(recorded) == len(now):
        for i, value in enumerate(recorded):
            compare(value, now[i], f"{where}/{i}", tolerance)
    else:
        same = recorded == now
        if isinstance(recorded, float) and isinstance(now, (int, float)):
            margin = tolerance if "/means/" in where else tolerance / 255 if where.endswith("/rms") else 0
            same = math.isclose(recorded, now, rel_tol=1e-4, abs_tol=margin)
        require(same, f"{where} is {now}, and was {recorded}")


def summarise(path: Path) -> dict[str, Any]:
    """Returns the shapes of a samples.npz's arrays, its labels, and each class's mean in each quarter and channel."""
    arrays: dict[str, dict[str, Any]] = {}
    content = {}
    with zipfile.ZipFile(path) as npz:
        for name in npz.namelist():
            head, content[name] = npz.read(name)[10:].split(b"\n", 1)
            about = ast.literal_eval(head.decode())
            arrays[name] = {"shape": list(about["shape"])}
            if about["descr"] == "<f4" and content[name]:  # soft labels, and boxes
                values = array.array("f", content[name])
                arrays[name]["rms"] = round(math.sqrt(sum(v * v for v in values) / len(values)), 3)
    _, height, width, channels = arrays["arr_0.npy"]["shape"]
    labels = array.array("q", content["arr_1.npy"])
    parts: dict[int, list[list[int]]] = {label: [[] for _ in range(4 * channels)] for label in labels}
    for i, value in enumerate(content["arr_0.npy"]):
        pixel, channel = divmod(i, channels)
        image, y, x = pixel // (height * width), pixel // width % height, pixel % width
        parts[labels[image]][(2 * y // height * 2 + 2 * x // width) * channels + channel].append(value)
    return {
        "arrays": arrays,
        "counts": {str(label): labels.count(label) for label in parts},
        "means": {str(label): [round(sum(p) / len(p), 1) for p in own] for label, own in parts.items()},
    }


def brightest_squares(path: Path, side: int = 6) -> dict[int, list[tuple[float, tuple[int, int]]]]:
    """Returns, by class, the contrast and the place of the brightest square in each grey image of a samples.npz."""
    with zipfile.ZipFile(path) as npz:
        (head, pixels), (_, labels) = (npz.read(f"arr_{i}.npy")[10:].split(b"\n", 1) for i in (0, 1))
    _, height, width, _ = ast.literal_eval(head.decode())["shape"]
    found: dict[int, list[tuple[float, tuple[int, int]]]] = {}
    for i, label in enumerate(array.array("q", labels)):
        image = pixels[i * height * width : (i + 1) * height * width]
        rows = [sum(image[at : at + side]) for at in range(len(image))]
        total, place = max((sum(rows[y * width + x : (y + side) * width : width]), (y, x))
                           for y in range(height - side + 1) for x in range(width - side + 1))
        found.setdefault(label, []).append((total / side**2 - fmean(image), place))
    return found


def read_safetensors(path: Path) -> tuple[dict[str, str], list[float]]:
    """Returns a file's metadata, and its numbers of 32 bits in the order of their tensors' names."""
    content = path.read_bytes()
    start = 8 + int.from_bytes(content[:8], "little")
    tensors = json.loads(content[8:start])
    metadata = tensors.pop("__metadata__")
    spans = (tensors[name]["data_offsets"] for name in sorted(tensors) if tensors[name]["dtype"] == "F32")
    return metadata, [v for begin, end in spans for v in array.array("f", content[start + begin : start + end])]


def probabilities(answer: dict[str, Any]) -> list[float]:
    """Returns all probabilities in an answer of 'classify --json', in their order."""
    return [value for image in answer["probabilities"] for label in image for value in label]


def fingerprint(folder: Path) -> dict[Path, str]:
    return {p: hashlib.sha256(p.read_bytes()).hexdigest() for p in folder.rglob("*") if p.is_file()}


def free_addresses(names: list[str]) -> dict[str, str]:
    with ExitStack() as held:
        servers = [held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in names]
        return {name: f"127.0.0.1:{s.getsockname()[1]}" for name, s in zip(names, servers, strict=True)}


class Store:
    """A copy of one release's store, in a folder that is also the home of the programs that open it."""

    def __init__(self, release: Path, work: Path, options: argparse.Namespace) -> None:
        self.release = release
        self.work = work
        self.options = options
        self.root = work / "store"
        self.folder = self.root  # of the part under way
        self.stdout = ""  # of the last command
        self.output = ""  # that, after its stderr
        self.background: dict[str, subprocess.Popen[bytes]] = {}
        self.passed = 0
        self.failed = 0
        self.recorded = {} if options.record else json.loads((release / "recorded.json").read_text())
        with tarfile.open(release / "store.tar.xz") as archive:
            archive.extractall(work, filter="data")
        subprocess.run(["chmod", "-R", "u+w,go-rwx", self.root], check=True)  # keys that others can read are refused
        (work / "bin").mkdir()
        (work / "bin/dploda").symlink_to(options.binary.resolve())
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("DPLODA_", "XDG_"))}
        self.env |= free_addresses([f"{port}{node}" for port in "ABC" for node in "123"])
        self.env |= {
            "HOME": str(work),
            "PATH": f"{work / 'bin'}:{os.environ['PATH']}",
            "PYTHON": sys.executable,
            "PYTHONPATH": str(HERE.parents[1] / "python/src"),
            "NO_PROXY": "127.0.0.1",
            "DPLODA_DATA_SKIP_CHECKS": "[noise]",  # new runs on the stored domains are tiny
            "DPLODA_PAGE": "off",
        }

    def shell(self, command: str) -> int:
        done = subprocess.run(
            ["timeout", str(TIMEOUT), "bash", "-c", command], cwd=self.folder, env=self.env,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
        )
        self.output = done.stderr + done.stdout
        self.stdout = done.stdout
        return done.returncode

    def dploda(self, *args: object) -> str:
        self.run("0", shlex.join(["dploda", *map(str, args)]))
        return self.stdout

    def check(self, what: str, test: Callable[..., None], *args: Any) -> bool:
        try:
            test(*args)
        except (Failure, OSError, subprocess.TimeoutExpired) as cause:
            self.failed += 1
            print(f"FAIL {self.release.name}: {what}: {cause}", flush=True)
            return False
        self.passed += 1
        return True

    def same(self, kind: str, path: Path, now: Any, tolerance: float = TOLERANCE) -> None:
        name = f"{kind} {path.relative_to(self.root)}"
        if self.options.record:
            self.recorded[name] = now
        require(name in self.recorded, f"{name} is not recorded")
        compare(self.recorded[name], now, tolerance=tolerance)

    # What is found in the store. Each method returns the meaning of one thing.

    def inspect(self, path: Path) -> Any:
        return pick(json.loads(self.dploda("inspect", path, "--json")), INSPECTED)

    def checkpoints(self, state: Path) -> None:
        """Fails unless they verify. A stopped run need not be found, since its ledger knows where it was stored from."""
        if self.shell(shlex.join(["dploda", "checkpoint", "verify", "--state", str(state), "--json"])) == 0:
            return
        self.out("the run's folder cannot be read")
        for checkpoint in json.loads(self.stdout)["checkpoints"]:
            compare({"whole": True, "ledger": "names it"}, checkpoint, checkpoint["path"])

    def ledger(self, state: Path) -> Any:
        self.dploda("ledger", "verify", "--state", state)
        if any(state.glob("**/checkpoints/*.dploda")):
            self.checkpoints(state)
        shown = json.loads(self.dploda("ledger", "show", "--state", state, "--json"))
        return pick(shown, ("entries", "head")) | {
            "domains": [pick(domain, DOMAIN) for domain in shown["domains"]],
            "runs": [
                pick(r, RUN) | {"phases": [pick(p, MECHANISM + PROGRESS) for p in r["phases"]]} for r in shown["runs"]
            ],
        }

    def statement(self, run: Path) -> Any:
        self.dploda("ledger", "verify", run / "share/privacy.json", "--ledger", run / "private/ledger.export")
        return "verified"

    def model(self, share: Path) -> Any:
        metadata, _ = read_safetensors(share / "adapter.safetensors")
        flags: list[object] = ["--run", share]
        bases = [name.split(" ", 1)[1] for name, about in self.recorded.items()
                 if name.startswith("inspect ") and about.get("kind") == "base-model"
                 and about["sha256"] == metadata["dploda.base_sha256"]]
        if bases:
            flags += ["--base", self.root / min(bases, key=len)]
        if "encoder_sha256" in json.loads(metadata["dploda.sampling"]):
            flags += ["--encoder", next(self.root.glob("*/encoder"))]
        out = Path(tempfile.mkdtemp(dir=self.work))
        self.dploda("export", *flags, "--format", "diffusers", "--out", out / "exported")
        flags += ["--n", SAMPLES, "--seed", 4, "--format", "npz", "--device", "cpu"]
        self.dploda("sample", *flags, "--out", out / "drawn")
        return summarise(out / "drawn/samples.npz") | {
            "classes": json.loads((out / "drawn/sample.json").read_text())["classes"],
            "exported": {p.name: True for p in sorted((out / "exported").glob("*.safetensors"))},
        }

    def discover(self) -> Iterator[tuple[str, Path]]:
        """Yields what a new store holds, with the method that opens it. Bases come before the models that need them."""
        for pattern in ("dploda.json", "run.json", "sample.json"):
            yield from (("inspect", p.parent) for p in sorted(self.root.rglob(pattern)) if "jobs" not in p.parts)
        for pattern in ("*.yaml", "*.checkpoint", "share/report.json", "share/*.safetensors"):
            found = sorted(self.root.rglob(pattern))
            yield from (("inspect", p) for p in found if p.name not in ("config.yaml", "data.yaml")
                        and not p.match("synthesizers/*/run.yaml"))
        yield from (("ledger", p.parents[1]) for p in sorted(self.root.rglob("ledger/raft.db")))
        yield from (("statement", p.parents[1]) for p in sorted(self.root.rglob("share/privacy.json"))
                    if (p.parents[1] / "private/ledger.export").exists())
        seen = set()
        for adapter in sorted(self.root.rglob("adapter.safetensors")):
            if "recorded" not in adapter.parts and adapter.read_bytes() not in seen:
                seen.add(adapter.read_bytes())
                yield "model", adapter.parent

    def open(self, kind: str, path: Path) -> None:
        self.same(kind, path, getattr(self, kind)(path))

    def open_all(self) -> None:
        named = [name.split(" ", 1) for name in self.recorded if not name.startswith(("near ", "like "))]
        for kind, path in self.discover() if self.options.record else [(k, self.root / p) for k, p in named]:
            self.check(f"{kind} {path.relative_to(self.root)}", self.open, kind, path)

    # The steps of steps.tsv. Each method takes the fields of its line.

    def set(self, name: str, value: str) -> None:
        self.run("0", f'printf %s "{value}"')
        self.env[name] = self.stdout

    def run(self, code: str, command: str) -> None:
        got = self.shell(command)
        require(got == int(code), f"exit code {got}\n{self.output[-800:]}")

    def prints(self, text: str) -> bool:
        return " ".join(text.split()) in " ".join(self.output.split())

    def out(self, text: str) -> None:
        require(self.prints(text), f"it printed\n{self.output[-800:]}")

    def wait(self, text: str, command: str) -> None:
        deadline = time.monotonic() + TIMEOUT / 3
        self.shell(command)
        while not self.prints(text) and time.monotonic() < deadline:
            if any(p.poll() is not None for p in self.background.values()):
                break
            time.sleep(0.5)
            self.shell(command)
        self.out(text)

    def start(self, name: str, command: str) -> None:
        with Path(self.work / f"{name}.log").open("wb") as log:
            self.background[name] = subprocess.Popen(
                ["bash", "-c", f"exec {command}"], cwd=self.folder, env=self.env,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )

    def ends(self, name: str) -> None:
        code = self.background[name].wait(TIMEOUT)
        del self.background[name]
        require(code == 0, f"exit code {code}\n{(self.work / f'{name}.log').read_text()[-800:]}")

    def stop(self, *names: str) -> None:
        for name in names:
            self.background[name].terminate()
            self.ends(name)

    def near(self, file: str) -> None:
        self.same("near", self.folder / file, summarise(self.folder / file))

    def like(self, file: str) -> None:
        """Compares the images of a run that has drawn fresh noise. Its model differs, as does the number of boxes."""
        now = summarise(self.folder / file)
        now["arrays"] = {name: {"shape": about["shape"][1:]} for name, about in now["arrays"].items()}
        self.same("like", self.folder / file, now, FRESH_TOLERANCE)

    def spots(self, file: str, stored: str) -> None:
        """Fails unless each class has spots of the stored images' contrast, and the brightest class at their places."""
        now, was = (brightest_squares(self.folder / name) for name in (file, stored))
        contrasts = [{label: fmean(c for c, _ in own) for label, own in these.items()} for these in (was, now)]
        compare(contrasts[0], contrasts[1], "/means", FRESH_TOLERANCE)
        spotted = max(was, key=contrasts[0].__getitem__)
        near = fmean(any(math.dist(place, known) <= 6 for _, known in was[spotted]) for _, place in now[spotted])
        require(near >= 0.75, f"only {near:.0%} of the spots lie where stored ones do")

    def weights(self, file: str, stored: str, limit: str) -> None:
        (_, now), (_, was) = (read_safetensors(self.folder / name) for name in (file, stored))
        apart = math.dist(was, now) / math.hypot(*was)
        require(apart <= float(limit), f"the weights differ by {apart:.3f} of their norm")

    def classifies(self, classifier: str, stored: str, limit: str) -> None:
        """Fails unless the classifier gives the stored labels and probabilities for the folder pictures."""
        was = json.loads((self.folder / stored).read_text())
        now = json.loads(self.dploda("classify", "pictures", "--run", classifier, "--encoder", "encoder", "--json"))
        compare(pick(was, ("images", "labels")), now)
        apart = max(abs(old - new) for old, new in zip(probabilities(was), probabilities(now), strict=True))
        require(apart <= float(limit), f"a probability differs by {apart:.3f}")

    def lookups(self, flags: str) -> None:
        """Fails unless each stored lookup gives the same runs, and for one unit a proved ε between what was spent and the budget."""
        stored = sorted(self.folder.glob("recorded/lookups/*.json"))
        require(stored, "no lookup is stored")
        for file in stored:
            was = json.loads(file.read_text())
            self.run("0", f"dploda domain lookup {self.folder.name} {was['query']} {flags} --json")
            now = json.loads(self.stdout)
            runs = [pick(run, ("run", "cohort", "units")) for run in was["runs"]]
            compare(pick(was, ("withdrawn", "epsilon_budget", "delta")) | {"runs": runs}, now, file.name)
            if was["epsilon_budget"] is not None:
                require(was["epsilon_spent"] * (1 - 1e-4) <= now["epsilon_spent"] <= was["epsilon_budget"], f"{file.name}: ε is {now['epsilon_spent']}")

    def complete(self, state: str, out: str) -> None:
        """Fails unless the run has all its steps, within its budget, and no committed step was charged again."""
        before = self.recorded[f"ledger {(self.folder / state).relative_to(self.root)}"]["runs"]
        config = self.inspect(self.folder / out)["config_sha256"]
        was = next((r for r in before if r["spec_sha256"] == config), before[0])
        now = next(r for r in self.ledger(self.folder / state)["runs"] if r["run"] == was["run"])
        require(now["status"] == "complete", f"the run is {now['status']}")
        for old, new in zip(was["phases"], now["phases"], strict=True):
            compare(pick(old, MECHANISM) | {"steps_committed": old["steps_planned"]}, new)
            charged = new["steps_charged"] - old["steps_charged"]
            require(0 <= charged <= old["steps_planned"] - old["steps_committed"], f"from {old} to {new}")
        if was["epsilon_budget"] is not None:  # else it is in test mode, and has no statement
            spent = now["epsilon_spent"]
            require(was["epsilon_spent"] * (1 - 1e-4) <= spent <= was["epsilon_budget"], f"ε is {spent}")
            self.statement(self.folder / out)

    def finish(self, config: str, out: str) -> None:
        self.dploda("run", config, "--out", out, *self.state_flags(out))
        if self.seeded(out):
            self.complete(f"{out}/private/state", out)
            if (self.folder / out / "share/samples.npz").exists():
                self.near(f"{out}/share/samples.npz")
        else:
            self.complete("state", out)

    def refuse(self, config: str, out: str) -> None:
        """Fails unless the run is refused with the release that can finish it, and no file has changed."""
        if self.options.record:  # that release would finish it
            return
        before = fingerprint(self.folder)
        self.run("1", shlex.join(["dploda", "run", config, "--out", out, *self.state_flags(out)]))
        self.out(FINISHES_SUPERSEDED)
        require(fingerprint(self.folder) == before, "a file has changed")

    def seeded(self, out: str) -> bool:
        return (self.folder / out / "private/state").exists()

    def state_flags(self, out: str) -> list[str]:
        return ["--test-seed", "7"] if self.seeded(out) else ["--state", "state"]

    def renew(self, authority: str, *nodes: str) -> None:
        """Issues new certificates to ROLE:NAME[:FOLDER] if they have expired, and then leaves the file 'renewed'."""
        until = min(re.findall(r"\d{4}-\d\d-\d\d", self.dploda("certs", "show", authority)))
        if not self.options.renew and str(datetime.datetime.now(datetime.UTC).date()) < until:
            return
        for node in nodes:
            role, name, *copies = node.split(":")
            shutil.rmtree(self.folder / authority / name)
            self.dploda("certs", "issue", authority, "--role", role, "--name", name)
            for copy in copies:
                shutil.copytree(self.folder / authority / name, self.folder / copy, dirs_exist_ok=True)
        (self.folder / "renewed").touch()

    def take_part(self, name: str, lines: list[list[str]]) -> None:
        """Takes a part's steps up to the first that fails, since the later ones build on it."""
        try:
            for step, *fields in lines:
                if step == "only" and self.shell(fields[0]) != 0:
                    print(f"left out: {self.release.name} {name}, which needs: {fields[0]}")
                    return
                what = f"{name}: {step} {' '.join(fields)}"
                if step != "only" and not self.check(what, getattr(self, step), *fields):
                    return
        finally:
            for process in self.background.values():
                process.kill()
                process.wait()
            self.background.clear()

    def check_all(self) -> None:
        wanted = self.options.part
        if not wanted or "open" in wanted:
            self.open_all()
        text = re.sub(r"(?m)^(#.*)?\n", "", (self.release / "steps.tsv").read_text())
        for part in re.split(r"(?m)^part\t", text)[1:]:
            (name, folder), *lines = (line.split("\t") for line in part.splitlines())
            records = any(line[0] in ("near", "like", "finish") for line in lines)
            if (not wanted or name in wanted) and (records or not self.options.record):
                self.folder = self.root / folder
                self.take_part(name, lines)
        if self.options.record:
            rows = (f"{json.dumps(name)}: {json.dumps(value)}" for name, value in self.recorded.items())
            (self.release / "recorded.json").write_text("{\n" + ",\n".join(rows) + "\n}\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("releases", nargs="*", help="default: all")
    parser.add_argument("--part", action="append", help="only this part of steps.tsv, or 'open'")
    parser.add_argument("--renew", action="store_true", help="renew the clusters' certificates before they expire")
    parser.add_argument("--record", action="store_true", help="write recorded.json, for a new release")
    options = parser.parse_args()
    if options.record and (options.part or not options.releases):
        parser.error("--record takes the name of a release, and no --part")
    passed, failed = 0, 0
    for release in [HERE / name for name in options.releases] or sorted(p.parent for p in HERE.glob("*/store.tar.xz")):
        with tempfile.TemporaryDirectory() as work:
            store = Store(release, Path(work).resolve(), options)
            store.check_all()
        print(f"{release.name}: {store.passed} passed, {store.failed} failed", flush=True)
        passed += store.passed
        failed += store.failed
    return 0 if passed and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
