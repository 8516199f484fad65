"""A synthesizer's folder in the state folder. It does not depend on the working directory."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from dploda import config


class Workspace:
    def __init__(self, state: Path, name: str) -> None:
        self.folder = state / "synthesizers" / name
        self.input = self.folder / "input"  # the caller's images, while a call needs them
        self.drafts = self.folder / "drafts"  # what `dploda init` wrote
        self.config = self.folder / "run.yaml"
        self.request = self.folder / "request.json"  # the arguments of the last fit
        self.run = self.folder / "run"
        self.share = self.run / "share"

    @contextmanager
    def open(self) -> Iterator[None]:
        """Locks the workspace, and provides an empty input folder that is deleted afterwards."""
        from filelock import FileLock, Timeout

        for folder in self.folder.parents[1], self.folder.parent, self.folder, self.drafts:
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

    def recorded(self) -> dict[str, Any]:
        return dict(json.loads(self.request.read_bytes()))

    def record(self, request: dict[str, Any]) -> None:
        if not self.finished():
            config.write(self.request, request)

    def refuse_changes(self, request: dict[str, Any]) -> None:
        """Keeps a finished run from passing for the result of other arguments. The program guards an unfinished one."""
        if self.finished() and (changed := [key for key, value in request.items() if self.recorded().get(key) != value]):
            raise ValueError(f"{self.folder.name!r} is fitted already, and this differs from then: {', '.join(changed)}. Nothing was spent. "
                             "With the earlier settings, sample() needs no fit. To spend more, choose a new name and the same domain=")
