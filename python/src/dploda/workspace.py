"""A synthesizer's folder in the state folder. It does not depend on the working directory."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from dploda import config, keywords
from dploda.program import Refused


class Workspace:
    def __init__(self, state: Path, name: str) -> None:
        self.folder = state / "synthesizers" / name
        self.input = self.folder / "input"  # the caller's images, while a call needs them
        self.config = self.folder / "run.yaml"
        self.request = self.folder / "request.json"  # the arguments of the fit that began the run
        self.run = self.folder / "run"
        self.share = self.run / "share"

    @contextmanager
    def open(self) -> Iterator[None]:
        """Locks the workspace, and provides an empty input folder that is deleted afterwards."""
        from filelock import FileLock, Timeout

        for folder in self.folder.parents[1], self.folder.parent, self.folder:
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            lock = FileLock(self.folder / "lock").acquire(timeout=0)
        except Timeout:
            raise RuntimeError(f"another process is using the synthesizer {self.folder.name!r}; wait until it has finished") from None
        with lock:
            if self.input.exists():  # left by a kernel that was killed
                shutil.rmtree(self.input)
            self.input.mkdir(mode=0o700)
            try:
                yield
            finally:
                shutil.rmtree(self.input)

    def finished(self) -> bool:
        return (self.share / "report.json").exists()

    def complete(self) -> bool:
        """Whether a run on this machine has nothing left to do. One that has finished may still lack its score."""
        return (self.run / "stages" / "report").exists()

    def begun(self) -> bool:
        """Whether the ledger of this machine may know the run."""
        return (self.run / "private" / "identity.json").exists()

    def stored_config(self) -> dict[str, Any]:
        return dict(json.loads(self.config.read_bytes()))

    def recorded(self) -> dict[str, Any]:
        return dict(json.loads(self.request.read_bytes()))

    def changes(self, request: dict[str, Any]) -> list[str]:
        then = comparable(self.recorded())
        return [key for key, value in comparable(then | request).items() if then.get(key) != value]

    def refuse_changes(self, request: dict[str, Any]) -> None:
        """Keeps a run from passing for the result of other arguments."""
        if changed := self.changes(request):
            raise self.changed(", ".join(changed))

    def changed(self, what: str) -> Refused:
        state = "is fitted already" if self.finished() else "has begun its run"
        return Refused(f"{self.folder.name!r} {state}, and this differs from then: {what}. Nothing was spent. "
                       "Restore what was given then; after a finished run, sample(n) draws any number of images without a fit. To spend more, choose a new name and the same domain=")


def comparable(request: dict[str, Any]) -> dict[str, Any]:
    """Leaves out where a local base or encoder lies, whose hashes the program compares, and protect=, which the config has."""
    request = request | {"options": {name: value for name, value in request.get("options", {}).items() if name != "protect"}}
    for key in () if request["cluster"] else ("config keys.base", "config keys.guide.encoder", "options.encoder"):
        model = keywords.lookup(request, key)
        if isinstance(model, str) and model not in ("", "none") and not model.startswith(("builtin:", "hf:")):
            request = config.merge(request, config.from_keywords({key: "a folder"}))
    return request
