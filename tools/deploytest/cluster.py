"""A node of node.sh, and the commands of deploy/README.md to run beside it."""

import json
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
NODE = Path(__file__).with_name("node.sh")
PATIENCE = 600  # seconds


def say(text: str) -> None:
    print(time.strftime("%T"), text, flush=True)


def until(what: str, holds: Callable[[], object]) -> object:
    """Waits for a true value, and returns it. A command that fails meanwhile counts as no."""
    say(f"until {what}")
    end = time.monotonic() + PATIENCE
    failure = None
    while time.monotonic() < end:
        try:
            if value := holds():
                return value
        except RuntimeError as error:
            failure = error
        time.sleep(4)
    raise AssertionError(f"in vain: {what}") from failure


def readme(beginning: str, *changes: str) -> str:
    """Returns README's one command that begins so. `changes` are pairs of a text and its replacement."""
    lines = {line for line in (ROOT / "deploy/README.md").read_text().splitlines() if line.startswith(beginning)}
    assert len(lines) == 1, f"README has {len(lines)} commands that begin with {beginning!r}"
    command = lines.pop()
    for old, new in zip(changes[::2], changes[1::2], strict=True):
        assert old in command, f"{command!r} lacks {old!r}"
        command = command.replace(old, new)
    return command


class Cluster:
    """Commands run in `work`, where deploy/ and internal/ are the checkout's."""

    def __init__(self, folder: Path) -> None:
        self.node = folder / "node"
        self.work = folder / "work"
        self.work.mkdir(parents=True)
        for name in ("deploy", "internal"):
            (self.work / name).symlink_to(ROOT / name)

    def __enter__(self) -> "Cluster":
        self.control("up")
        return self

    def __exit__(self, *_: object) -> None:
        try:
            say(f"the node took {self.control('cpu').strip()} processor seconds")
        finally:
            self.control("down")

    def describe(self) -> None:
        say(self.run("kubectl get pods,pvc -A; kubectl -n dploda logs --prefix --tail 6 -l app.kubernetes.io/name", check=False))

    def control(self, verb: str, *arguments: str | Path) -> str:
        return subprocess.check_output([NODE, verb, self.node, *arguments], text=True)

    def load(self, name: str, program: Path) -> None:
        """Makes an image with the files of the Dockerfile's last stage that the pods need."""
        root = self.work / "image"
        for folder in ("usr/local/bin", "var/lib/dploda", "tmp"):
            (root / folder).mkdir(parents=True, exist_ok=True)
        shutil.copy(program, root / "usr/local/bin/dploda")
        self.control("image", name, root, "65532:65532", "/usr/local/bin/dploda")

    def run(self, command: str, check: bool = True) -> str:
        """Returns a command's output; without `check`, with its errors."""
        done = subprocess.run(
            [NODE, "run", self.node, "timeout", str(3 * PATIENCE), "bash", "-o", "pipefail", "-ec", command],
            cwd=self.work,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
        )
        if not check:
            return done.stdout + done.stderr
        if done.returncode != 0:
            raise RuntimeError(f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def follow(self, beginning: str, *changes: str) -> str:
        """Runs a command of README."""
        command = readme(beginning, *changes)
        say(f"$ {command}")
        return self.run(command)

    def dploda(self, arguments: str, check: bool = True) -> str:
        return self.run(f"kubectl -n dploda exec dploda-operator-0 -- dploda {arguments}", check)

    def status(self) -> dict[str, Any]:
        """Returns the status also while nobody leads."""
        text = self.dploda("status --json", check=False)
        if not text.startswith("{"):
            raise RuntimeError(text)
        return dict(json.JSONDecoder().raw_decode(text)[0])

    def leader(self) -> str:
        return str(until("a coordinator leads", lambda: self.status()["leader"]))

    def pods(self, component: str) -> dict[str, Any]:
        listed = self.run(f"kubectl -n dploda get pods -l app.kubernetes.io/component={component} -o json")
        return {pod["metadata"]["name"]: pod for pod in json.loads(listed)["items"]}

    def scale(self, workers: int) -> None:
        self.follow("kubectl -n dploda scale", "=8", f"={workers}")

    def ready_workers(self) -> int:
        return sum(worker["state"] == "ready" for worker in self.status()["workers"])

    def await_whole(self, coordinators: int = 3) -> None:
        """Waits until all coordinators have the one ledger."""

        def whole() -> bool:
            status = self.status()
            roles = sorted(replica["role"] for replica in status["replicas"])
            return roles == ["follower"] * (coordinators - 1) + ["leader"] and "two ledgers" not in str(status["notes"])

        until("the cluster is whole", whole)
